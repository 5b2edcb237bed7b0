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
  await coracle.ok(`node scripts/charts.mjs kvstore --out ${join(coracle.home, "charts")}`);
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
  expect(await coracle.ok("kubectl get statefulsets,services,secrets -n shop -o name")).toBe("");
  expect(await coracle.ok("kubectl get pvc -n shop -o name")).toContain("persistentvolumeclaim/data-kvstore-0");
});
