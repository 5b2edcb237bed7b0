import { expect, it } from "vitest";
import { untriedOf } from "../src/coverage.ts";
import { HistoryRecorder } from "../src/recorder.ts";
import { beforeFaultMessage, type DrillReport, verdictOf } from "../src/report.ts";
import { runRounds } from "../src/rounds.ts";
import { backoffMs, timeLimitMs } from "../src/time-limit.ts";

/** Each round takes 100 ms, and checks 10 writes. */
async function drillFor(durationMs: number | undefined, rounds: readonly object[]) {
  const seeds: number[] = [];
  const runRound = async ({ seed, earlier }) => {
    const passed = { broken: [], faults: [], skipped: [], operations: { writes: 10 }, earlier };
    return { ...passed, ...rounds[seeds.push(seed) - 1] } as DrillReport;
  };
  const report = await runRounds({ seed: 7, durationMs, report: () => {} }, runRound, () => 100 * seeds.length);
  return { seeds, report };
}

it.each([
  ["without a duration, one round runs", undefined, [], [7]],
  ["rounds with new seeds run until the time is up", 250, [], [7, 8, 9]],
  ["a broken round is the last", 1000, [{}, { broken: ["Lost."] }], [7, 8]],
  ["a round without a verdict is the last", 1000, [{ noVerdict: "Who knows." }], [7]],
])("%s", async (_, durationMs, rounds, seeds) => {
  expect((await drillFor(durationMs, rounds)).seeds).toEqual(seeds);
});

it("the verdict covers what earlier rounds have tested, but no fault that took effect only in part", async () => {
  const cutLink = { fault: "cut-link", target: "a", newLeader: "b" };
  const { report } = await drillFor(250, [{ faults: [cutLink, { fault: "snapshot", untried: "a snapshot" }] }]);
  expect(verdictOf(report)).toBe("Every promise held. 30 acknowledged writes were checked in 3 rounds.");
  expect(untriedOf(report)).toContain("catching up and restarting from snapshots");
  expect(untriedOf(report).filter((name) => /failover|cut link/.test(name))).toEqual([]);
});

it.each([
  [undefined, undefined, 1000],
  [20, 1500, 1500],
  [900, undefined, 2700],
  [60_000, undefined, 30_000],
  [60_000, 120_000, 120_000],
])("with a round trip of %s ms and a minimum of %s ms, the time limit is %i ms", (roundTripMs, atLeastMs, limitMs) => {
  expect(timeLimitMs({ roundTripMs }, atLeastMs)).toBe(limitMs);
});

it.each([
  [5, [0, 25, 50, 50, 100, 1000]],
  [900, [0, 25, 50, 200, 900, 1000]],
])("with a round trip of %i ms, clients back off for up to %j ms", (roundTripMs, pauses) => {
  expect([0, 1, 2, 4, 20, 5000].map((failures) => backoffMs(failures, { roundTripMs }, 1))).toEqual(pauses);
});

it("the commonest error counts reasons that differ only in numbers as one", () => {
  const recorder = new HistoryRecorder();
  for (const reason of ["MOVED", "No answer from port 1.", "No answer from port 22."])
    recorder.record({ client: "c", key: "k", input: 1, calledAt: 0 }, false, { kind: "refused", reason });
  expect(beforeFaultMessage("Waited in vain.", recorder.commonestError())).toBe(
    "No fault was injected. Waited in vain. The commonest error, 2 times: No answer from port 1.",
  );
});
