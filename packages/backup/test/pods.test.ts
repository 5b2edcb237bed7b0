import { Readable } from "node:stream";
import { resources } from "@coracle/kube";
import { expect, it, vi } from "vitest";
import { readReport } from "../src/pods/lines.ts";
import { whileStopped } from "../src/pods/while-stopped.ts";
import { podsOf, replicasOf, workloadOf } from "../src/pods/workloads.ts";

const RECORDED = "coracle.dev/replicas-before-restore";
const setOf = (replicas, annotations = {}) => ({ metadata: { name: "node", annotations }, spec: { replicas } });

it.each([
  ["a workload that runs", setOf(2), {}, 2],
  ["one that an interrupted restore has stopped", setOf(0, { [RECORDED]: "3" }), {}, 3],
  ["one that somebody has started since", setOf(1, { [RECORDED]: "3" }), {}, 1],
  ["one whose first pod the restore has started", setOf(1, { [RECORDED]: "3" }), { startsAlone: true }, 3],
])("knows the replicas of %s", (_title, set, options, replicas) => {
  expect(replicasOf(workloadOf(set, options))).toBe(replicas);
});

it("finds a Deployment's pods by all of its selector", async () => {
  const matchExpressions = [
    { key: "b", operator: "NotIn", values: ["x", "y"] },
    { key: "c", operator: "Exists" },
    { key: "d", operator: "DoesNotExist" },
  ];
  const object = { spec: { selector: { matchLabels: { a: "1" }, matchExpressions } } };
  const list = vi.fn(async () => ({ items: [] }));
  await podsOf({ kube: { list } }, { kind: resources.deployments, object });
  expect(list).toHaveBeenCalledWith(resources.pods, { labelSelector: "a=1,b notin (x,y),c,!d" });
});

it.each([
  [false, [0, "undo", 2]],
  [true, [0]],
])("after a failure, with volumes that may differ: %s, the members go through %j", async (mayDiffer, expected) => {
  const steps = [];
  const kube = {
    list: async () => ({ items: [] }),
    patch: async (_kind, _name, { spec }) => steps.push(spec.replicas),
  };
  const restore = {
    workloads: [workloadOf(setOf(2))],
    mayDiffer: () => mayDiffer,
    explain: (_cause, staysStopped) => ({ staysStopped }),
    undo: async () => steps.push("undo"),
  };
  const restoring = whileStopped({ kube, log() {} }, restore, () => Promise.reject(new Error("refused")));
  await expect(restoring).rejects.toEqual({ staysStopped: mayDiffer });
  expect(steps).toEqual(expected);
});

it.each([
  ["JSON lines", ['{"progress":"a \\"b\\""}', '{"keys":7}'], ['a "b"'], { keys: 7 }],
  ["the lines of earlier images", ["progress: a", "{b}", '{"keys":7}', "late"], ["a", "{b}"], { keys: 7 }],
  ["a command that was killed", ['{"progress":"a"}'], ["a"], undefined],
])("tells progress from the result in %s", async (_title, lines, progress, result) => {
  const logged = [];
  const report = await readReport(Readable.from(lines.join("\n")), (line) => logged.push(line));
  expect([logged, report.result]).toEqual([progress, result]);
});
