/** The workloads against a real Redis and a real etcd, and what the report says of them. */
import { execFileSync } from "node:child_process";
import { Random } from "@coracle/sim";
import { program, programIn, testSeed, until } from "@coracle/testing";
import { describe, expect, it } from "vitest";
import { checkCommands } from "../src/anomalies/commands.ts";
import { junitOf, pageOf, serviceDrill, summaryOf, verdictOf } from "../src/index.ts";
import { concludeReport } from "../src/report.ts";
import { EtcdChannel } from "../src/service/etcd.ts";
import { RedisConnection } from "../src/service/redis.ts";
import { planCommands } from "../src/service/workloads/commands.ts";
import { etcdCompactions, planCompactions } from "../src/service/workloads/compactions.ts";
import { ENDLESS_TXN, ETCD_COMMANDS, etcdModel } from "../src/service/workloads/etcd-cases.ts";
import { etcdCommands } from "../src/service/workloads/etcd-commands.ts";
import { requireMended } from "../src/service/workloads/etcd-requests.ts";
import { redisCommands } from "../src/service/workloads/redis-commands.ts";
import { REDIS_COMMANDS, redisModel } from "../src/service/workloads/redis-model.ts";
import { etcdWatches } from "../src/service/workloads/watches.ts";
import { chooseWorkloads, startWorkloads } from "../src/workload-run.ts";
import { SERVERS, serve, serveProgram } from "./servers.ts";

/** Fields expire only from Redis 7.4 on. */
const IN_REDIS_7 = REDIS_COMMANDS.filter((op) => !/^H(EXPIRE|EXISTS|PERSIST|[GS]ETEX|GETDEL|PTTL)|of a field/.test(op));

/** `answered` has each operation whose answer counts as covered, as "WORKLOAD OP". */
function start(client, port: number | undefined, names = ["all"], hasChangedClock = () => false, isEmbedded = true) {
  const plugin = serviceDrill({ client, port: 1, container: "a", leader: { label: "leads" } });
  const answered = new Set<string>();
  const failed = new Set<string>();
  const observed = Object.entries(plugin.workloads).map(([name, workload]) => {
    const connect = (...args) => {
      const { perform, close } = workload.connect(...args);
      const noting = async (key, input, signal) => {
        const outcome = await perform(key, input, signal);
        // The round ends, and what it has answered does not count.
        if (outcome.kind === "unsupported")
          for (const each of answered) if (each.startsWith(name)) answered.delete(each);
        if (outcome.kind !== "done") failed.add(`${name} ${input.op}`);
        else if (workload.isTelling?.({ input, output: outcome.output }) ?? true) answered.add(`${name} ${input.op}`);
        return outcome;
      };
      return { perform: noting, close };
    };
    return [name, { ...workload, connect }];
  });
  const members = port === undefined ? [] : [{ name: "a-0", host: "127.0.0.1", port }];
  const run = startWorkloads({
    workloads: Object.fromEntries(observed),
    chosen: chooseWorkloads(plugin, names),
    access: { members: () => members, isEmbedded, leader: () => "a-0", secret: async () => undefined },
    prefix: "drill:test",
    seed: 1,
    now: () => performance.now(),
    hasChangedClock,
  });
  const reportAfter = async (operations: string[], seen = answered) => {
    await until(() => operations.every((each) => seen.has(each)), operations.join(", "), 150_000).finally(run.stop);
    return reportOf(run.facts());
  };
  return { run, answered, failed, reportAfter };
}

const reportOf = (facts) =>
  concludeReport({
    ...{ system: "a", cluster: "test", startedAt: "2027-01-01T00:00:00Z", durationMs: 1, seed: 1, clients: 1, mix: {} },
    ...{ faults: [], skipped: [], downtime: [], lost: [], unread: [], badHistory: [], slices: [] },
    operations: { reads: 0, writes: 1, refused: 0, unknown: 0 },
    isLinearizable: true,
    ...facts,
  });

const lineOf = (report, title: string) => new RegExp(`^${title} +(.*)`, "m").exec(summaryOf(report))?.[1];
const redisCli = (port: number, ...words: string[]) =>
  String(execFileSync("redis-cli", ["-p", String(port), ...words]));

