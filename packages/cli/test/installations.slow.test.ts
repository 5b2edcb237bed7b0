/** Several installations in one namespace, as objects without pods. */
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startCluster } from "@coracle/cluster";
import { createClient, fromKubeconfig, resources } from "@coracle/kube";
import { afterAll, beforeAll, beforeEach, expect, it } from "vitest";
import { systemGroups, withChartGroups } from "../src/dashboard/groups.ts";
import { installationAccess, itemName, ofKind, planDeployment } from "../src/deployment/deployment.ts";
import { findAllDeployments, findDeployment, findExactly } from "../src/deployment/find-deployment.ts";
import { namedSystem } from "../src/deployment/named-system.ts";
import { findSystem } from "../src/deployment/systems.ts";
import { withTargetFlags } from "../src/hints.ts";
import { createNamespace } from "../src/namespaces/create.ts";
import { refuseOverwrite } from "../src/ownership.ts";
import { planRemoval } from "../src/removal/plan.ts";
import { staleLeaseWarnings, unusedClaimWarnings } from "../src/status/leftovers.ts";

const kvstore = await findSystem("kvstore");
let dir: string;
let cluster: Awaited<ReturnType<typeof startCluster>>;
let kube: ReturnType<typeof createClient>;
let namespace = "n";

beforeAll(async () => {
  dir = await mkdtemp(join(tmpdir(), "installations-"));
  cluster = await startCluster();
  await writeFile(join(dir, "kubeconfig"), cluster.kubeconfig);
  kube = createClient(await fromKubeconfig([join(dir, "kubeconfig")]));
});
beforeEach(async () => {
  namespace += "n";
  await createNamespace(kube, kvstore, namespace);
});
afterAll(async () => {
  kube.close();
  await cluster.stop();
  await rm(dir, { recursive: true });
});

const chart = (name: string, release = name) => ({
  labels: { "coracle.dev/system": "kvstore", "coracle.dev/installation": name },
  annotations: { "meta.helm.sh/release-name": release },
});
const create = (type: keyof typeof resources, name: string, metadata = {}, content = {}) =>
  kube.create(resources[type], { metadata: { name, ...metadata }, ...content }, { namespace });
const claimSpec = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Mi" } } };
const claim = (name: string, app: string) =>
  create("persistentVolumeClaims", name, { labels: { app } }, { spec: claimSpec });

function statefulSet(name: string, metadata = {}, app = name, volumes: object[] = []) {
  const template = { metadata: { labels: { app } }, spec: { containers: [{ name: "main", image: "none" }], volumes } };
  const volumeClaimTemplates = [{ metadata: { name: "data" }, spec: claimSpec }];
  const spec = { replicas: 0, serviceName: name, selector: { matchLabels: { app } }, template, volumeClaimTemplates };
  return create("statefulSets", name, metadata, { spec });
}

async function store(name: string, metadata: object = chart(name), volumes: object[] = []) {
  await statefulSet(name, metadata, name, volumes);
  await claim(`data-${name}-0`, name);
  await create("secrets", `${name}-members`, metadata);
  await create("leases", `${name}-leader`);
}

const uninstall = (name: string) => kube.delete(resources.statefulSets, name, { namespace });
const scoped = (flagRelease?: string) => Object.assign(kube, { flagNamespace: namespace, flagRelease });
const find = (release?: string, options = {}) => findDeployment(scoped(release), kvstore, options);
const exactly = async (release?: string) =>
  findExactly(await planDeployment(scoped(release), kvstore), { needsOwnName: true });
const deleted = async (release?: string) =>
  (await planRemoval(await exactly(release), true)).toDelete.map(itemName).sort();

it("takes the named installation, else the default one, else the only one", async () => {
  await store("shop-cache", chart("shop-cache", "shop"));
  for (const release of [undefined, "shop", "shop-cache"])
    expect((await find(release)).installation).toBe("shop-cache");
  await store("shop-queue", chart("shop-queue", "shop"));
  for (const release of [undefined, "shop", "typo"])
    await expect(find(release)).rejects.toThrow(/--release shop-cache\n.*--release shop-queue/);
  await store("kvstore", {});
  expect((await find()).installation).toBe("kvstore");
  expect(await findAllDeployments(scoped("shop"), kvstore)).toHaveLength(2);
  const ids = (await withChartGroups(await systemGroups(scoped()))).map(({ id }) => id);
  expect(ids).toEqual(expect.arrayContaining(["kvstore", `kvstore/${namespace}/shop-queue`]));
});

