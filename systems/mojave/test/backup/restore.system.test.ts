/** Restores with an API that only stores objects. Pods exist and are ready as soon as they are wanted. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { KubeError } from "@coracle/kube";
import { afterAll, expect, it } from "vitest";
import { CONTAINER, FILE, LEASE, NODES, SEQUENCERS } from "../../src/backup/context.ts";
import { restore } from "../../src/backup/restore.ts";

const folder = mkdtempSync(join(tmpdir(), "mojave-restore-"));
writeFileSync(join(folder, FILE), "");
afterAll(() => rmSync(folder, { recursive: true }));

const HASH = `0x${"ab".repeat(32)}`;
const WORKLOADS = [
  ["statefulsets", SEQUENCERS, CONTAINER, 2],
  ["statefulsets", NODES, NODES, 3],
  ["deployments", "mojave-node-deployment", NODES, 1],
] as const;

function cluster() {
  const objects = new Map();
  for (const [plural, name, app, replicas] of WORKLOADS) {
    const containers = [{ name: app, ports: [{ name: "http", containerPort: 1 }] }];
    const template = { metadata: { labels: { app } }, spec: { containers } };
    const volumes = plural === "statefulsets" && { volumeClaimTemplates: [{ metadata: { name: "data" } }] };
    const spec = { replicas, selector: { matchLabels: { app } }, template, ...volumes };
    objects.set(`${plural}/${name}`, { metadata: { name }, spec });
  }
  objects.set(`leases/${LEASE}`, { spec: { holderIdentity: `${SEQUENCERS}-1` } });
  const workloads = () => WORKLOADS.map(([plural, name]) => objects.get(`${plural}/${name}`));
  const replicas = () => workloads().map(({ spec }) => spec.replicas);
  const pods = () =>
    workloads().flatMap(({ metadata, spec: { replicas, template } }) =>
      Array.from({ length: replicas }, (_, ordinal) => ({
        metadata: { ...template.metadata, name: `${metadata.name}-${ordinal}`, ownerReferences: [metadata] },
        spec: template.spec,
        status: { conditions: [{ type: "Ready", status: "True" }] },
      })),
    );
  const world = { fill: "works", otherChainAt: "", replicas, seen: [] as string[] };
  /** The first sequencer is slow: it takes the Lease only after somebody has looked for that in vain. */
  const elect = () => {
    if (replicas()[0] > 0) objects.set(`leases/${LEASE}`, { spec: { holderIdentity: `${SEQUENCERS}-0` } });
  };
  const kube = {
    list: async ({ plural }, { labelSelector }) => ({
      items:
        plural === "pods"
          ? pods().filter(({ metadata }) => labelSelector === `app=${metadata.labels.app}`)
          : [...objects].filter(([key]) => key.startsWith(`${plural}/`)).map(([, object]) => object),
    }),
    get: async ({ plural }, name) => {
      const found = objects.get(`${plural}/${name}`);
      if (found) return found;
      if (plural === "leases") elect();
      throw new KubeError("not-found", "there is none");
    },
    create: async ({ plural }, object) => {
      const status = { containerStatuses: [{ state: { running: {} } }] };
      objects.set(`${plural}/${object.metadata.name}`, { ...object, status });
    },
    patch: async ({ plural }, name, { metadata, spec }) => {
      const annotations = Object.fromEntries(Object.entries(metadata.annotations).filter(([, value]) => value));
      const before = objects.get(`${plural}/${name}`);
      objects.set(`${plural}/${name}`, { metadata: { name, annotations }, spec: { ...before.spec, ...spec } });
      if (!objects.has(`leases/${LEASE}`)) world.seen.push(`without a Lease: ${replicas()}`);
    },
    delete: async ({ plural }, name) => objects.delete(`${plural}/${name}`),
  };
  const pipe = async ({ name }, [program], { output }) => {
    if (program === "node") {
      world.seen.push(name);
      output.write(name === world.otherChainAt ? "0xcd" : HASH);
    } else if (world.fill === "breaks") throw new Error("the connection broke");
    else if (world.fill === "refuses") return { code: 1, stderr: "the copy is damaged" };
    else output.write(JSON.stringify({ height: 7, hash: HASH }));
    return { code: 0, stderr: "" };
  };
  const site = { kube, namespace: "1sixtech", pipe, log: () => undefined } as never;
  return Object.assign(world, { restore: () => restore(site, { folder, only: undefined }) });
}

it("a restore starts no other pod until the restored sequencer leads, then checks each pod's chain", async () => {
  const world = cluster();
  expect(await world.restore()).toMatchObject({ height: 7 });
  expect(world.seen).toEqual([
    "without a Lease: 1,0,0",
    ...[`${SEQUENCERS}-0`, `${SEQUENCERS}-1`, `${NODES}-0`, `${NODES}-1`, `${NODES}-2`, "mojave-node-deployment-0"],
  ]);
  expect(world.replicas()).toEqual([2, 3, 1]);
});

it("a restore fails if a pod serves another chain", async () => {
  const world = Object.assign(cluster(), { otherChainAt: `${NODES}-1` });
  await expect(world.restore()).rejects.toThrow("mojave-node-1 serves another chain");
});

it("a restore restarts all workloads if the backup is refused", async () => {
  const world = Object.assign(cluster(), { fill: "refuses" });
  await expect(world.restore()).rejects.toThrow("the copy is damaged");
  expect(world.replicas()).toEqual([2, 3, 1]);
});

it("a failed restore leaves all pods stopped while a disk may have the backup, until one succeeds", async () => {
  const world = cluster();
  for (world.fill of ["breaks", "refuses"]) {
    await expect(world.restore()).rejects.toThrow("Restore again to finish");
    expect(world.replicas()).toEqual([0, 0, 0]);
  }
  world.fill = "works";
  await world.restore();
  expect(world.replicas()).toEqual([2, 3, 1]);
});
