/** Installs, changes and removes a release of kvstore's chart on the embedded cluster, with the real helm. */
import { join } from "node:path";
import { program } from "@coracle/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { type Installation, install } from "./installation.ts";

const helm = program("helm");
const hasPrograms = helm !== undefined && program("kubectl") !== undefined;

let coracle: Installation;
beforeAll(async () => {
  if (!hasPrograms) return;
  coracle = await install();
  await coracle.ok("coracle cluster start", { timeoutMs: 300_000 });
  await coracle.ok(`node scripts/charts.mjs kvstore blockchain --out ${join(coracle.home, "charts")}`);
});
afterAll(() => coracle?.remove());

it.runIf(hasPrograms)("helm install, upgrade, rollback and uninstall keep what was written", async () => {
  const chart = join(coracle.home, "charts", "kvstore");
  const kvstore = (words: string) => coracle.ok(`kubectl exec -n shop kvstore-0 -- kvstore ${words}`);
  const rolledOut = () => coracle.ok("kubectl rollout status statefulset/kvstore -n shop --timeout=120s");
  const ttl = () => coracle.ok("kubectl get configmap kvstore-config -n shop -o jsonpath='{.data.LEASE_TTL_SECONDS}'");

  const one = "--set workloads.kvstore.replicas=1";
  await coracle.ok(`helm install kvstore ${chart} --namespace shop --create-namespace ${one}`);
  await rolledOut();
  await kvstore("put hello world");
  const secret = "kubectl get secret kvstore-members -n shop -o jsonpath='{.data.secret}'";
  const shared = await coracle.ok(secret);
  expect(shared).not.toBe("");

  await coracle.ok(`helm upgrade kvstore ${chart} -n shop ${one} --set config.kvstore-config.LEASE_TTL_SECONDS=20`);
  expect(await ttl()).toBe("20");
  expect(await coracle.ok(secret)).toBe(shared);
  await coracle.ok("helm rollback kvstore 1 -n shop");
  expect(await ttl()).toBe("15");
  await rolledOut();
  expect(await kvstore("read hello")).toContain("world");

  await coracle.ok("helm uninstall kvstore -n shop --wait");
  expect(await coracle.ok("kubectl get statefulsets,services -n shop -o name")).toBe("");
  expect(await coracle.ok(secret)).toBe(shared);
  expect(await coracle.ok("kubectl get pvc -n shop -o name")).toContain("persistentvolumeclaim/data-kvstore-0");
});

/** Only the Secret matters here, so no pod is scheduled. */
const blockchain = (verb: string, namespace: string, options = "") =>
  coracle.ok(
    `helm ${verb} blockchain ${join(coracle.home, "charts", "blockchain")} -n ${namespace} --set nodeSelector.no=where ${options}`,
  );
const passphrase = (namespace: string) =>
  coracle.ok(
    `kubectl get secret blockchain-secrets -n ${namespace} -o jsonpath='{.data.WALLET_PASSPHRASE}' | base64 --decode`,
  );

it.runIf(hasPrograms)("a chart uses a Secret that the user has created", async () => {
  await coracle.ok("kubectl create namespace own");
  await coracle.ok("kubectl create secret generic blockchain-secrets -n own --from-literal=WALLET_PASSPHRASE=mine");
  await blockchain("install", "own");
  await blockchain("upgrade", "own");
  await coracle.ok("helm uninstall blockchain -n own");
  expect(await passphrase("own")).toBe("mine");
});

it.runIf(hasPrograms)("a secret value stays if a later upgrade does not give it", async () => {
  await blockchain("install", "given", "--create-namespace --set secrets.blockchain-secrets.WALLET_PASSPHRASE=given");
  await blockchain("upgrade", "given");
  expect(await passphrase("given")).toBe("given");
});
