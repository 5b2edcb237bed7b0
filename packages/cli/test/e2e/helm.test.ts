/** Installs, changes and removes releases of the charts on the embedded cluster, with the real helm. */
import { join } from "node:path";
import { HELD_PARTITION } from "@coracle/kube";
import { eventually, program } from "@coracle/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { forgetfulDns, type Installation, install } from "./installation.ts";
import { addSidecar } from "./pod-env.ts";

const helm = program("helm");
const hasPrograms = helm !== undefined && program("kubectl") !== undefined;

const CONFINED = "rolloutGuard.admissionPolicy=true";

let coracle: Installation;
beforeAll(async () => {
  if (!hasPrograms) return;
  coracle = await install(forgetfulDns);
  await coracle.ok("coracle cluster start", { timeoutMs: 300_000 });
  await coracle.ok(`node scripts/charts.mjs kvstore whitewater blockchain --out ${join(coracle.home, "charts")}`);
});
afterAll(() => coracle?.remove());

it.runIf(hasPrograms)("helm install, upgrade, rollback and uninstall keep what was written", async () => {
  const chart = join(coracle.home, "charts", "kvstore");
  const kvstore = (words: string) => coracle.ok(`kubectl exec -n shop kvstore-0 -- kvstore ${words}`);
  const rolledOut = () => coracle.ok("kubectl rollout status statefulset/kvstore -n shop --timeout=120s");
  const ttl = () => coracle.ok("kubectl get configmap kvstore-config -n shop -o jsonpath='{.data.LEASE_TTL_SECONDS}'");

  const one = "--set workloads.kvstore.replicas=1";
  await coracle.ok(`helm install kvstore ${chart} --namespace shop --create-namespace ${one} --wait`);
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

it.runIf(hasPrograms)(
  "the guard keeps a store serving through a rollout and a rollback with a member down, behind a sidecar",
  async () => {
    const kubectl = (words: string) => coracle.ok(`kubectl -n held ${words}`);
    const field = (objects: string, path: string) => kubectl(`get ${objects} -o jsonpath='{${path}}'`);
    const deploy = (values: string) =>
      coracle.ok(
        `helm upgrade --install whitewater ${join(coracle.home, "charts/whitewater")} -n held --set ${CONFINED},${values}`,
      );
    const healthyPods = () => field("pod whitewater-1 whitewater-2", ".items[*].metadata.uid");

    const endSidecars = await addSidecar(coracle, "whitewater");
    await deploy("replicaCount=1 --create-namespace --wait");
    await deploy("replicaCount=3,persistence.size=20Gi --wait");
    await eventually(async () => expect(await field("pvc", "..requests.storage")).toBe("20Gi 20Gi 20Gi"));
    expect(await field("pod whitewater-0", ".spec.containers[*].name")).toBe("a-stranger whitewater");
    expect(await coracle.ok("coracle status whitewater -n held")).toMatch(/whitewater-\d .* leader/);
    expect(await coracle.ok("coracle logs whitewater -n held")).toContain("leader");
    await deploy("replicaCount=3,persistence.size=20Gi,podLabels.restarted=yes --wait");
    expect(await field("statefulset whitewater", ".status.updatedReplicas")).toBe("3");
    const before = await healthyPods();
    await coracle.ok("coracle fault add partition namespace=held pods=whitewater-0 from=whitewater-1,whitewater-2");
    await kubectl("wait pod/whitewater-0 --for=condition=Ready=false");
    await expect(coracle.ok("helm rollback whitewater 1 -n held")).rejects.toThrow("whitewater-0 must be ready first");
    await coracle.ok("helm rollback whitewater 3 -n held");

    await deploy("replicaCount=3,image.repository=missing");
    await eventually(async () => expect(await kubectl("get events")).toContain("RolloutHeld"));
    expect(await coracle.ok("coracle status whitewater -n held")).toContain("waits for whitewater-0 to be ready");
    await kubectl("exec whitewater-1 -c whitewater -- whitewater put key kept");
    expect(await healthyPods()).toBe(before);

    await coracle.ok("coracle fault clear");
    await deploy("replicaCount=3,podLabels.restarted=yes --wait");
    await coracle.ok("helm rollback whitewater 1 -n held --wait");
    await kubectl("wait pod/whitewater-1 pod/whitewater-2 --for=delete");
    expect(await kubectl("exec whitewater-0 -c whitewater -- whitewater get key")).toBe("kept\n");
    await coracle.ok("helm uninstall whitewater -n held");
    await endSidecars();
  },
);

it.runIf(hasPrograms)("the admission policy confines the guard to its fields", async () => {
  const values = `${CONFINED},sharding.shards=2,persistence.initialSize=1Gi,nodeSelector.runs=nowhere`;
  await coracle.ok(
    `helm install kvstore ${join(coracle.home, "charts/kvstore")} -n confined --create-namespace --set ${values}`,
  );
  // Unlike the guard, kubectl reads before it patches.
  await coracle.ok("kubectl create role read -n confined --verb get --resource statefulsets,statefulsets/status,pvc");
  await coracle.ok("kubectl create rolebinding read -n confined --role read --serviceaccount confined:kvstore-guard");
  const patch = (object: string, change: object) =>
    coracle.ok(
      `kubectl patch ${object} -n confined --as system:serviceaccount:confined:kvstore-guard --dry-run=server --type merge -p '${JSON.stringify(change)}'`,
    );
  const rolling = (rollingUpdate: object) => ({ spec: { updateStrategy: { rollingUpdate } } });
  const owned = {
    metadata: { ownerReferences: [{ apiVersion: "apps/v1", kind: "StatefulSet", name: "kvstore", uid: "1" }] },
  };
  await eventually(() => coracle.ok("kubectl get pvc/data-kvstore-0 -n confined"));

  await patch("sts/kvstore", rolling({ partition: HELD_PARTITION }));
  await patch("sts/kvstore", { spec: { replicas: 4 } });
  await patch("sts/kvstore-shard-1", owned);
  await patch("sts/kvstore-shard-1", { metadata: { annotations: { "helm.sh/resource-policy": "keep" } } });
  for (const [object, change] of [
    ["sts/kvstore", { spec: { template: { spec: { serviceAccountName: "default" } } } }],
    ["sts/kvstore", { spec: { persistentVolumeClaimRetentionPolicy: { whenDeleted: "Delete" } } }],
    ["sts/kvstore", { spec: { ordinals: { start: 3 } } }],
    ["sts/kvstore", { spec: { replicas: 1 } }],
    ["sts/kvstore", { metadata: { annotations: null } }],
    ["sts/kvstore", rolling({ partition: 1 })],
    ["sts/kvstore", owned],
    ["sts/kvstore --subresource status", { status: { currentRevision: "former" } }],
    ["pvc/data-kvstore-0", owned],
  ] as const)
    await expect.soft(patch(object, change), JSON.stringify(change)).rejects.toThrow("rollout guard may");
  await coracle.ok("helm uninstall kvstore -n confined");
});

it.runIf(hasPrograms)("a cache without PVCs starts empty after it has lost all its pods", async () => {
  const kvstore = (words: string) => coracle.ok(`kubectl exec -n cache kvstore-0 -- kvstore ${words}`);
  const flags = "-n cache --create-namespace --wait --set replicaCount=2,persistence.enabled=false";
  await coracle.ok(`helm install kvstore ${join(coracle.home, "charts/kvstore")} ${flags}`);
  await kvstore("put before 1");
  await coracle.ok("kubectl delete pod -n cache -l app=kvstore");
  await eventually(() => kvstore("put after 1"), undefined, 120_000);
  await expect(kvstore("get before")).rejects.toThrow("NOT_FOUND");
  await coracle.ok("helm uninstall kvstore -n cache");
});

const claim = {
  apiVersion: "v1",
  kind: "PersistentVolumeClaim",
  metadata: { name: "nas" },
  spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } },
};

