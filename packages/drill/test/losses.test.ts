/** How a wrong result of a command is named, shown and counted. */
import { Random } from "@coracle/sim";
import { describe, expect, it } from "vitest";
import { changesOf } from "../src/anomalies/commands.ts";
import { minimize, withEvidence } from "../src/anomalies/minimize.ts";
import { addAnomalies, checkRound } from "../src/evidence-words.ts";
import { bugReportOf, leadingWith, pageOf, summaryOf } from "../src/index.ts";
import { concludeReport } from "../src/report.ts";
import { applyEtcd, emptyState, learnRevision } from "../src/service/workloads/etcd-model.ts";
import { etcdWorkloads, redisWorkloads } from "../src/service/workloads/workloads.ts";
import { timeline } from "../src/timeline.ts";
import { quietFacts } from "./quiet-facts.ts";

const workload = etcdWorkloads().commands;
const ALL = { range: { key: "a", rangeEnd: "e" } };

/**
 * Steps such as `b=193`, `-b`, `fail`, `read` and `read@2`, which answers with the keys after so many writes. Revisions
 * begin at 1321.
 */
function historyOf(text: string, garble = (reply) => reply) {
  const states = [emptyState()];
  return text.split(" ").map((step, n) => {
    const call = { client: "c0", member: "db-0", key: "k", calledAt: 10 * n, returnedAt: 10 * n + 1 };
    const [before, state] = [states.at(-1), structuredClone(states.at(-1))];
    const read = { op: "inspect", set: 0, request: ALL, expected: [applyEtcd(state, ALL)] };
    if (step === "fail") return { ...call, input: read, returnedAt: Infinity };
    if (step.startsWith("read"))
      return { ...call, input: read, output: { reply: garble(applyEtcd(states.at(step.split("@")[1] ?? -1), ALL)) } };
    const [key, value] = step.replace("-", "").split("=");
    const request = value ? { put: { key, value } } : { deleteRange: { key } };
    const [reply, revision] = [applyEtcd(state, request), 1320 + states.length];
    const changes = changesOf(applyEtcd(before, ALL), applyEtcd(state, ALL));
    learnRevision(state, before, revision);
    states.push(state);
    const input = { op: value ? "Put" : "DeleteRange", set: 0, request, expected: [reply], changes };
    return { ...call, input, output: { reply, revision } };
  });
}

function reportOf(history, accept?: string[]) {
  const [anomalies, accepted] = Object.values(checkRound(workload, history, accept)).map((found) => {
    const byKind = new Map();
    addAnomalies(byKind, found, { name: "commands", workload, history });
    return [...byKind.values()];
  });
  return concludeReport({
    ...quietFacts,
    accept,
    workloads: [{ name: "commands", operations: [], anomalies, accepted }],
  });
}

