import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startCluster } from "@coracle/cluster";
import { createClient, fromKubeconfig, resources } from "@coracle/kube";
import { root } from "@coracle/testing";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { itemName, ofKind, planDeployment } from "../src/deployment/deployment.ts";
import { findDeployment } from "../src/deployment/find-deployment.ts";
import { findSystem } from "../src/deployment/systems.ts";
import { createNamespace } from "../src/namespaces/create.ts";
import { readManifests } from "../src/objects/manifests.ts";
import { withOtherManifests } from "../src/removal/other-manifests.ts";
import { planRemoval } from "../src/removal/plan.ts";
import { summarize } from "../src/status/summary.ts";

let dir: string;
let cluster: Awaited<ReturnType<typeof startCluster>>;
let kube: ReturnType<typeof createClient>;

beforeAll(async () => {
  dir = await mkdtemp(join(tmpdir(), "find-deployment-"));
  cluster = await startCluster();
  await writeFile(join(dir, "kubeconfig"), cluster.kubeconfig);
  kube = createClient(await fromKubeconfig([join(dir, "kubeconfig")]));
  for (const name of ["one", "two"]) await cluster.registry.create("namespaces", { metadata: { name } });
});
afterAll(async () => {
  kube.close();
  await cluster.stop();
  await rm(dir, { recursive: true });
});

function install(namespace: string, name: string, app: string) {
  const template = { metadata: { labels: { app } }, spec: { containers: [{ name: "main", image: "none" }] } };
  const spec = { replicas: 0, serviceName: name, selector: { matchLabels: { app } }, template };
  return kube.create(resources.statefulSets, { metadata: { name }, spec }, { namespace });
}

const find = async (name: string) => findDeployment(kube, await findSystem(name));

it("finds a system in another namespace, and does not guess between two", async () => {
  await install("one", "kvstore", "something-else");
  expect((await find("kvstore")).namespaces).toEqual(["kvstore"]);
  await install("two", "kvstore", "kvstore");
  expect(ofKind(await find("kvstore"), "StatefulSet", "CronJob").map(({ namespace }) => namespace)).toEqual([
    "two",
    "two",
  ]);
  await cluster.registry.create("namespaces", { metadata: { name: "three" } });
  await install("three", "kvstore", "kvstore");
  await expect(find("kvstore")).rejects.toThrow("several namespaces: three, two");
  await install("default", "kvstore", "kvstore");
  expect((await find("kvstore")).namespaces).toEqual(["default"]);
});

it("finds mezo's validators after some have left and another has joined", async () => {
  for (const number of [1, 2, 7]) await install("default", `mezo-node-${number}`, "mezo");
  const found = await find("mezo");
  const names = ofKind(found, "StatefulSet").map(({ object }) => object.metadata.name);
  expect(names.filter((name) => name.startsWith("mezo-node"))).toEqual(["mezo-node-1", "mezo-node-2", "mezo-node-7"]);
  // None of their Services exists.
  const items = found.items.filter(({ object }) => object.kind === "Service");
  expect(await summarize({ ...found, items }, { home: { dir } })).toMatchObject({ addresses: [] });
});

async function scoped(scope: object) {
  const client = createClient(await fromKubeconfig([join(dir, "kubeconfig")]));
  return Object.assign(client, scope, { [Symbol.dispose]: () => client.close() });
}

describe("with whitewater in its usual namespace and in `two`", () => {
  beforeAll(async () => {
    for (const namespace of ["default", "two"]) await install(namespace, "whitewater", "whitewater");
  });

  it.each([
    [{}, "default"],
    [{ contextNamespace: "two" }, "two"],
    [{ contextNamespace: "two", flagNamespace: "default" }, "default"],
    [{ flagNamespace: "one" }, "one"],
  ])("a destructive command with %j means %s", async (scope, expected) => {
    using client = await scoped(scope);
    const found = await findDeployment(client, await findSystem("whitewater"), { isDestructive: true });
    expect(found.namespaces).toEqual([expected]);
  });

  it("only harmless commands look beyond the context's namespace", async () => {
    using client = await scoped({ contextNamespace: "one" });
    const system = await findSystem("whitewater");
    expect((await findDeployment(client, system)).namespaces).toEqual(["default"]);
    await expect(findDeployment(client, system, { isDestructive: true })).rejects.toThrow("add --namespace default");
  });
});

describe("down --delete-data", () => {
  async function removal(namespace: string | undefined, name = "kvstore") {
    const { toDelete, notes } = await planRemoval(
      await planDeployment(kube, await findSystem(name), [], namespace),
      true,
    );
    return { names: toDelete.map(itemName), notes };
  }

  it("deletes a namespace that up has created, unless others have moved in", async () => {
    await createNamespace(kube, await findSystem("kvstore"), "made");
    await install("made", "kvstore", "kvstore");
    expect((await removal("made")).names).toContain("namespace/made");
    await install("made", "shop", "shop");
    const { names, notes } = await removal("made");
    expect(names.join()).not.toMatch(/namespace|shop/);
    expect(notes).toEqual(["The namespace made stays, because it also holds statefulset/shop."]);
  });

  it("leaves a namespace that was there before, and takes only its own Lease out of it", async () => {
    await cluster.registry.create("namespaces", { metadata: { name: "team" } });
    await createNamespace(kube, await findSystem("kvstore"), "team");
    for (const name of ["kvstore-leader", "other"])
      await kube.create(resources.leases, { metadata: { name } }, { namespace: "team" });
    expect((await removal("team")).names.filter((name) => /^(lease|namespace)/.test(name))).toEqual([
      "lease/kvstore-leader",
    ]);
  });

  it("leaves cluster-scoped objects that another installation needs", async () => {
    const file = join(dir, "own.json");
    const role = { apiVersion: "rbac.authorization.k8s.io/v1", kind: "ClusterRole", metadata: { name: "own" } };
    const set = { apiVersion: "apps/v1", kind: "StatefulSet", metadata: { name: "own", namespace: "one" } };
    await writeFile(file, JSON.stringify({ kind: "List", items: [role, set] }));
    expect((await removal(undefined, file)).names).toContain("clusterrole/own");
    await install("two", "own", "own");
    for (const namespace of [undefined, "two"])
      expect((await removal(namespace, file)).names).toEqual(["statefulset/own"]);
  });
});

it.each([
  { name: "mojave", file: "deploy.node.yaml", expected: "deployment/mojave-node-deployment" },
  { name: "whitewater", file: "kubernetes-api/rbac.yaml", expected: "role/whitewater-pod-reader" },
])("down of $name also deletes what $file has created, if that was applied", async ({ name, file, expected }) => {
  const namespace = `other-${name}`;
  await cluster.registry.create("namespaces", { metadata: { name: namespace } });
  using client = await scoped({ flagNamespace: namespace });
  const system = await findSystem(name);
  const toDelete = async () =>
    (await planRemoval(await withOtherManifests(await planDeployment(client, system)), false)).toDelete.map(itemName);
  expect(await toDelete()).not.toContain(expected);

  const others = await readManifests(join(root, "systems", name, "k8s", file));
  const { items } = await planDeployment(client, system, others);
  const { resource, object } = items.find((item) => itemName(item) === expected);
  await kube.create(
    resource,
    { ...object, ...(object.spec && { spec: { ...object.spec, replicas: 0 } }) },
    { namespace },
  );
  expect(await toDelete()).toContain(expected);
});