it("follows a chart's Secrets and StatefulSets, and misses no CronJob that it left out", async () => {
  await create("secrets", "app", {}, { stringData: { redis: "right", password: "wrong" } });
  await create("secrets", "kvstore-tls", {}, { stringData: { "ca.crt": "the neighbour's" } });
  const secret = { secretName: "app", items: [{ key: "redis", path: "password" }] };
  await store("cache", chart("cache"), [{ name: "auth", secret }]);
  await statefulSet("cache-shard-1", chart("cache"), "cache");
  const found = await find();
  expect(ofKind(found, "StatefulSet", "CronJob").map(itemName)).toEqual([
    "statefulset/cache",
    "statefulset/cache-shard-1",
  ]);
  expect([found.system.restore, found.system.shards?.lease]).toEqual([undefined, "cache-leader"]);
  const { readSecret } = installationAccess(found);
  expect([await readSecret("kvstore-auth", "password"), await readSecret("kvstore-tls", "ca.crt")]).toEqual([
    "right",
    undefined,
  ]);
  expect(await deleted("cache")).not.toContain("secret/app");
});

it("deletes nothing of a neighbour with a similar name, whether that is up or not", async () => {
  const neighbours = ["kvstore-2", "kvstore-2-0", "kvstore-shard-1"];
  await store("kvstore", {});
  for (const name of neighbours) await store(name);
  await claim("data-kvstore-2-shard-1-0", "kvstore-2");
  await create("services", "kvstore-master", chart("kvstore-2-0"), { spec: { ports: [{ port: 1 }] } });
  const own = [
    "lease/kvstore-2-leader",
    "persistentvolumeclaim/data-kvstore-2-0",
    "persistentvolumeclaim/data-kvstore-2-shard-1-0",
    "secret/kvstore-2-members",
  ];
  const others = /kvstore-2|shard-1|master|namespace/;
  expect(await deleted("kvstore-2")).toEqual([...own, "statefulset/kvstore-2"]);
  expect((await deleted()).join()).not.toMatch(others);
  for (const name of neighbours) await uninstall(name);
  expect(await deleted("kvstore-2")).toEqual(own);
  expect((await deleted()).join()).not.toMatch(others);
  expect(await deleted()).toContain("persistentvolumeclaim/data-kvstore-0");
});

it("deletes data only by the installation's own name, and never another program's", async () => {
  await store("db", chart("db", "shop"));
  for (const release of [undefined, "shop"]) await expect(deleted(release)).rejects.toThrow("own name");
  await store("postgres", {});
  await expect(deleted("postgres")).rejects.toThrow("no installation postgres");
  await uninstall("db");
  await statefulSet("db");
  expect(await deleted("db")).toEqual(["lease/db-leader", "secret/db-members"]);
});

it.each([
  [{ "meta.helm.sh/release-name": "old" }, "the Helm release old"],
  [{ "argocd.argoproj.io/tracking-id": "shop" }, "Argo CD"],
])("up overwrites objects with %j only by force, and a named installation never", async (annotations, manager) => {
  await store("kvstore", { annotations });
  await store("cache");
  await expect(refuseOverwrite(await exactly(), false)).rejects.toThrow(manager);
  await refuseOverwrite(await exactly(), true);
  await expect(refuseOverwrite(await exactly("cache"), true)).rejects.toThrow("helm upgrade");
});

it("status names unused PVCs of the default name, which other commands still mean", async () => {
  await store("kvstore", {});
  await store("cache");
  expect(await unusedClaimWarnings(await find("cache"))).toEqual([]);
  await uninstall("kvstore");
  expect((await find()).installation).toBe("kvstore");
  const warnings = await unusedClaimWarnings(await find(undefined, { prefersUp: true }));
  expect(warnings.join()).toMatch(/data-kvstore-0 are unused.*fullnameOverride: kvstore/);
});

it.each([
  ["2001", true],
  ["2999", false],
])("a Lease that was last held in %s has outlived its PVCs: %s", async (year, isStale) => {
  await store("cache");
  const held = {
    metadata: { annotations: { "coracle.dev/in-sync": "{}" } },
    spec: { renewTime: `${year}-01-01T00:00:00.000000Z` },
  };
  await kube.patch(resources.leases, "cache-leader", held, { namespace });
  const pod = { spec: { volumes: [{ persistentVolumeClaim: { claimName: "data-cache-0" } }] } };
  const warnings = await staleLeaseWarnings(await find(), [pod], { home: { kubeconfig: "config" } });
  expect(warnings.join().includes("lease cache-leader")).toBe(isStale);
});

it("hints name the installation", async () => {
  const { tryElsewhere, shell } = namedSystem(await findSystem("blockchain"), "coin");
  expect(tryElsewhere.join()).toMatch(
    / coin-miner-0 -- blockchain .*svc\/coin-webserver-service .*secret coin-secrets /,
  );
  expect(shell).toMatchObject({ selector: "component=coin-node", container: "blockchain-node" });
  const complete = (text: string) => withTargetFlags(text, "kvstore", { release: "cache" });
  expect(complete(complete("Run: coracle restore kvstore --shard 1"))).toBe(
    "Run: coracle restore kvstore --release cache --shard 1",
  );
});
