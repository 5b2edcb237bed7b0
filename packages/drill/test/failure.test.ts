import type { KubeClient, LogOptions } from "@coracle/kube";
import { describe, expect, it } from "vitest";
import type { WorkloadOperation } from "../src/anomalies/anomaly.ts";
import { checkTransactions } from "../src/anomalies/transactions.ts";
import { briefAnswers } from "../src/brief-answer.ts";
import { entryLine, historyText, parseEntry } from "../src/failure/history-file.ts";
import { BoundedLog, ContainerLogs } from "../src/failure/logs.ts";
import { recheck } from "../src/failure/recheck.ts";
import type { FaultReport } from "../src/faults/types.ts";
import { historyOf, RoundLog } from "../src/history.ts";
import type { DrillPlugin } from "../src/plugin.ts";
import { HistoryRecorder } from "../src/recorder.ts";
import { serviceDrill } from "../src/service/service.ts";
import { timeline } from "../src/timeline.ts";

const plugin = serviceDrill({ client: "redis", port: 6379, container: "redis" }) as DrillPlugin;
const upTo = (count: number): number[] => Array.from({ length: count }, (_, n) => n + 1);
const operation = (calledAt: number, rest: Partial<WorkloadOperation> = {}): WorkloadOperation => ({
  ...{ client: "c0", key: "k", input: { op: "get" }, output: null, calledAt, returnedAt: calledAt + 1 },
  ...rest,
});

describe("a saved history", () => {
  let now = 0;
  const recorder = new HistoryRecorder<unknown, unknown>(() => now++);
  const call = (input: unknown) => ({ client: "c0", key: "k", input, calledAt: recorder.now() });
  recorder.record(call({ op: "set", value: "a b" }), true, { kind: "done", output: "OK", member: "db-0" });
  recorder.record(call({ op: "set", value: "c" }), true, { kind: "unknown", reason: "READONLY no" });
  recorder.record(call({ op: "get" }), false, { kind: "refused", reason: "LOADING" });
  recorder.history.push(operation(20, { client: "reader" }));
  const increments = [30, 40].map((atMs) => operation(atMs, { input: { op: "add", counter: 0 }, output: 1 }));
  const saved = (checkedAtMs?: number) => {
    const log = new RoundLog();
    log.add({ workload: "counters", key: "k", operations: increments, checkedAtMs, hasAnomaly: true });
    const { entries, rounds } = historyOf(plugin, recorder, log);
    return { entries: entries.map(entryLine).map(parseEntry), rounds };
  };
  const kinds = (...args: Parameters<typeof recheck>) => recheck(...args).anomalies.map(({ kind }) => kind);

  it("has the commands, the errors' texts and the steps of faults", () => {
    expect([...historyText(saved().entries, [{ atMs: 2, text: "db-0 is cut off" }])].slice(1, 5)).toEqual([
      '#1 0.001..0.002 c0 at db-0: SET k "a b"  => "OK"',
      "== 0.002 db-0 is cut off",
      "#2 0.003..0.005 c0 at -: SET k c  => outcome unknown: READONLY no",
      "#3 0.006..0.008 c0 at -: GET k  => refused, so without effect: LOADING",
    ]);
  });

  it("shows its anomalies again, and none once the guilty read is taken out", () => {
    const { entries, rounds } = saved(50);
    expect(kinds(plugin, { entries, rounds })).toEqual(["lost-write", "lost-update"]);
    expect(kinds(plugin, { entries: entries.filter(({ client }) => client !== "reader"), rounds: [] })).toEqual([]);
    expect(kinds(plugin, { entries, rounds }, { accept: ["lost-write"] })).toEqual(["lost-update"]);
  });

  it("is checked only as far as the drill could check it", () => {
    for (const checkedAtMs of [undefined, 40.5]) expect(kinds(plugin, saved(checkedAtMs))).toEqual(["lost-write"]);
  });

  it("keeps what JSON would lose", () => {
    const output = [1n, Infinity, undefined, new Map([["a", new Set([1])]]), Buffer.from("x"), new Date(5)];
    const entry = { client: "c", key: "k", input: 1, calledAt: 1, endedAt: 2, outcome: "done", output } as const;
    expect(parseEntry(entryLine(entry))).toEqual(entry);
    expect(() => parseEntry('{"client":"c","key":"k","calledAt":1,"outcome":"done"}')).toThrow("endedAt");
  });

  it("drops the oldest rounds at its limit, but not one with an anomaly", () => {
    const log = new RoundLog(4);
    for (const key of "abcd") log.add({ workload: "w", key, operations: increments, hasAnomaly: key === "a" });
    expect([log.rounds.map(({ key }) => key), log.leftOut]).toEqual([["a", "d"], 4]);
  });
});

