/** Tests the life of a fault with the real registry. A fake kubelet records what it is asked to do. */
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { patchStatus } from "../../src/controllers/harness/writes.ts";
import { type FaultInjection, openFaultInjection } from "../../src/faults/injection.ts";
import type { ProcessControl } from "../../src/kubelet/types.ts";
import type { ApiRegistry } from "../../src/machinery/api-registry.ts";
import { FAULT_RESOURCE } from "../../src/machinery/fault-spec/api.ts";
import { openRegistry } from "../../src/machinery/open-registry.ts";
import type { Fault } from "../../src/machinery/types.ts";
import { fixedClock, plan } from "../machinery/support.ts";
import { tempDir } from "../temp-dir.ts";

let dir: string;
let registry: ApiRegistry;
let time: ReturnType<typeof fixedClock>;
let injection: FaultInjection;
let done: string[];

beforeEach(async () => {
  dir = tempDir();
  time = fixedClock();
  registry = await openRegistry({ plan, clock: time });
  injection = openFaultInjection({ registry, clock: time, plan, dir });
  done = [];
  await registry.create("pods", {
    metadata: { name: "a", namespace: "default" },
    spec: { containers: [{ name: "main", image: "busybox" }] },
  });
});

afterEach(async () => {
  await injection.stop();
  await registry.close();
});

const record =
  (what: string) =>
  ({ namespace, name }: { namespace: string; name: string }): boolean => {
    done.push(`${what} ${namespace}/${name}`);
    return true;
  };
const processes: ProcessControl = {
  killPod: record("kill"),
  freezePod: record("freeze"),
  thawPod: record("thaw"),
  mountsOf: () => [],
  whyNetworkIsShared: () => "it runs Node.js",
  programsOf: () => [{ name: "node", isNodeJs: true }],
  stopNode: async () => {},
  startNode: async () => {},
};

const createPause = (name: string) =>
  registry.create(FAULT_RESOURCE, { metadata: { name }, spec: { kind: "pause", pods: ["a"] } });

test("a fault that is deleted right after it was created is injected and then undone", async () => {
  await injection.start(processes);
  await createPause("brief");
  await registry.delete(FAULT_RESOURCE, "", "brief");
  await injection.stop();
  expect(done).toEqual(["freeze default/a", "thaw default/a"]);
});

test("a fault is undone after its duration, stays listed for a minute, and is then deleted", async () => {
  const faults = await injection.start(processes);
  const { id } = await faults.add({ kind: "pause", pods: ["a"], durationMs: 5000 });
  time.advance(4999);
  expect(faults.list().map(({ status }) => status.phase)).toEqual(["Active"]);
  const over = changeOf((fault) => fault.status?.phase === "Over");
  time.advance(1);
  await over;
  expect(done).toEqual(["freeze default/a", "thaw default/a"]);
  expect(faults.list()).toMatchObject([{ id, status: { phase: "Over", affected: ["default/a"] } }]);
  const removed = changeOf((_, type) => type === "DELETED");
  time.advance(60_000);
  await removed;
  expect(faults.list()).toEqual([]);
  expect(done).toHaveLength(2);
});

test("a failed write of phase Active is retried after 1 s, and the fault stays injected", async () => {
  const faults = await injection.start(processes);
  vi.spyOn(registry, "modify").mockRejectedValueOnce(new Error("no space left"));
  await faults.add({ kind: "pause", pods: ["a"] });
  const written = changeOf((fault) => fault.status !== undefined);
  time.advance(1000);
  await written;
  expect(faults.list()).toMatchObject([{ status: { phase: "Active", affected: ["default/a"] } }]);
  await faults.clear();
  expect(done).toEqual(["freeze default/a", "thaw default/a"]);
});

test("add() rejects with no-target for an unknown pod, even if the status write fails", async () => {
  const faults = await injection.start(processes);
  vi.spyOn(registry, "modify").mockRejectedValue(new Error("no space left"));
  await expect(faults.add({ kind: "pause", pods: ["nobody"] })).rejects.toMatchObject({ code: "no-target" });
  expect(faults.list()).toEqual([]);
});

