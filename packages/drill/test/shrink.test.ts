import { describe, expect, it } from "vitest";
import { type Failure, failureOf, type Setup, shrink } from "../src/failure/shrink.ts";
import type { FaultName } from "../src/faults/faults.ts";
import type { DrillReport } from "../src/report.ts";

const faults: FaultName[] = ["partition", "kill", "pause", "flaky-links", "slow-link", "cut-link", "reboot", "wipe"];
const whole: Setup = { faults, workloads: ["locks", "lists", "streams"], clients: 16 };

/** `fails` is the bug. The evidence always points to the last fault. */
function run(fails: (setup: Setup, nthTry: number) => boolean, workload?: string, clients = whole.clients) {
  const failureAt = (setup: Setup): Failure => ({
    setup,
    symptom: { kind: "lost-write", workload },
    suspects: setup.faults.length > 0 ? [setup.faults.length - 1] : [],
  });
  const tried: string[] = [];
  const search = shrink(failureAt({ ...whole, clients }));
  let next = search.next();
  while (!next.done) {
    const text = JSON.stringify(next.value);
    tried.push(text);
    const hasFailed = fails(next.value, tried.filter((each) => each === text).length);
    next = search.next(hasFailed ? failureAt(next.value) : undefined);
  }
  return { result: next.value?.setup, runs: tried.length };
}

describe("shrinking", () => {
  it("needs four runs if the evidence points to the right fault", () => {
    expect(run(({ faults }) => faults.includes("wipe"), "lists")).toEqual({
      result: { faults: ["wipe"], workloads: ["lists"], clients: 1 },
      runs: 4,
    });
  });

  it("finds each pair of faults, in their order", () => {
    for (const [n, first] of faults.entries())
      for (const second of faults.slice(n + 1))
        expect(run(({ faults }) => faults.includes(first) && faults.includes(second)).result).toEqual({
          faults: [first, second],
          workloads: [],
          clients: 1,
        });
  });

  it("drops all faults of a bug that needs none", () => {
    expect(run(() => true, "locks").result).toEqual({ faults: [], workloads: ["locks"], clients: 1 });
  });

  it("keeps another workload, and the clients, that the bug needs", () => {
    const { result } = run(({ workloads, clients }) => workloads.includes("streams") && clients >= 3, "locks");
    expect(result).toEqual({ faults: [], workloads: ["locks", "streams"], clients: 4 });
  });

  it.each([
    [1, 1, 0],
    [3, 4, 0],
    [16, 16, 0],
    [100, 160, undefined],
  ])("of 160 clients, if the bug needs %i, keeps %i", (needed, kept, crowdedRuns) => {
    const counts: number[] = [];
    const fails = ({ faults, clients }: Setup) =>
      counts.push(clients) > 0 && faults.includes("wipe") && clients >= needed;
    expect(run(fails, undefined, 160).result).toEqual({ faults: ["wipe"], workloads: [], clients: kept });
    if (crowdedRuns === undefined) expect(counts.indexOf(160)).toBeLessThan(5);
    else expect(counts.filter((count) => count > 16)).toHaveLength(crowdedRuns);
  });

  it("does not give up at one miss of a race", () => {
    const { result } = run(({ faults }, nthTry) => faults.includes("wipe") && nthTry > 1);
    expect(result).toEqual({ faults: ["wipe"], workloads: [], clients: 1 });
  });

  it("tries a short drill again before it tries a long one", () => {
    const search = shrink({ setup: whole, symptom: { kind: "lost-write" }, suspects: [7] });
    const lengths = Array.from({ length: 6 }, () => (search.next().value as Setup).faults.length);
    expect(lengths).toEqual([1, 2, 1, 1, 2, 2]);
  });

  it("has no result if no run fails, and the whole drill if only that does", () => {
    expect(run(() => false)).toEqual({ result: undefined, runs: 9 });
    expect(run((setup) => JSON.stringify(setup) === JSON.stringify(whole)).result).toEqual(whole);
  });
});

it("only the same kind of anomaly in the same workload is the same failure", () => {
  const operations = [{ client: "c0", key: "k", input: 1, output: 1, calledAt: 25, returnedAt: 26 }];
  const report = {
    clients: 2,
    faults: [10, 20, 30].map((atMs) => ({ fault: "kill", atMs })),
    anomalies: [{ kind: "lost-item", workload: "lists", sentence: "", count: 1, operations }],
  } as unknown as DrillReport;
  expect(failureOf(report, [{ kind: "lost-item", workload: "lists" }])?.suspects).toEqual([1]);
  expect(failureOf(report, [{ kind: "lost-item", workload: "streams" }])).toBeUndefined();
  expect(failureOf(report, [{ kind: "lost-write", workload: "lists" }])).toBeUndefined();
});
