/** What runs beside the follower of a migration: check, compare, cutover, abort, the agent and the command line. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { eventually, freePort, until } from "@coracle/testing";
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from "vitest";
import { findSource } from "../src/cli/migrate/source.ts";
import { runProgram } from "../src/cli/program.ts";
import { Client, callOnce } from "../src/client/client.ts";
import { KvStoreError } from "../src/errors.ts";
import { requestFollower, runAgent } from "../src/migration/agent.ts";
import { beginMigration } from "../src/migration/begin.ts";
import { check } from "../src/migration/check/check.ts";
import { compare } from "../src/migration/compare/compare.ts";
import { abortMigration } from "../src/migration/cutover/abort.ts";
import { cutover, estimateCutover } from "../src/migration/cutover/cutover.ts";
import { cutoverWithoutSource } from "../src/migration/cutover/without-source.ts";
import { fence, noteFence } from "../src/migration/fence.ts";
import { ImportClient } from "../src/migration/import-client.ts";
import { admitSource } from "../src/migration/same-source.ts";
import { openStoreSide } from "../src/migration/sides.ts";
import { askSource } from "../src/migration/source.ts";
import { readMigrationStatus, statusOf } from "../src/migration/status.ts";
import { Proposer } from "../src/server/proposer.ts";
import { LmdbStore } from "../src/store/lmdb-store.ts";
import { send, wordsOf } from "./support/conversation.ts";
import { SETUP_COMMANDS } from "./support/every-type.ts";
import { sharedSolo, tempDir } from "./support/fixtures.ts";
import { Following } from "./support/following.ts";
import {
  beforeCalls,
  countUp,
  follow,
  PATIENT,
  reachFollowing,
  type Source,
  startSource,
  VALKEY,
} from "./support/migration-source.ts";
import { ShardedStore } from "./support/shards.ts";

afterEach(() => void vi.restoreAllMocks());

it("reads the source from a Secret's files, unless a flag or variable names it", () => {
  const dir = tempDir();
  for (const [name, text] of Object.entries({
    url: "\uFEFFrediss://mover@old\n",
    password: "\uFEFFp@ss \r\n",
    "ca.crt": "CA",
  }))
    writeFileSync(join(dir, name), text);
  const env = { KVSTORE_SOURCE_DIR: dir };
  expect(findSource({}, env)).toEqual({
    host: "old",
    port: 6379,
    tls: { ca: "CA" },
    login: [["AUTH", "mover", "p@ss "]],
  });
  expect(findSource({ from: "redis://new" }, { ...env, KVSTORE_SOURCE_PASSWORD: "x" })?.login).toEqual([["AUTH", "x"]]);
  expect(() => findSource({ from: "redis://old/3" }, {})).toThrow("moves all databases");
});

describe.skipIf(!VALKEY)("a store without shards", () => {
  const solo = sharedSolo();
  const sidesOf = ({ source }: Source) => ({ source, target: solo.target, ...PATIENT });

  it("is migrated to from the command line, and not replaced by a follower that starts again", async () => {
    await using redis = await startSource();
    await Promise.all([redis.run("set a 1"), callOnce(solo.target, "SET", "old", "1")]);
    const lines: string[] = [];
    for (const stream of [process.stdout, process.stderr])
      vi.spyOn(stream, "write").mockImplementation((text) => lines.push(String(text)) > 0);
    const migrate = (...args: string[]) =>
      runProgram(["migrate", ...args, "--from", redis.url, "--port", `${solo.target.port}`]);
    const flags = ["--dir", tempDir(), "--replace", tempDir()];
    await expect(migrate("follow")).rejects.toThrow("not empty (keys: 1)");
    const following = migrate("follow", ...flags);
    await reachFollowing(solo.target);
    await using other = await startSource();
    for (const args of [["follow", "--dir", tempDir()], ["start"]])
      await expect(
        runProgram(["migrate", ...args, "--from", other.url, "--port", `${solo.target.port}`]),
      ).rejects.toThrow(/is another server.*Nothing was changed/);
    const measured = () => lines.find((line) => line.includes('"lagMs"'));
    await until(() => migrate("status", "--json").then(measured));
    expect(JSON.parse(measured() ?? "")).toMatchObject({ keys: 1, lagMs: expect.any(Number), isFenced: false });
    // As after a large copy, whose last keys are not flushed yet.
    vi.spyOn(LmdbStore.prototype, "count").mockReturnValue({ size: 0, expiring: 0 });
    expect([await migrate("compare"), await migrate("cutover", "--max-pause", "30000"), await following]).toEqual([
      0, 0, 0,
    ]);
    expect(lines.join("")).toMatch(
      /keys are saved in .*0 differences.*The store serves 1 key\. Writes paused for \d+ ms/s,
    );
    await expect(migrate("follow", ...flags)).rejects.toThrow("The cutover is done");
    expect(await send(solo.server.port, ["get", "a"], ["exists", "old"])).toEqual(["$1 1", ":0"]);
  });

  it("admits a second follower only for the same source, or its successor", async () => {
    await using redis = await startSource();
    await using replica = await startSource(`--replicaof 127.0.0.1 ${redis.port}`);
    await using following = await follow(redis, solo.target);
    await replica.says("info replication", "master_link_status:up");
    await admitSource(sidesOf(replica));
    await replica.run("replicaof no one");
    await reachFollowing(solo.target);
    await expect(admitSource(sidesOf(replica))).rejects.toThrow(/is another server.*stop its follower first/);
    await following.stop();
    await admitSource(sidesOf(redis));
    await admitSource(sidesOf(replica));
    beforeCalls((line) => line === "INFO" && Promise.reject(new KvStoreError("connection", "It is down.")));
    await admitSource(sidesOf(redis));
    await using other = await startSource();
    await expect(admitSource(sidesOf(other))).rejects.toThrow("It is down. This store is migrating from");
  });

  it("sees a follower whose batch is slow to arrive, or to be applied", async () => {
    await using redis = await startSource();
    await using following = await follow(redis, solo.target);
    await reachFollowing(solo.target);
    const { callEach } = Client.prototype;
    let arrive: (() => void) | undefined;
    vi.spyOn(Client.prototype, "callEach").mockImplementation(async function (this: Client, requests) {
      if (requests[0]?.[1] === "APPLY" && !arrive)
        await new Promise<void>((resolve) => {
          arrive = resolve;
        });
      return callEach.call(this, requests);
    });
    await redis.run("set a 1");
    await until(async () => arrive && (await following.heartbeat())?.lagBytes);

    const { propose } = Proposer.prototype;
    const queued: (() => void)[] = [];
    vi.spyOn(Proposer.prototype, "propose").mockImplementation(function (this: Proposer, ...args) {
      queued.push(() => propose.apply(this, args));
    });
    arrive?.();
    const shard = following.shards[0] as ImportClient;
    const status = await eventually(
      () => shard.status(),
      ({ nowMs, lastBatchAtMs }) => lastBatchAtMs === nowMs,
    );
    vi.restoreAllMocks();
    for (const run of queued) run();
    const nowMs = status.nowMs + 60_000;
    expect(statusOf([{ ...status, nowMs, lastBatchAtMs: nowMs }]).phase).toBe("following");
  });

  it("names what won't work beforehand", async () => {
    await using redis = await startSource("--databases 20 --repl-backlog-size 64mb");
    await callOnce(solo.target, "FLUSHALL");
    await redis.run("set a 1", "client setname app", "xgroup create s g $ mkstream");
    expect(await check(sidesOf(redis))).toMatchObject({ keys: 2, areKeysChecked: true, findings: [] });
    await redis.run(`set ${"k".repeat(2000)} 1`, "pfadd h a", "pfdebug encoding h", "select 17", "set a 1");
    await redis.run("config set notify-keyspace-events Ex", "acl setuser app on >pw ~* +@all -psync -config");
    const levels = (await check(sidesOf(redis))).findings.map(({ level, topic }) => `${level} ${topic}`);
    expect(levels).toEqual(["error commands", "error databases", "warning users", "warning settings", "error data"]);
    const limited = await check({ target: solo.target, source: { ...redis.source, login: [["AUTH", "app", "pw"]] } });
    expect(JSON.stringify(limited)).toMatch(
      /"areKeysChecked":true.*forbids replication \(NOPERM.*--writers-stopped.*a name of 2000 bytes/,
    );
  });

  it("is compared under writes, and each planted difference is found and mended", async () => {
    await using redis = await startSource();
    await send(redis.port, ...SETUP_COMMANDS);
    await redis.run(
      "setrange wide 1500000 x",
      "pfadd sketch a",
      "hexpire hash 9000 fields 1 f",
      "select 2",
      "set far 1",
    );
    await using following = await follow(redis, solo.target);
    await redis.run("pfadd sketch b", "pfcount sketch", "incr hot");
    await reachFollowing(solo.target);
    // The counter changes whenever the store is about to be read, unless writers are paused.
    let isPaused = false;
    beforeCalls(async (line) => {
      if (/^CLIENT (UN)?PAUSE/.test(line)) isPaused = !line.includes("UN");
      if (line === "INFO replication" && !isPaused) await redis.run("incr hot");
    });
    expect(await compare(sidesOf(redis))).toMatchObject({
      keys: { source: 19, store: 19 },
      differences: [],
      uncomparedKeys: 0,
    });
    expect((await compare({ ...sidesOf(redis), maxPauseMs: 0 })).uncompared).toEqual([
      'the key "hot" keeps changing or expiring',
    ]);

    const planted = [
      ...["del text", "set extra 1", "set set 1", "persist later", "setrange wide 1400000 y", "pfadd sketch c"],
      ...["lset large-list 2999 x", "sadd large-set x", "hset large-hash f7 x", "hpersist hash fields 1 f"],
      ...["zincrby large-scores 0.001 m999", "xack stream group 1-1", "decr hot"],
    ].map(wordsOf);
    const commands = [...planted, ["function", "flush"]].map((words) => ({ database: 0, words }));
    commands.push({ database: 5, words: ["set", "stray", "1"] });
    const shard = following.shards[0] as ImportClient;
    await following.plant(commands);
    const { copied, differences, uncomparedKeys, pausesMs } = await compare({ ...sidesOf(redis), mends: true });
    const names = [...copied, ...differences].map((line) => /(?:key "|library )([\w-]+)/.exec(line)?.[1]);
    expect(names.sort()).toEqual([...planted.map(([, key]) => key), "lib", "stray"].sort());
    expect([differences, uncomparedKeys, pausesMs.length]).toEqual([[expect.stringContaining("library")], 0, 2]);

    const status = await shard.status();
    expect(statusOf([{ ...status, nowMs: status.nowMs + 6000 }]).phase).toBe("stopped");
  });

  it.each(["+@all", "-client|pause"])(
    "takes over each acknowledged write, and fences the replica too (%s)",
    async (rule) => {
      await using redis = await startSource("--min-replicas-max-lag 0");
      await using replica = await startSource(`--replicaof 127.0.0.1 ${redis.port}`);
      await redis.run(`acl setuser default ${rule}`);
      await replica.says("info replication", "master_link_status:up");
      await using _ = await follow(redis, solo.target);
      const counting = countUp(redis, "counter");
      await redis.says("exists counter", ":1");
      const { warnings, unfenceCommand = "" } = await cutover(sidesOf(redis));
      expect([String(await callOnce(solo.target, "GET", "counter")), warnings]).toEqual([await counting, []]);
      for (const node of [redis, replica])
        expect(await node.run("replicaof no one", "set a 2")).toContain("NOREPLICAS");
      expect(await redis.run(unfenceCommand, "set a 2", "config get min-replicas-max-lag")).toMatch(
        /^\+OK\n\+OK\n.* 0]$/,
      );
    },
  );

  it("lifts the fence if the last write does not arrive", async () => {
    await using redis = await startSource();
    await using following = await follow(redis, solo.target);
    let isFenced = false;
    beforeCalls(async (line) => {
      if (!line.endsWith("min-replicas-to-write 1000000")) return;
      await following.stop();
      await redis.run("client unpause", "set late 1");
      isFenced = true;
    });
    while (!isFenced)
      await expect(cutover({ ...sidesOf(redis), maxPauseMs: 300 })).rejects.toThrow(
        /within 300 ms.*the source takes writes/s,
      );
    expect(await redis.run("set a 1")).toBe("+OK");
    await expect(callOnce(solo.target, "GET", "a")).rejects.toThrow("LOADING");
  });

  it("shows and lifts the fence of a killed cutover, but not that of a running one or another store", async () => {
    await using redis = await startSource();
    await using following = await follow(redis, solo.target);
    await following.stop();
    await redis.run("set late 1");
    await askSource(redis.source, "a fence", async (client) => {
      await client.call("CLIENT", "SETNAME", "kvstore-cutover");
      await fence(client);
      await expect(cutover(sidesOf(redis))).rejects.toThrow("Another cutover is running");
    });
    expect(await readMigrationStatus(solo.target, redis.source)).toMatchObject({ phase: "stopped", isFenced: true });
    await expect(cutover(sidesOf(redis))).rejects.toThrow("another migration has fenced");
    await using store = await openStoreSide(solo.target);
    await noteFence(store, true);
    await expect(cutover({ ...sidesOf(redis), maxPauseMs: 30 })).rejects.toThrow("No follower is running");
    expect(await redis.run("set a 1")).toBe("+OK");
    await askSource(redis.source, "a fence", fence);
    await abortMigration(solo.target, redis.source);
    expect(await redis.run("set a 1")).toContain("NOREPLICAS");
    await noteFence(store, true);
    expect(await abortMigration(solo.target, redis.source)).toEqual([]);
    expect([await redis.run("set a 1"), await callOnce(solo.target, "DBSIZE")]).toEqual(["+OK", 0]);
  });

  it("checks that the writers have stopped, where CONFIG is forbidden", async () => {
    await using redis = await startSource("--rename-command config hidden");
    await using _ = await follow(redis, solo.target);
    await expect(cutover(sidesOf(redis))).rejects.toThrow("add --writers-stopped");
    const options = { ...sidesOf(redis), areWritersStopped: true };
    beforeCalls((line) => line === "INFO commandstats" && redis.run("set a 1"));
    await expect(cutover(options)).rejects.toThrow("still runs write commands");
    vi.restoreAllMocks();
    expect(await cutover(options)).toMatchObject({ keys: 1, warnings: [expect.stringContaining("not fenced")] });
    expect(await cutover(options)).toMatchObject({ keys: 1 });
    await using other = await startSource();
    await expect(cutover({ ...options, source: other.source })).rejects.toThrow("is another server");
  });

  it("says what a cutover waits for", async () => {
    await using redis = await startSource("--repl-diskless-sync-delay 600");
    await using _ = await Following.begin(redis.source, solo.target);
    await until(async () => (await readMigrationStatus(solo.target)).phase === "receiving");
    const stopping = new AbortController();
    const onWait = (phase: string) => stopping.abort(new Error(`waits while ${phase}`));
    const options = { ...sidesOf(redis), maxPauseMs: 30, signal: stopping.signal, onWait };
    await expect(cutover(options)).rejects.toThrow(/waits while receiving.*the source takes writes/s);
  });

  it("serves a complete copy without its source, once that is no longer followed", async () => {
    await using redis = await startSource();
    await redis.run("set a 1");
    await beginMigration({ target: solo.target, source: "a test", replace: true });
    await expect(cutoverWithoutSource(solo.target)).rejects.toThrow("no complete copy");
    await using following = await follow(redis, solo.target);
    await reachFollowing(solo.target);
    await expect(cutoverWithoutSource(solo.target)).rejects.toThrow("still being followed");
    await following.stop();
    const shard = following.shards[0] as ImportClient;
    const [id = "", stopped] = [(await shard.status()).record?.id, await following.heartbeat()];
    const draining = { ...stopped, lagBytes: 7, problem: { message: "gone", isFatal: false }, isStopped: false };
    await shard.note(id, "heartbeat", JSON.stringify(draining));
    await expect(cutoverWithoutSource(solo.target)).rejects.toThrow("7 bytes");
    await shard.note(id, "heartbeat", JSON.stringify(stopped));
    await cutoverWithoutSource(solo.target);
    expect(await callOnce(solo.target, "INCR", "a")).toBe(2);
  });

  it("has an agent that follows once for each request, also if that fails", async () => {
    await beginMigration({ target: solo.target, source: "a test", replace: true });
    const status = vi.spyOn(ImportClient.prototype, "status");
    const [stopping, target] = [new AbortController(), vi.fn(() => solo.target)];
    const fail = vi.fn(() => Promise.reject(new KvStoreError("refused", "no")));
    const agent = runAgent({ target, follow: fail, onProblem: () => {}, signal: stopping.signal });
    for (const skipsUnsupported of [false, true]) {
      await requestFollower({ ...solo.target, timeoutMs: 0 }, { skipsUnsupported });
      const polls = status.mock.calls.length;
      await until(() => status.mock.calls.length > polls + 1);
    }
    stopping.abort();
    await agent;
    await abortMigration(solo.target);
    // It connects again only after a failure.
    expect(target.mock.calls.length).toBeLessThanOrEqual(3);
    expect(fail.mock.calls).toMatchObject([[{ skipsUnsupported: false }], [{ skipsUnsupported: true }]]);
  });
});

describe.skipIf(!VALKEY)("two shards", () => {
  let store: ShardedStore;
  beforeAll(async () => {
    store = await ShardedStore.create({ wanted: 2 });
    await store.balanced();
  });
  afterAll(() => store[Symbol.asyncDispose]());

  it("say how to go on if only the first shard was emptied", async () => {
    const target = { host: "127.0.0.1", port: (await store.primary(0)).replica.server.port, timeoutMs: 60_000 };
    for (const key of ["a", "b"]) await callOnce(target, "SET", key, "1");
    await using side = await openStoreSide(target);
    await side.first.begin("half", { source: "a test", replace: true });
    const refusal = await beginMigration({ target, source: "a test" }).catch(String);
    await abortMigration(target);
    expect(refusal).toContain("kvstore migrate abort");
  });

  it("take over from a cluster, whose fence stays if only the first shard has finished", async () => {
    const target = { host: "127.0.0.1", port: (await store.primary(0)).replica.server.port, timeoutMs: 60_000 };
    const busPort = await freePort();
    await using low = await startSource(`--cluster-enabled yes --cluster-port ${busPort}`);
    await using high = await startSource(`--cluster-enabled yes --cluster-port ${await freePort()}`);
    await low.run("cluster addslotsrange 0 4999");
    await high.run("cluster addslotsrange 5000 16383", `cluster meet 127.0.0.1 ${low.port} ${busPort}`);
    for (const node of [low, high]) await node.says("cluster info", "cluster_state:ok");
    await Promise.all([low.run("set b 0"), high.run("set a 0", "set c 0")]);
    const options = { source: low.source, target, ...PATIENT };
    await using _ = await follow(low, target);
    await reachFollowing(target);
    const counting = Promise.all([countUp(high, "a"), countUp(low, "b")]);
    expect(await compare(options)).toMatchObject({ keys: { source: 3, store: 3 }, differences: [], uncomparedKeys: 0 });
    expect(await estimateCutover(options)).toBeGreaterThan(0);
    expect(await readMigrationStatus(target, low.source)).toMatchObject({ phase: "following", isFenced: false });

    const { finish } = ImportClient.prototype;
    const lost = new KvStoreError("connection", "The shard is gone.");
    vi.spyOn(ImportClient.prototype, "finish").mockImplementationOnce(finish).mockRejectedValueOnce(lost);
    await expect(cutover(options)).rejects.toMatchObject({ code: "uncertain" });
    await expect(abortMigration(target, low.source)).rejects.toThrow("has not reached all shards");
    expect([await low.run("incr b"), await high.run("incr a")].join()).toMatch(/NOREPLICAS.*NOREPLICAS/);
    expect(await cutover(options)).toMatchObject({ keys: 3, warnings: [] });
    expect([await callOnce(target, "GET", "a"), await callOnce(target, "GET", "b")].map(String)).toEqual(
      await counting,
    );
  });
});
