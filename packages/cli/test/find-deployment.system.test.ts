import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startCluster } from "@coracle/cluster";
import { createClient, fromKubeconfig, resources } from "@coracle/kube";
import { afterAll, beforeAll, expect, it } from "vitest";
import { ofKind } from "../src/deployment.ts";
import { findDeployment } from "../src/find-deployment.ts";
import { summarize } from "../src/summary.ts";
import { findSystem } from "../src/systems.ts";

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