describe("a read of the keys", () => {
  it.each([
    [
      "b=193 a=1 fail read@0",
      "lost-write",
      [1, 3],
      "Put at revision 1322, which set a to 1, but 19 ms later a was missing at db-0.",
    ],
    [
      "b=1 read b=2 read fail read@1",
      "lost-write",
      [2, 5],
      "which set b to 2, but 29 ms later it was still 1 at db-0.",
    ],
    ["b=1 b=2 fail read@0", "lost-write", [1, 3], "which left b with 2, but 19 ms later b was missing at db-0."],
    ["b=1 -b read read@1", "lost-write", [1, 3], "which deleted b, but 19 ms later b was still 1 at db-0."],
    // The read's row says what it should have shown, which only the key's last write explains.
    ["b=1 b=2 b=3 -b fail read@1", "lost-write", [1, 3, 5], "which set b to 2, but 39 ms later it was still 1"],
    ["b=1 b=2 b=3 fail read@1 read", "stale-read", [1, 2, 4, 5], "still 1 at db-0, and only a later read showed it."],
    ["b=1 fail read@0 read", "stale-read", [0, 2, 3], "b was missing at db-0, and only a later read showed it."],
  ])("after %s is a %s", (text, kind, shown, words) => {
    const history = historyOf(text);
    const [anomaly] = reportOf(history).anomalies;
    expect(anomaly).toMatchObject({ kind, sentence: expect.stringContaining(words) });
    expect(anomaly.operations).toMatchObject(shown.map((n) => history[n]));
    expect(reportOf(anomaly.operations).anomalies).toMatchObject([{ kind, sentence: anomaly.sentence }]);
  });

  it("blames the last command, and no earlier write, if nothing has failed between them", () => {
    const withoutB = (reply) => ({ ...reply, kvs: reply.kvs.length > 1 ? reply.kvs.slice(0, 1) : reply.kvs });
    expect(reportOf(historyOf("b=1 read a=2 read", withoutB)).anomalies).toMatchObject([{ kind: "wrong-result" }]);
  });

  it("is shown only by the fields that differ", () => {
    const garble = (reply) => ({ ...reply, kvs: reply.kvs.with(1, { ...reply.kvs[1], version: 7 }) });
    const [{ sentence, operations }] = reportOf(historyOf("a=1 b=2 c=3 read", garble)).anomalies;
    expect(sentence).toBe(
      "db-0 answered a read of the keys after Put as no single server would: b.version is 7, not 1.",
    );
    expect(operations.at(-1).words.answer).toBe("b.version is 7, not 1");
  });

  it("names each kind of write since the keys were last right", () => {
    const garble = (reply) => ({ ...reply, count: reply.count + 1 });
    expect(reportOf(historyOf("a=1 b=2 -a read", garble)).anomalies[0].sentence).toContain("after Put, DeleteRange as");
  });

  it("says that a lost key had a lease", () => {
    const history = historyOf("b=1 fail read@0");
    history[0].input.changes.b[1].lease = "77";
    expect(reportOf(history).anomalies[0].sentence).toContain("set b to 1 under a lease that had time left, but");
  });

  it("gives a wrong TTL in days, and blames no single command of a transaction", () => {
    const keysWith = (ttl) => ({ a: { value: 5, length: 1, ttl } });
    const request = {
      through: "MULTI",
      commands: [
        ["GET", "a"],
        ["INCRBY", "a", 5],
      ],
    };
    const history = [
      { input: { op: "GET", set: 0, request, expected: ["OK"] }, output: { reply: "OK" } },
      { input: { op: "inspect", set: 0, expected: [keysWith(4)] }, output: { reply: keysWith(0) } },
    ].map((each, n) => ({ client: "c0", member: "db-0", key: "k", calledAt: 2 * n, returnedAt: 2 * n + 1, ...each }));
    expect(reportOf(history).anomalies[0].sentence).toBe(
      "db-0 answered a read of the keys after 2 commands (MULTI) as no single server would: the TTL of a is none, not 40 days.",
    );
  });

  it("is still a wrong result in a history of release 0.4.0", () => {
    const history = historyOf("b=1 read@0").map(({ input: { changes: _, ...input }, ...rest }) => ({ ...rest, input }));
    expect(reportOf(history).anomalies).toMatchObject([{ kind: "wrong-result" }]);
  });

  it.each(["Put", "wrong-result", "lost-write"])("that lacks a put is accepted as %s", (name) => {
    expect(reportOf(historyOf("b=1 read@0"), [name]).broken).toEqual([]);
  });
});

it("a wrong reply among several is named by its command", () => {
  const request = {
    through: "MULTI",
    commands: [
      ["SET", "a", 1],
      ["GET", "a"],
    ],
  };
  const input = { op: "MULTI", set: 0, request, expected: [{ replies: ["OK", "1"] }] };
  const [{ sentence }] = workload.check([
    { input, output: { reply: { replies: ["OK", null] } }, calledAt: 0, returnedAt: 1 },
  ]);
  expect(sentence).toContain("the reply to command 2 (GET a) is null, not 1.");
});

it("Redis' commands say which keys they change", () => {
  const { plan } = redisWorkloads({}).commands;
  const [script] = plan({ random: new Random(1), operations: ["HSET"], value: () => 7 }).clients;
  let step = script.next();
  while (step.value.op !== "HSET") step = script.next({ kind: "done", output: { reply: null } });
  expect(Object.values(step.value.changes)).toMatchObject([[null, { ttl: 0 }]]);
});

