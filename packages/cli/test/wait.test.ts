import { KubeError, resources } from "@coracle/kube";
import { expect, it, vi } from "vitest";
import { missingParts, waitUntilServing } from "../src/readiness/wait.ts";
import { obstacleIn } from "../src/status/advice.ts";

const workload = (name: string, annotations = {}) => ({
  kind: "Deployment",
  metadata: { name, annotations },
  spec: { selector: { matchLabels: { app: name } } },
});

it("up waits for a required workload that became unready while an optional one started", async () => {
  const objects = [workload("needed"), workload("nice", { "coracle.dev/optional": "nothing is lost" })];
  const readyReplicas = { needed: [1, 0, 0, 1], nice: [1] };
  const kube = {
    get: async (_: unknown, name: "needed" | "nice") => ({
      ...workload(name),
      status: { updatedReplicas: 1, readyReplicas: readyReplicas[name].shift() },
    }),
    list: async () => ({ items: [] }),
  };
  const reported: string[] = [];
  const deployment = { kube, system: { name: "parts" }, items: objects.map((object) => ({ object })) };
  await waitUntilServing(deployment as never, async () => {}, {
    timeoutMs: 60_000,
    report: (line) => reported.push(line),
  });
  expect(reported).toEqual(["deployment/needed: 0 of 1 pods ready"]);
  expect(readyReplicas.needed).toEqual([]);
});

it("up stops waiting long before its timeout, once a member's disk is known to be in the way", async () => {
  const kube = { get: async () => workload("stuck"), list: async () => ({ items: [] }) };
  const deployment = { kube, system: { name: "parts" }, namespaces: [], items: [{ object: workload("stuck") }] };
  let nowMs = 0;
  using _ = vi.spyOn(performance, "now").mockImplementation(() => (nowMs += 2000));
  const findObstacle = async () => obstacleIn({ advice: [{ problem: "unusable-disk" }] });
  const waiting = waitUntilServing(deployment, async () => {}, { timeoutMs: 300_000, report() {}, findObstacle });
  await expect(waiting).rejects.toThrow("parts is not up: a member can't use its disk");
  expect(nowMs).toBeLessThan(60_000);
});

it("an optional part that was never installed is not missing, and does not hide the others", async () => {
  const objects = ["absent", "starting"].map((name) => workload(name, { "coracle.dev/optional": `no ${name}` }));
  const kube = {
    get: async (_, name) => (name === "absent" ? Promise.reject(new KubeError("not-found", name)) : workload(name)),
    list: async () => ({ items: [] }),
  };
  const deployment = { kube, system: { name: "parts" }, items: objects.map((object) => ({ object })) };
  expect(await missingParts(deployment as never)).toEqual([expect.stringMatching(/; no starting$/)]);
});

/** A system of one Service, whose endpoint is ready at first. */
function oneService() {
  const slice = { metadata: { resourceVersion: "1" }, endpoints: [{ conditions: { ready: true } }] };
  const setReady = (ready: boolean): void => {
    slice.metadata.resourceVersion += "0";
    slice.endpoints = [{ conditions: { ready } }];
  };
  const object = { kind: "Service", metadata: { name: "node" }, spec: { selector: { app: "node" } } };
  const kube = { list: async (resource: unknown) => ({ items: resource === resources.endpointSlices ? [slice] : [] }) };
  return { setReady, deployment: { kube, system: { name: "one" }, namespaces: [], items: [{ object }] } as never };
}

it.each([
  ["becomes unready", [false]],
  ["becomes unready and ready again", [false, true]],
])("up discards a summary during which a Service's pod %s", async (_, changes) => {
  const { deployment, setReady } = oneService();
  const summarize = vi.fn(async () => "an address");
  summarize.mockImplementationOnce(async () => {
    changes.forEach(setReady);
    return "no address";
  });
  const options = { timeoutMs: 60_000, report: () => setReady(true) };
  expect(await waitUntilServing(deployment, summarize, options)).toBe("an address");
});

it("up fails at its timeout if endpoints change during every summary", async () => {
  const { deployment, setReady } = oneService();
  const waiting = waitUntilServing(deployment, async () => setReady(true), { timeoutMs: 0, report: () => {} });
  await expect(waiting).rejects.toThrow("one is not up: the endpoints of its Services keep changing");
});

it("up begins its error with the pod that has no room, and with the remedy", async () => {
  const conditions = [{ reason: "Unschedulable", message: "3 Insufficient cpu." }];
  const pods = ["a", "b", "c", "d"].map((name) => ({ metadata: { name }, status: name === "d" ? { conditions } : {} }));
  const kube = {
    get: async () => workload("db"),
    list: async (resource: unknown) => ({ items: resource === resources.pods ? pods : [] }),
  };
  const deployment = { kube, system: { name: "db" }, items: [{ object: workload("db") }] };
  const waiting = waitUntilServing(deployment as never, async () => {}, { timeoutMs: 0, report: () => {} });
  await expect(waiting).rejects.toThrow(/^db is not up: pod\/d has no node: 3 Insufficient cpu.\n.*coracle down/);
});