test("add() and list() report a kill in phase Over, even if the status write fails", async () => {
  const faults = await injection.start(processes);
  vi.spyOn(registry, "modify").mockRejectedValue(new Error("no space left"));
  const over = { status: { phase: "Over", affected: ["default/a"] } };
  expect(await faults.add({ kind: "kill", pods: ["a"] })).toMatchObject(over);
  expect(faults.list()).toMatchObject([over]);
});

test.each([
  ["added", false],
  ["removed", true],
])("a stopped node is started again if its taint can't be %s", async (_, isInjected) => {
  await registry.create("nodes", { metadata: { name: "n" } });
  const startNode = vi.fn(async () => {});
  const faults = await injection.start({ ...processes, startNode });
  const add = () => faults.add({ kind: "node-stop", node: "n", outOfService: true });
  if (isInjected) await add();
  vi.spyOn(registry, "modify").mockRejectedValueOnce(new Error("no space left"));
  if (isInjected) await faults.clear();
  else await expect(add()).rejects.toThrow("no space left");
  expect(startNode.mock.calls).toEqual([["n"]]);
});

test("a partition whose NetworkPolicy can't be written leaves no label on its pods", async () => {
  const faults = await injection.start(processes);
  const create = registry.create.bind(registry);
  vi.spyOn(registry, "create").mockImplementationOnce(create).mockRejectedValueOnce(new Error("no space left"));
  await expect(faults.add({ kind: "partition", pods: ["a"] })).rejects.toThrow("no space left");
  expect(registry.get("pods", "default", "a")?.metadata.labels ?? {}).toEqual({});
});

test("a failed write of phase Over is retried after 1 s, and the Fault is deleted 60 s later", async () => {
  const faults = await injection.start(processes);
  await faults.add({ kind: "pause", pods: ["a"], durationMs: 5000 });
  const modify = vi.spyOn(registry, "modify").mockRejectedValueOnce(new Error("no space left"));
  time.advance(5000);
  await expect.poll(() => modify.mock.settledResults).toMatchObject([{ type: "rejected" }]);
  const over = changeOf((fault) => fault.status?.phase === "Over");
  time.advance(1000);
  await over;
  const removed = changeOf((_, type) => type === "DELETED");
  time.advance(60_000);
  await removed;
  expect(faults.list()).toEqual([]);
});

/** Resolves after the next change that `isWanted` accepts, once its consequences are done. */
async function changeOf(isWanted: (fault: Fault, type: string) => boolean): Promise<void> {
  await new Promise<void>((resolve) => {
    const unsubscribe = registry.subscribe(FAULT_RESOURCE, ({ object, type }) => {
      if (!isWanted(object, type)) return;
      queueMicrotask(() => unsubscribe());
      resolve();
    });
  });
  await new Promise((resolve) => setImmediate(resolve));
}

test("faults left by a crashed cluster are deleted at the start, and paused pods resume", async () => {
  await createPause("left");
  await patchStatus(
    registry,
    FAULT_RESOURCE,
    { metadata: { name: "left" } },
    { phase: "Active", affected: ["default/a"] },
  );
  const faults = await injection.start(processes);
  expect(faults.list()).toEqual([]);
  expect(done).toEqual(["thaw default/a"]);
});

test("stopping the injector undoes all active faults", async () => {
  const faults = await injection.start(processes);
  await faults.add({ kind: "pause", selector: "!x" });
  await faults.add({ kind: "partition", pods: ["a"] });
  expect(registry.list("networkpolicies.networking.k8s.io")).toHaveLength(1);
  await injection.stop();
  expect(done).toEqual(["freeze default/a", "thaw default/a"]);
  expect(registry.list("networkpolicies.networking.k8s.io")).toEqual([]);
  expect(registry.list(FAULT_RESOURCE)).toEqual([]);
});