describe.runIf(program("redis-server") && program("redis-cli")).concurrent("Redis", { timeout: 180_000 }, () => {
  it("passes with every operation covered, and keeps no lock", async ({ onTestFinished }) => {
    const port = await serve(onTestFinished, "redis");
    const ways = ["multi", "watch", "script"].map((op) => `transactions ${op}`);
    const report = await start("redis", port).reportAfter([
      ...ways,
      "lists take",
      "streams ack",
      "locks renew",
      ...IN_REDIS_7.map((op) => `commands ${op}`),
    ]);
    expect(report.broken).toEqual([]);
    expect(lineOf(report, "Covered")).toContain(
      "reads and writes of single keys; transactions (MULTI, WATCH, EVAL, LRANGE); counters (INCR); lists (RPUSH, BLPOP); streams (XADD, XREADGROUP, XACK); locks (SET NX PX, GET, PEXPIRE, DEL); commands (SET, ",
    );
    const unchecked = report.workloads.flatMap(({ operations }) => operations).filter(({ checked }) => checked === 0);
    expect(unchecked.filter(({ name }) => IN_REDIS_7.includes(name))).toEqual([]);
    expect(redisCli(port, "KEYS", "*")).toMatch(/^(drill:test:\{(?!locks).*\n)+$/);
  });

  it("is not sent commands that it refuses, and the report names them", async ({ onTestFinished }) => {
    const hidden = ["EVAL", "XGROUP"].flatMap((command) => ["--rename-command", command, ""]);
    const port = await serve(
      onTestFinished,
      "redis",
      ...hidden,
      "--maxmemory-policy",
      "volatile-lru",
      "--maxmemory",
      "1g",
    );
    const { answered, failed, reportAfter } = start("redis", port, ["transactions", "streams", "locks"]);
    await until(() => ["transactions script", "streams create", "locks acquire"].every((op) => failed.has(op)));
    await until(() => redisCli(port, "KEYS", "*transactions-1*").includes("drill"));
    answered.clear();
    const report = await reportAfter(["transactions multi", "transactions watch"]);
    expect(lineOf(report, "Covered")).toBe("reads and writes of single keys; transactions (MULTI, WATCH, LRANGE)");
    expect(lineOf(report, "Not covered")).toMatch(
      /^EVAL in transactions \(EVAL is refused: .*; counters, lists, commands, connections \(to run/,
    );
    expect(verdictOf(report)).toMatch(
      /held.* Not checked: streams \(XGROUP is refused: .*; locks \(the service may evict/,
    );
    expect(junitOf(report)).toMatch(/name="EVAL in transactions".*<skipped message="EVAL is refused/);
  });

  it("fails if it forgets its data, and every form of the report has the evidence", async ({ onTestFinished }) => {
    const port = await serve(onTestFinished, "redis");
    const { run, reportAfter } = start("redis", port, ["locks"]);
    // Again and again: the loss of a lock whose acknowledgement came too late proves nothing.
    const forget = "for _, key in ipairs(redis.call('KEYS', '*:long')) do redis.call('DEL', key) end";
    await until(() => redisCli(port, "EVAL", forget, "0") && run.hasAnomaly());
    const report = await reportAfter([]);
    expect(report.anomalies.at(-1)).toMatchObject({ kind: "early-expiry", workload: "locks" });
    expect(verdictOf(report)).toMatch(/^BROKEN: The workload locks found: .*early expiry\.$/);
    for (const text of [summaryOf(report), pageOf(report), junitOf(report)])
      expect(text).toMatch(/early expiry in locks.*SET NX PX lock:long,holder:\d+,ttlMs:45000/s);
  });

  it("is not blamed for a lock that ends after a fault has changed its clock", async ({ onTestFinished }) => {
    const port = await serve(onTestFinished, "redis");
    let hasChangedClock = false;
    const { run, reportAfter } = start("redis", port, ["locks"], () => hasChangedClock);
    await until(() => redisCli(port, "EXISTS", "drill:test:{locks-0}:long") === "1\n");
    hasChangedClock = true;
    redisCli(port, "FLUSHALL");
    await until(() => redisCli(port, "EXISTS", "drill:test:{locks-0}:long") === "1\n");
    expect(run.hasAnomaly()).toBe(false);
    expect(verdictOf(await reportAfter([]))).toContain("Not checked: locks (the service relies on its clocks");
  });
});

it.runIf(program("etcd") && program("etcdctl")).concurrent(
  "etcd passes with all but renewals covered, and keeps no lease",
  async ({ onTestFinished }) => {
    const port = await serve(onTestFinished, "etcd");
    const { answered, failed, reportAfter } = start("etcd", port);
    // Old versions of etcd have bugs in these. The first try of each ends its round, which then covers nothing.
    const mayEndRound = [
      "watches progress",
      "compactions Watch from a compacted deletion",
      ...["progress requests", "slow watcher", "slow watcher through a compaction"].map((op) => `connections ${op}`),
    ];
    await until(() => mayEndRound.every((op) => answered.has(op) || failed.has(op)), mayEndRound.join(", "), 150_000);
    const report = await reportAfter([
      "connections waiters for a lock",
      "watches watch",
      "watches delete",
      "locks release",
      "locks wait",
      "compactions Compact",
      "compactions Range before it",
      ...ETCD_COMMANDS.filter((op) => op !== "LeaseTimeToLive").map((op) => `commands ${op}`),
    ]);
    expect(report.broken).toEqual([]);
    expect(lineOf(report, "Covered")).toContain(
      "commands (Put, DeleteRange, Range, Range at a revision, Txn, LeaseGrant, LeaseRevoke, Watch from a revision); compactions (Compact, ",
    );
    expect(lineOf(report, "Covered")).toContain(
      "transactions (Txn); counters (Put); locks (LeaseGrant, Txn, LeaseRevoke, Lock); watches (Watch, ",
    );
    expect(lineOf(report, "Not covered")).toContain(
      "LeaseKeepAlive in locks, keep-alives on a stream in connections (etcd does not replicate renewals)",
    );
    const leases = execFileSync("etcdctl", [`--endpoints=127.0.0.1:${port}`, "lease", "list"]);
    expect(String(leases)).toBe("found 0 leases\n");
  },
  180_000,
);

/** Sends the operations of a workload's first client without pauses. Resolves with the wrong results. */
async function send(plan, { perform }, operations: string[], channel, count: number) {
  let values = 0;
  const [script] = plan({ random: new Random(testSeed), operations, value: () => ++values }).clients;
  const history = [];
  for (let step = script.next(); history.length < count;) {
    const output = await perform(channel, "drill:model", step.value, new AbortController().signal);
    history.push({ input: step.value, output, calledAt: 0, returnedAt: 0 });
    step = script.next({ kind: "done", output });
  }
  return checkCommands(history).map(
    ({ sentence, operations }) => `${sentence} ${JSON.stringify(operations.at(-1).input.request)}`,
  );
}

const sendCommands = (model, ...rest) => send((round) => planCommands(model, round), ...rest);

it.for([
  ["the Redis on the PATH", program("redis-server"), IN_REDIS_7],
  [
    "Redis 7.4",
    programIn("REDIS_7_4", "redis-server 7.4"),
    REDIS_COMMANDS.filter((op) => !/^H([GS]ETEX|GETDEL)/.test(op)),
  ],
  ["Redis 8", programIn("REDIS_8", "redis-server 8"), REDIS_COMMANDS.filter((op) => op !== "HSETEX with KEEPTTL")],
  ["Valkey 9", programIn("VALKEY_9", "valkey-server 9"), REDIS_COMMANDS],
])("the model predicts %s", { timeout: 180_000 }, async ([, name, operations], { onTestFinished, skip }) => {
  if (!name) skip();
  const target = { host: "127.0.0.1", port: await serveProgram(onTestFinished, { ...SERVERS.redis, name }) };
  const [call, waiter, watcher] = [0, 1, 2].map(() => {
    const connection = new RedisConnection({});
    onTestFinished(connection.close);
    return (...words) => connection.command(target, ...words);
  });
  const channel = Object.assign(call, { other: async (purpose: string) => ({ waiter, watcher })[purpose] });
  expect(await sendCommands(redisModel, redisCommands, operations, channel, 1500)).toEqual([]);
});

it.each([
  ["ZRANGESTORE", "redis_version:6.2.6", "redis_version:7.0.15"],
  ["HSETEX with KEEPTTL", "redis_version:8.8.0", "redis_version:7.4.1"],
  ["HSETEX with KEEPTTL", "valkey_version:9.0.0", "valkey_version:9.1.0"],
])("%s is not sent to %s, but to %s", async (op, affected, other) => {
  const sendTo = (version: string) =>
    redisCommands.perform(async (name) => (name === "INFO" ? `# Server\r\n${version}\r\n` : 1), "k", {
      op,
      set: 0,
      request: [op],
    });
  await expect(sendTo(affected)).rejects.toMatchObject({ code: "impossible" });
  expect(await sendTo(other)).toEqual({ reply: 1 });
});

it.each([
  [15220, ["3.3.27", "3.4.30", "3.5.12"], ["3.4.31", "3.5.13", "3.6.0"]],
  [17529, ["3.4.30", "3.5.12"], ["3.4.31", "3.5.13", "3.6.0"]],
  [18089, ["3.4.35", "3.5.17"], ["3.4.36", "3.5.18", "3.6.0-rc.1"]],
  [22376, ["3.4.34", "3.5.16", "3.6.4"], ["3.4.33", "3.5.15"]],
])("etcd's bug %i is in %j, and not in %j", async (issue, affected, others) => {
  const check = (version: string) => requireMended({ call: async () => ({ version }) }, issue);
  for (const version of affected) await expect(check(version)).rejects.toThrow(`etcd#${issue}`);
  for (const version of others) await expect(check(version)).resolves.toBeUndefined();
});

describe.runIf(program("etcd")).concurrent("a real etcd", { timeout: 180_000 }, () => {
  async function connect(onTestFinished) {
    const channel = new EtcdChannel(`http://127.0.0.1:${await serve(onTestFinished, "etcd")}`);
    onTestFinished(() => channel.close());
    return channel;
  }

  it("does what its model predicts", async ({ onTestFinished }) => {
    expect(await sendCommands(etcdModel, etcdCommands, ETCD_COMMANDS, await connect(onTestFinished), 1000)).toEqual([]);
  });

  const compactions = (channel, operations: string[], count: number) =>
    send(
      (round) => planCompactions(round, () => Number.NaN),
      etcdCompactions({ allowCompaction: true }),
      operations,
      channel,
      count,
    );

  it("keeps what the model predicts at each compaction, also after ranges without an end", async ({
    onTestFinished,
    skip,
  }) => {
    const channel = await connect(onTestFinished);
    await requireMended(channel, 22376).catch(() => skip());
    const operations = ["Compact", "Range at the compacted revision", "Range before it", ENDLESS_TXN];
    await channel.call("KV/Put", { key: "drill:probe", value: "1" });
    expect(await compactions(channel, operations, 1000)).toEqual([]);
    expect((await channel.call("KV/Range", { key: "drill:probe" })).count).toBe(1);
  });

  it.for([
    ["theirs", "before the count", "the store has keys of others"],
    ["drill:~z", "before the count", "other keys follow"],
    ["theirs", "just before the request", "other keys follow"],
  ])("gets no deletion without an end if %s is written %s", async ([key, when, reason], { onTestFinished }) => {
    const channel = await connect(onTestFinished);
    const write = () => channel.call("KV/Put", { key, value: "1" });
    if (when === "before the count") await write();
    const call = async (method, request) => {
      if (method === "KV/Txn" && request.compare[0].rangeEnd === "\0") await write();
      return channel.call(method, request);
    };
    const txn = { compare: [], success: [{ deleteRange: { key: "a", rangeEnd: "\0" } }] };
    const input = { op: ENDLESS_TXN, set: 0, request: { txn } };
    await expect(etcdCompactions({ allowCompaction: true }).perform({ call }, "drill:model", input)).rejects.toThrow(
      reason,
    );
    expect((await channel.call("KV/Range", { key })).count).toBe(1);
  });

  it("is not compacted if it has keys of others, or is on a real cluster", async ({ onTestFinished }) => {
    const port = await serve(onTestFinished, "etcd");
    const channel = new EtcdChannel(`http://127.0.0.1:${port}`);
    onTestFinished(() => channel.close());
    const onRealCluster = await start("etcd", port, ["compactions"], undefined, false).reportAfter([]);
    expect(verdictOf(onRealCluster)).toContain("compactions (on a real cluster, they need allowCompaction)");
    for (const value of ["old", "new"]) await channel.call("KV/Put", { key: "theirs", value });
    const { failed, reportAfter } = start("etcd", port, ["compactions"]);
    expect(verdictOf(await reportAfter(["compactions Compact"], failed))).toContain("the store has keys of others");
    expect((await channel.call("KV/Range", { key: "theirs", revision: 2 })).kvs).toMatchObject([{ value: "old" }]);
  });

  it("has an overdue event if its watch looks at other keys", async ({ onTestFinished }) => {
    const channel = await connect(onTestFinished);
    const { signal } = new AbortController();
    const { events } = await etcdWatches.perform(channel, "k", { op: "put", changes: [["x", 1]] }, signal);
    const deaf = {
      call: channel.call.bind(channel),
      stream: (method, _, end) => channel.stream(method, { createRequest: { key: "other" } }, end),
    };
    expect(await etcdWatches.perform(deaf, "k", { op: "watch", from: 1 }, signal)).toEqual({
      events: [],
      overdue: events[0][0],
    });
  });
});

it("an empty pop does not count as covered", async () => {
  const { lists } = serviceDrill({ client: "redis", port: 1, container: "a" }).workloads;
  let hasPopped = false;
  const perform = async (_, { op }) => {
    hasPopped ||= op === "take";
    return op === "push" ? { kind: "refused", reason: "full" } : { kind: "done", output: { items: [] } };
  };
  const workloads = { lists: { ...lists, connect: () => ({ perform, close() {} }) } };
  const run = startWorkloads({ workloads, chosen: ["lists"], access: {}, seed: 1, now: () => performance.now() });
  await until(() => hasPopped).finally(run.stop);
  expect(lineOf(reportOf(run.facts()), "Covered")).toBe("reads and writes of single keys");
});

it("the verdict says that workloads without a member to ask have checked nothing", async () => {
  const { failed, reportAfter } = start("etcd", undefined);
  const report = await reportAfter(
    [
      "transactions txn",
      "counters add",
      "locks inspect",
      "watches put",
      "commands inspect",
      "compactions Put",
      "long-watches put",
      "connections many watches on a stream",
    ],
    failed,
  );
  expect(verdictOf(report)).toContain(
    "Not checked: transactions, counters, locks, watches, commands, compactions, long-watches, connections (the last attempt failed: no member has the port).",
  );
});

describe("a module's workload", () => {
  const moduleWith = (check) => {
    function* client() {
      for (;;) yield { op: "ping" };
    }
    const pings = {
      operations: { ping: "PING" },
      plan: () => ({ clients: [client()] }),
      perform: async () => 7,
      check,
    };
    return { read: async () => null, write: async () => {}, workloads: { pings } };
  };

  it("names anomalies of its own", async () => {
    const client = moduleWith((history) => [{ kind: "wrong-pong", sentence: "It is wrong.", operations: history }]);
    const report = await start(client, 1).reportAfter(["pings ping"]);
    expect(summaryOf(report)).toMatch(
      /^ANOMALY {2}wrong pong in pings: It is wrong\..* PING( \(by a client that [a-z ]+\))? +7 /s,
    );
  });

  it("leaves the drill without a verdict if it throws", async () => {
    const client = moduleWith(() => JSON.parse(""));
    const report = await start(client, 1).reportAfter(["pings ping"]);
    expect(verdictOf(report)).toMatch(/^No verdict. The workload pings failed, which says nothing about the service/);
  });

  it("is the only one that --workload can name", () => {
    expect(() => start(moduleWith(String), 1, ["locks"])).toThrow(
      "There is no workload locks. This system has: pings.",
    );
  });
});
