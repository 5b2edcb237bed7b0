import { expect, it } from "vitest";
import { isAccepted, requireAcceptable } from "../src/accepted.ts";
import { junitOf } from "../src/junit.ts";
import { concludeReport, verdictOf } from "../src/report.ts";
import { serviceDrill } from "../src/service/service.ts";
import { checkHistory } from "../src/verdict.ts";
import { startWorkloads } from "../src/workload-run.ts";
import { quietFacts } from "./quiet-facts.ts";

const finding = (kind: string, ...ops: string[]) => ({
  kind,
  sentence: `${kind} of ${ops[0]}.`,
  count: 1,
  operations: ops.map((op) => ({ client: "c", key: "k", input: { op }, calledAt: 1, returnedAt: 2, output: 1 })),
});

it.each([
  [finding("stale-read", "GET"), "stale-read", true],
  [finding("wrong-result", "SET", "XREADGROUP"), "xreadgroup", true],
  [finding("wrong-result", "XREADGROUP", "inspect"), "XREADGROUP", true],
  [finding("wrong-result", "XREADGROUP", "SET"), "XREADGROUP", false],
  [finding("lost-item", "XREADGROUP"), "XREADGROUP", false],
])("finding %# is accepted as $1: $2", (found, name, expected) => {
  expect(isAccepted(found, [name], ({ input }) => [input.op])).toBe(expected);
});

it("refuses to accept what no fault can follow", () => {
  expect(() => requireAcceptable(["stale-read", "did-not-recover"])).toThrow("did-not-recover can't be accepted");
});

it("an accepted anomaly stays in the verdict and in JUnit, and hides no other", () => {
  const facts = {
    ...quietFacts,
    accept: ["stale-read"],
    isLinearizable: false,
    anomalies: [finding("stale-read", "get")],
  };
  const report = concludeReport(facts);
  expect(report).toMatchObject({ broken: [], anomalies: [], accepted: [{ kind: "stale-read" }] });
  expect(verdictOf(report)).toMatch(/^Accepted: stale read. Every other promise held./);
  expect(junitOf(report)).toMatch(/name="accepted: stale read"[^>]*><skipped message="stale-read of get."/);
  const worse = concludeReport({
    ...facts,
    lost: ["k"],
    anomalies: [finding("lost-write", "set"), ...facts.anomalies],
  });
  expect(worse.broken.join()).toMatch(/lost on the key k.*Found: lost write\.$/);
});

it.each([
  ["corrupt-value", "The history of stale is not linearizable. Found: stale read."],
  ["stale-read", "The history of corrupt is not linearizable. Found: corrupt value."],
])("with %s accepted, the verdict names a key that has another anomaly", (kind, verdict) => {
  const steps = [
    ["corrupt", { op: "get" }, "never written"],
    ["stale", { op: "set", value: "1" }, "OK"],
    ["stale", { op: "set", value: "2" }, "OK"],
    ["stale", { op: "get" }, "1"],
    ["stale", { op: "get" }, "2"],
  ];
  const history = steps.map(([key, input, output], n) => ({
    client: "c",
    key,
    input,
    output,
    calledAt: 2 * n,
    returnedAt: 2 * n + 1,
  }));
  const plugin = serviceDrill({ client: "redis", port: 6379, container: "redis" });
  const checked = checkHistory(history, plugin, new Map(), [], { accept: [kind] });
  expect(concludeReport({ ...quietFacts, ...checked, accept: [kind] }).broken).toEqual([verdict]);
});

it.each([
  [["A"], true, [{ sentence: "wrong-result of B.", count: 1 }]],
  [["A", "B"], false, []],
])("with %j accepted, wrong results of A and B stop the faults: %s", async (accept, stops, anomalies) => {
  let sent = () => {};
  const isSent = new Promise<void>((resolve) => (sent = resolve));
  const workload = {
    operations: { A: "A", B: "B" },
    plan: () => ({ clients: [Array(1000).fill({ op: "A" }).values()] }),
    connect: () => ({
      close() {},
      perform: async () => {
        sent();
        return { kind: "done", output: 1 };
      },
    }),
    check: () => [finding("wrong-result", "A"), finding("wrong-result", "B")],
  };
  const options = { access: {}, prefix: "p", seed: 1, now: () => performance.now(), hasChangedClock: () => false };
  const run = startWorkloads({ ...options, workloads: { own: workload }, chosen: ["own"], accept });
  await isSent;
  expect(run.hasAnomaly()).toBe(stops);
  await run.stop();
  expect(run.facts().workloads).toMatchObject([{ anomalies, accepted: [{ count: accept.length, workload: "own" }] }]);
});
