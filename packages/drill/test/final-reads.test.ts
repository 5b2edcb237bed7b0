import { expect, it } from "vitest";
import { untilAnswered } from "../src/client-workload.ts";
import { startWorkloads } from "../src/workload-run.ts";

/** Each final read takes 20 s of the drill's clock, and three are needed. */
async function factsAfter(finalOutcome, { reads = 3, check = () => [] } = {}) {
  let now = 0;
  let written = () => {};
  const isWritten = new Promise<void>((resolve) => (written = resolve));
  function* finish() {
    for (let n = 0; n < reads; n++) yield* untilAnswered({ op: "read" });
  }
  const perform = async (_key, { op }) => {
    written();
    if (op === "write") return { kind: "done", output: 1 };
    now += 20_000;
    return finalOutcome;
  };
  const workload = {
    operations: { write: "write" },
    plan: () => ({ clients: [Array(1000).fill({ op: "write" }).values()], finish: finish() }),
    connect: () => ({ close() {}, perform }),
    check,
  };
  const options = { access: {}, prefix: "p", seed: 1, now: () => now, hasChangedClock: () => false };
  const run = startWorkloads({ ...options, workloads: { own: workload }, chosen: ["own"] });
  await isWritten;
  await run.stop();
  return run.facts();
}

it("slow final reads of a round go on for as long as they are answered", async () => {
  const facts = await factsAfter({ kind: "done", output: 1 });
  expect(facts.noVerdict).toBeUndefined();
  expect(facts.workloads[0].operations[0].checked).toBeGreaterThan(0);
});

it("a round whose final state can't be read leaves no verdict", async () => {
  const { noVerdict } = await factsAfter({ kind: "unknown", reason: "timed out" });
  expect(noVerdict).toContain("workload own could not be read (timed out)");
});

it("final reads that lead nowhere end once they have shown an anomaly", async () => {
  let mostReads = 0;
  const check = (history) => {
    const reads = history.filter(({ input }) => input.op === "read");
    mostReads = Math.max(mostReads, reads.length);
    return reads.slice(0, 1).map((read) => ({ kind: "silent-watch", sentence: "It was silent.", operations: [read] }));
  };
  const facts = await factsAfter({ kind: "done", output: 1 }, { reads: 20, check });
  expect([facts.workloads[0].anomalies[0].kind, facts.noVerdict, mostReads]).toEqual(["silent-watch", undefined, 2]);
});