describe("the evidence", () => {
  it("keeps the place where two long answers differ", () => {
    const lists = [upTo(50), upTo(50).toSpliced(19, 2, 21, 20)];
    const history = [
      ...upTo(50).map((value) =>
        operation(0, { input: { op: "multi", reads: [], appends: [["y", value]] }, output: [] }),
      ),
      ...lists.map((list) => operation(5, { input: { op: "multi", reads: ["y"], appends: [] }, output: [list] })),
    ];
    const [finding] = checkTransactions(history as Parameters<typeof checkTransactions>[0]);
    const brief = briefAnswers({ ...finding!, sentence: "" });
    expect(lists.map((list) => brief([list]))).toEqual(["[[...,19,20,21,...,49,50]]", "[[...,19,21,20,...,49,50]]"]);
  });

  it("keeps the place where what its sentence names is missing", () => {
    const events = upTo(30).flatMap((revision) => (revision === 9 ? [] : [[revision, "x"]]));
    const brief = briefAnswers({ kind: "missed-event", sentence: "db-2 left out revision 9.", operations: [] });
    expect(brief({ events })).toBe("events:[...,[8,x],[10,x],[11,x],...,[29,x],[30,x]]");
  });

  it("draws the fault under which a value went wrong, and names those that it leaves out", () => {
    const faults = upTo(7).map((n) => ({ fault: "kill", target: `db-${n}`, atMs: 100 * n }) as FaultReport);
    const operations = [operation(50), operation(650), operation(900, { client: "reader" })];
    const [picture, rest] = timeline({ kind: "lost-write", sentence: "", count: 1, operations }, faults).split(
      "</svg>",
    );
    expect(picture).toContain("kill of db-6");
    expect(rest).toContain("Not drawn: kill of db-4, kill of db-5, kill of db-7.");
  });
});

describe("the logs", () => {
  it("keep their beginning and their end", () => {
    const log = new BoundedLog();
    for (const n of upTo(1000)) log.add(String(n).padEnd(1023));
    const lines = log.lines().map((line) => line.trim());
    expect([lines[0], lines[64], lines.at(-1), lines.length]).toEqual(["1", "(488 lines are left out)", "1000", 513]);
  });

  it("have each run of a container, also of a deleted pod, and say what could not be read", async () => {
    const terminated = { exitCode: 137, reason: "Error", finishedAt: "noon" };
    const pod = (uid: string, restartCount: number) => ({
      metadata: { name: "db-0", uid },
      status: {
        containerStatuses: [
          { name: "db", restartCount, state: { running: {} }, lastState: restartCount ? { terminated } : {} },
        ],
      },
    });
    let reachEnd = (): void => {};
    const ended = new Promise<void>((resolve) => (reachEnd = resolve));
    async function* watch() {
      yield { type: "replaced", objects: [pod("a", 0)] };
      yield { type: "modified", object: pod("a", 1) };
      yield { type: "deleted", object: pod("a", 1) };
      yield { type: "added", object: pod("b", 0) };
      reachEnd();
    }
    const texts = ["first\n", undefined, "third\n", "third\nlast\n"];
    const logs = async (_: string, __: LogOptions) => [Buffer.from(texts.shift() ?? assertRefused())];
    const assertRefused = (): never => {
      throw new TypeError("forbidden");
    };
    const followed = new ContainerLogs({ watch, logs } as unknown as KubeClient, () => true);
    await Promise.all([followed.follow("db"), ended]);
    expect((await followed.collect()).map(({ lines, ending }) => [lines, ending])).toEqual([
      [["first"], "exit code 137 (Error) at noon; the pod was deleted"],
      [["(lines may be missing: forbidden)"], "the pod was deleted"],
      [["third", "last"], undefined],
    ]);
  });
});