describe("the report", () => {
  const report = reportOf(historyOf("b=193 fail read@0"));

  it("counts a workload's loss", () => {
    expect(summaryOf(report)).toMatch(/^Lost +1\nLinearizable +NO$/m);
    expect(report).toMatchObject({ lost: ["k"], lostWrites: [{ found: null }], isLinearizable: false });
    expect(report.broken).toEqual(["The workload commands found: lost write."]);
  });

  it("begins with the most telling anomaly of all workloads", () => {
    const anomalies = [{ kind: "stale-read", sentence: "Old.", operations: [], count: 1 }];
    const kinds = concludeReport({ ...quietFacts, anomalies, workloads: report.workloads }).anomalies;
    expect(kinds.map(({ kind }) => kind)).toEqual(["lost-write", "stale-read"]);
  });

  it("begins with the same anomaly in the page and in the README, also after shrinking", () => {
    const symptom = { kind: "missed-event", workload: "watches" };
    const both = {
      ...report,
      anomalies: [...report.anomalies, { ...symptom, sentence: "Gap.", operations: [], count: 1 }],
    };
    const shrunk = { symptom, from: { faults: [], workloads: [], clients: 1, operations: 1 }, repeats: { runs: 0 } };
    expect(bugReportOf(both, [], { command: "", versions: {}, notes: [], shrunk })).toMatch(
      /^# .*missed event in watches/,
    );
    expect(pageOf(leadingWith(both, symptom))).toMatch(/<h1>.*missed event in watches/);
  });

  it.each([
    ["db-1", ["damaged-data", "unexpected-exit"]],
    ["db-2", ["unexpected-exit", "damaged-data"]],
  ])("ranks the exit of %s and the damage of db-1 as %j, and dates it from no skipped fault", (pod, kinds) => {
    const faultBefore = { fault: "snapshot", sinceMs: 5 };
    const { anomalies, broken } = concludeReport({
      ...quietFacts,
      faults: [],
      skipped: [{ fault: "snapshot", reason: "no" }],
      exits: [{ pod, container: "db", atMs: 9, code: 1, faultBefore, log: [], isAllowed: false }],
      comparison: { verdict: "damaged", members: [], unexplained: ["db-1 was damaged."] },
    });
    expect(anomalies.map(({ kind }) => kind)).toEqual(kinds);
    expect(broken).toEqual(anomalies.map(({ sentence }) => sentence));
    expect(broken.join()).not.toContain("snapshot");
  });

  it("has a picture whose times don't overlap, and whose labels fit", () => {
    const words = { request: "x".repeat(400), answer: "y".repeat(400) };
    const operations = historyOf(Array(20).fill("read").join(" ")).map((each) => ({ ...each, words }));
    const picture = timeline({ kind: "a", sentence: "", count: 1, operations }, []);
    const places = [...picture.matchAll(/class="small" x="(\d+)"/g)].map(([, x]) => Number(x));
    expect(Math.min(...places.slice(1).map((x, n) => x - places[n]))).toBeGreaterThan(45);
    expect(picture.match(/x+… → y+…/)[0].length).toBeLessThan(100);
  });
});

describe("a checker without rules for excerpts", () => {
  const at = (n: number, op: string, output?: number) => ({
    client: "c",
    key: "k",
    input: { op },
    output,
    calledAt: n,
    returnedAt: n + 0.5,
  });
  /** Tickets are sold one by one, so a count must not exceed the sales that may have succeeded. */
  const check = (history) => {
    const sales = history.filter(({ input, output }) => input.op === "sell" && output !== 0).length;
    const wrong = history.filter(({ input, output }) => input.op === "count" && output > sales);
    return wrong.map((each) => ({ kind: "oversold", sentence: "Too many.", operations: [each] }));
  };

  it("keeps the operations that might explain the anomaly, although it shows without them", () => {
    const history = [at(0, "sell", 1), at(1, "sell", 0), at(2, "count", 1), at(3, "count", 2)];
    expect(withEvidence({ check }, check(history)[0], history).operations).toEqual([history[1], history[3]]);
  });

  it("keeps its own evidence, and says so, if the proof is too long", () => {
    const history = [...Array.from({ length: 100 }, (_, n) => at(n, "sell", 0)), at(100, "count", 1)];
    expect(withEvidence({ check }, check(history)[0], history)).toMatchObject({
      operations: [history[100]],
      isEvidencePartial: true,
    });
  });

  it("is not asked again once the time is up", () => {
    const history = [...Array.from({ length: 100 }, (_, n) => at(n, "sell", 0)), at(100, "count", 1)];
    let ms = 0;
    const slow = (part) => {
      ms += 500;
      return check(part);
    };
    expect(minimize({ check: slow }, check(history)[0], history, () => ms)).toBeUndefined();
    expect(ms).toBeLessThanOrEqual(3000);
  });
});