it.runIf(hasPrograms).concurrent.for([
  [
    "kvstore",
    "auth.password=secret,backup.cronJob.enabled=false",
    "env -u KVSTORE_PASSWORD -u KVSTORE_PASSWORDS_FILE",
    "NOAUTH",
  ],
  ["whitewater", "auth.rootPassword=secret", "env -u ROOT_PASSWORD_FILE", "user name is empty"],
] as const)(
  "a new %s serves nobody until it has its backup, and loads it once",
  async ([system, own, anonymously, refusal], { expect }) => {
    const values = `${own},replicaCount=1,backup.url=file:///nas,backup.existingClaim=nas`;
    const deploy = (name: string, more: string) =>
      coracle.ok(
        `helm upgrade --install ${name} ${join(coracle.home, "charts", system)} -n ${system} --set ${values},fullnameOverride=${name}${more}`,
      );
    const inPod = (pod: string, words: string) => coracle.ok(`kubectl exec -n ${system} ${pod} -- ${words}`);
    const from = (name: string) =>
      `,startFromBackup.enabled=true,startFromBackup.url=file:///nas/installations/${name}`;

    await coracle.ok(`kubectl create namespace ${system} && kubectl create -n ${system} -f -`, {
      input: JSON.stringify(claim),
    });
    await Promise.all([deploy("old", " --wait"), deploy("new", from("misspelt"))]);
    await inPod("old-0", `${system} put key saved`);
    await eventually(() => inPod("deployment/old-backup-agent", `${system} backups now`));
    await eventually(() => expect(inPod("new-0", `${system} put key early`)).rejects.toThrow("waits for its backup"));

    await deploy("new", `${from("old")} --wait`);
    await coracle.ok(`helm test new -n ${system}`);
    expect(await inPod("new-0", `${system} get key`)).toBe("saved\n");
    await expect(inPod("new-0", `${anonymously} ${system} get key`)).rejects.toThrow(refusal);

    // Empty again, but not new.
    await inPod("new-0", system === "kvstore" ? "kvstore delete key" : "whitewater del key");
    await deploy("new", `${from("old")},podLabels.restarted=yes --wait`);
    await expect(inPod("new-0", `${system} get key`)).rejects.toThrow(/NOT_FOUND|There is no key/);
    await expect(deploy("new", ",fullnameOverride=renamed")).rejects.toThrow("without its data");
  },
);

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
