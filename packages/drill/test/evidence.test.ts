import { describe, expect, it } from "vitest";
import type { FaultReport } from "../src/faults/types.ts";
import { type DrillReport, junitOf, pageOf, summaryOf, verdictOf } from "../src/index.ts";
import { whySkipped } from "../src/plan.ts";
import { HistoryRecorder } from "../src/recorder.ts";
import { concludeReport } from "../src/report.ts";
import { counter } from "../src/service/models.ts";
import { checkHistory } from "../src/verdict.ts";

const partition: FaultReport = {
  fault: "partition",
  target: "db-0",
  how: "cut off",
  atMs: 500,
  detectedMs: 10,
  electedMs: 608,
  firstWriteMs: 620,
  newLeader: "db-1",
  downtimeMs: 630,
  recoveredMs: 900,
};

const reportWith = (facts: Partial<DrillReport>): DrillReport =>
  concludeReport({
    system: "db",
    cluster: "here",
    startedAt: "2026-01-01T00:00:00.000Z",
    durationMs: 2000,
    seed: 1,
    clients: 2,
    mix: {},
    faults: [partition],
    skipped: [],
    downtime: [{ fault: "partition", count: 1, p50Ms: 630, p99Ms: 630, maxMs: 630 }],
    operations: { reads: 1, writes: 1, refused: 0, unknown: 0 },
    unread: [],
    slices: [],
    ...checkHistory([], counter, new Map()),
    ...facts,
  });

describe("the report of a stale read", () => {
  const history = [
    { client: "c0", member: "db-1", key: "k", input: { op: "add" }, output: 142, calledAt: 1200, returnedAt: 1202 },
    { client: "c1", member: "<db-0>", key: "k", input: { op: "get" }, output: 138, calledAt: 1210, returnedAt: 1211 },
  ] as const;
  const report = reportWith(checkHistory(history, counter, new Map()));

  it("begins with the evidence, and keeps the lines that scripts read", () => {
    const lines = summaryOf(report).replaceAll(/ +/g, " ").split("\n");
    expect(lines.slice(0, 4)).toEqual([
      "ANOMALY stale read: db-1 acknowledged the increment to 142, but 8 ms later <db-0> returned the older 138.",
      " SENT ANSWERED POD KEY OPERATION ANSWER WHEN",
      " 1.200 s 1.202 s db-1 k increment 142 0.70 s after partition of db-0",
      " 1.210 s 1.211 s <db-0> k read 138 0.71 s after partition of db-0",
    ]);
    expect(lines.filter((line) => /^(Lost|Linearizable|BROKEN|Shown)/.test(line))).toEqual([
      "Lost 0",
      "Linearizable NO",
      "BROKEN: The history of k is not linearizable. Found: stale read.",
    ]);
  });

  it("has a timeline above the numbers, and no percentile of one sample", () => {
    expect(pageOf(report)).toMatch(/class="timeline".*partition of db-0.*read → 138.*class="tiles"/s);
    expect(pageOf(report)).not.toMatch(/<db-0>|percentile/);
  });

  it("is a failure in JUnit XML", () => {
    expect(junitOf(report)).toMatch(/failures="1" errors="0".*<failure [^>]* type="stale-read">ANOMALY.*&lt;db-0&gt;/s);
  });
});

it("the verdict names the key of the evidence, although another has a shorter bad history", () => {
  const steps = [
    ["first", { op: "add" }, 1],
    ["first", { op: "add" }, 2],
    ["first", { op: "add" }, 3],
    ["first", { op: "get" }, 2],
    ["shorter", { op: "add" }, 1],
    ["shorter", { op: "get" }, 0],
  ];
  const history = steps.map(([key, input, output], n) => ({
    ...{ client: "c", key, input, output },
    ...{ calledAt: 2 * n, returnedAt: 2 * n + 1 },
  }));
  const report = reportWith(checkHistory(history, counter, new Map()));
  expect([report.anomalies[0].operations[0].key, report.badHistory[0].key]).toEqual(["first", "shorter"]);
  expect(verdictOf(report)).toBe("BROKEN: The history of first is not linearizable. Found: stale read.");
});

it("the verdict's example of a loss is the key of the evidence", () => {
  const write = { client: "c", key: "shown", input: { op: "add" }, output: 1, calledAt: 1, returnedAt: 2 };
  const anomalies = [{ kind: "lost-write", count: 2, sentence: "It is gone.", operations: [write] }];
  expect(reportWith({ lost: ["other", "shown"], anomalies }).broken).toEqual([
    "Acknowledged writes are lost on 2 keys, such as shown.",
  ]);
});

it("the page's longest time without a write includes an outage that no fault explains", () => {
  const outage = { fromMs: 8000, durationMs: 17_398 };
  const page = pageOf(reportWith({ outages: { longest: outage, unexplained: outage } }));
  expect(page).toContain("<dt>Longest without a write</dt><dd>17398 ms</dd>");
});

describe("a pass", () => {
  it("says what was shown, and what was not tested", () => {
    const report = reportWith({});
    expect(summaryOf(report)).toMatch(
      /^Shown .* under partition, with 1 failover\nTested +network partitions\nNot tested +crashes, process pauses, loss/m,
    );
    expect(report.untried).toContain("clock jumps");
    expect(junitOf(report)).toMatch(/name="verdict" time="2.000"\/>.*name="clock jumps" time="0.000"><skipped/s);
  });

  it.each(["db-0", "db-2"])("shows no failover if the leader is elected again after a fault of %s", (target) => {
    const report = reportWith({
      faults: [{ ...partition, fault: "delete", target, formerLeader: "db-0", newLeader: "db-0" }],
    });
    for (const show of [verdictOf, pageOf]) expect(show(report)).toContain("no failover took place");
    expect(summaryOf(report)).not.toContain("608 ms");
  });
});

it("a drill that gave up did not recover, and one without a verdict is an error in JUnit XML", () => {
  expect(reportWith({ gaveUp: "Waited in vain." }).anomalies).toMatchObject([{ kind: "did-not-recover" }]);
  expect(junitOf(reportWith({ noVerdict: '"a"\u001b\ud800' }))).toContain(
    '<error message="&quot;a&quot;\ufffd\ufffd">',
  );
});

it("JUnit XML has a case for each run of a scenario", () => {
  const held = { scenario: "kill", durationMs: 1000, facts: {}, broken: [] };
  const results = [held, { ...held, broken: ["gone"] }, { ...held, scenario: "wipe", skipped: "the last copy" }];
  const xml = junitOf({ system: "chain", cluster: "here", startedAt: "", seed: 1, results, broken: ["kill: gone"] });
  expect(xml).toContain('tests="4" failures="2" errors="0" time="2.000" skipped="1"');
  expect(xml).toContain('name="kill (2)" time="1.000"><failure message="gone">');
});

it("an answer that was on its way is not the first write after a fault", () => {
  let now = 0;
  const recorder = new HistoryRecorder(() => now);
  for (const calledAt of [90, 8000]) {
    now = calledAt + 20;
    recorder.record({ client: "c", key: "k", input: "v", calledAt }, true, { kind: "done", output: "OK" });
  }
  expect([100, 9000].map((atMs) => recorder.firstWriteSentAfter(atMs))).toEqual([8020, undefined]);
});

it("does not name one pod as the target of a fault that hit all", () => {
  const lostWrites = [{ key: "k", input: 1, acknowledgedAtMs: 520, found: null }];
  const summary = summaryOf(reportWith({ faults: [{ ...partition, fault: "reboot" }], lostWrites }));
  expect(summary).toMatch(/reboot +all .*0.02 s after reboot of all members/s);
});

it("does not call a fault impossible for which there was no time", () => {
  const reason = whySkipped({ fault: "reboot" }, { done: [{ fault: "partition" }], elapsedMs: 200_000 });
  const skipped = [{ fault: "reboot", reason }] as const;
  expect(summaryOf(reportWith({ skipped }))).toContain("reboot was skipped: the drill would take more");
});
