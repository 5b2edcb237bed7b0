/** Migrations from sources that tell little, or that have keys to leave out. */
import { eventually, freePort, until } from "@coracle/testing";
import { afterEach, describe, expect, it, vi } from "vitest";
import { statusLines } from "../src/cli/migrate/reports.ts";
import { beginMigration } from "../src/migration/begin.ts";
import { check } from "../src/migration/check/check.ts";
import { compare } from "../src/migration/compare/compare.ts";
import { differencesIn } from "../src/migration/compare/final.ts";
import { scanKeys } from "../src/migration/compare/keyspace.ts";
import { nodesOf, readDigests, readTraits } from "../src/migration/compare/sides.ts";
import { cutover, estimateCutover } from "../src/migration/cutover/cutover.ts";
import { Exclusions } from "../src/migration/exclusions.ts";
import { ImportClient } from "../src/migration/import-client.ts";
import { openSourceSide, openStoreSide } from "../src/migration/sides.ts";
import { readSource } from "../src/migration/source.ts";
import { readMigrationStatus } from "../src/migration/status.ts";
import { isWriteHere } from "../src/migration/write-commands.ts";
import { openRedis } from "../src/redis/connection.ts";
import { type KeyDigest, textOfDigest } from "../src/redis/digests.ts";
import { readWrites } from "../src/redis/queries.ts";
import { itemsOf } from "../src/reply.ts";
import { send, wordsOf } from "./support/conversation.ts";
import { SETUP_COMMANDS } from "./support/every-type.ts";
import { sharedSolo } from "./support/fixtures.ts";
import { commandsOf } from "./support/importing.ts";
import { beforeCalls, MANAGED, PATIENT, type Source, scan, startSource, VALKEY } from "./support/migration-source.ts";

const solo = sharedSolo();
const sidesOf = ({ source }: Source) => ({ source, target: solo.target, ...PATIENT, areWritersStopped: true });
const ours = (...lines: string[]) => send(solo.server.port, ...lines.map(wordsOf));
const NO_INFO = `${MANAGED} --rename-command info hidden-info`;

afterEach(() => void vi.restoreAllMocks());

describe.skipIf(!VALKEY)("a migration", () => {
  it("gets one digest from reads, from DUMP and from the store, and each finds every difference", async () => {
    await using redis = await startSource(`${MANAGED} --notify-keyspace-events EA`);
    await send(redis.port, ...SETUP_COMMANDS);
    await redis.run(
      "setrange wide 1048575 x",
      "pfadd sketch a",
      "hexpire hash 9000 fields 1 f",
      "xgroup create void g $ mkstream",
    );
    await using following = await scan(redis.source, solo.target);
    await using source = await openSourceSide(redis.source);
    await using store = await openStoreSide(solo.target);
    const byReads = { ...nodesOf(source, store, 0), ...(await readTraits(source, new Exclusions())) };
    const byDump = { ...byReads, dumped: source.primaries };
    const keys: Buffer[] = (await scanKeys(byReads.source).next()).value;
    const digests = (await readDigests(byReads, "source", keys, { isLarge: false })) as KeyDigest[];
    expect([byReads.dumped, await readDigests(byDump, "source", keys, { isLarge: false })]).toEqual([
      undefined,
      digests,
    ]);
    for (const [i, key] of keys.entries()) {
      const [texts = null] = await store.first.read([["IMPORT", "DIGEST", "1", "0", key]]);
      const text = (itemsOf(texts)[0] as Buffer | null)?.toString("latin1");
      if (text || !/large|wide/.test(String(key))) expect(text).toBe(textOfDigest(digests[i] as KeyDigest));
    }

    // The same registers in another encoding.
    await redis.run("pfadd same a b");
    await until(async () => (await store.first.read([["EXISTS", "same"]]))[0]);
    await redis.run("pfdebug todense same");
    keys.push(Buffer.from("same"));
    const planted = [
      ...["del text", "set set 1", "persist later", "setrange wide 1000000 y", "pfadd sketch c", "srem numbers 1"],
      ...["lset large-list 2999 x", "sadd large-set x", "hset large-hash f7 x", "hpersist hash fields 1 f"],
      ...["zincrby large-scores 0.001 m999", "xack stream group 1-1", "xsetid void 5-5"],
    ];
    await following.plant(commandsOf(...planted));
    const differing = async (sides: typeof byReads) =>
      (await differencesIn(sides, keys, 0)).map(({ key }) => String(key)).sort();
    const expected = planted.map((line) => line.split(" ")[1]).sort();
    expect([await differing(byReads), await differing(byDump)]).toEqual([expected, expected]);
    // As in release 0.3.0, which lacks the subcommand.
    const { read } = ImportClient.prototype;
    vi.spyOn(ImportClient.prototype, "read").mockImplementation(function (this: ImportClient, commands, database) {
      return read.call(this, commands[0]?.[1] === "DIGEST" ? [["IMPORT", "UNKNOWN"]] : commands, database);
    });
    expect(await differing(byReads)).toEqual(expected);
  });

  it("takes none of Valkey's writes for a read, and none of its reads for a write", async () => {
    await using redis = await startSource();
    await using client = await openRedis(redis.source);
    const all = itemsOf(await client.call("COMMAND", "LIST")).map(String);
    const names = all.filter((name) => !name.endsWith("|help") && !all.includes(`${name}|help`));
    const writes = await readWrites(client, names);
    expect(names.filter((name) => isWriteHere(name) === !writes?.has(name))).toEqual([]);
  });

  it.each([
    ["replication", "--notify-keyspace-events KA"],
    ["scan", `${MANAGED} --notify-keyspace-events EA`],
    ["scan without notifications", MANAGED],
  ])("by %s leaves out keys that are still written, and notices the same command on another", async (_, flags) => {
    await using redis = await startSource(flags);
    const exclude = ["health:*"];
    await redis.run(`set health:${"k".repeat(2000)} 1`, "sadd health:set a");
    expect((await check({ ...sidesOf(redis), exclude })).findings.filter(({ level }) => level === "error")).toEqual([]);
    await beginMigration({ target: solo.target, source: "a test", replace: true, exclude });
    await using _following = await scan(redis.source, solo.target);
    await expect(beginMigration({ target: solo.target, source: "a test", exclude: ["*"] })).rejects.toThrow("abort");
    await redis.run(
      "sunionstore kept health:set",
      "mset health:a 1 a 1 b 1 c 1",
      "rename b health:b",
      "del c health:a",
    );
    const stops = ["health:time", "late"].map((key) => redis.repeat((n) => [`set ${key} ${n}`]));
    await expect(cutover(sidesOf(redis))).rejects.toThrow(/the key "late".*did not take place/s);
    await stops[1]?.();
    expect((await compare({ ...sidesOf(redis), mends: flags === MANAGED })).differences).toEqual([]);
    expect((await cutover(sidesOf(redis))).warnings.join()).toContain("left out: health:*");
    await stops[0]?.();
    expect(await ours("dbsize", "exists a late", "sismember kept a")).toEqual([":3", ":2", ":1"]);
  });

  it("says which notifications are missing, and how much of a sample differs", async () => {
    await using redis = await startSource(`${MANAGED} --notify-keyspace-events Ex`);
    await redis.run("mset a 1 b 1 c 1 d 1");
    await using following = await scan(redis.source, solo.target);
    await following.plant(commandsOf("incr a"));
    const onEstimate = vi.fn();
    await estimateCutover({ ...sidesOf(redis), onEstimate });
    expect(onEstimate.mock.calls).toMatchObject([[{ keys: 4, differingShare: 0.25 }]]);
    await redis.run("set soon 1 px 1", "set a 5");
    const readStatus = async () => statusLines(await readMigrationStatus(solo.target)).join("\n");
    expect(await eventually(readStatus, (text) => text.includes("arrive for SET"))).toMatch(/lag +unknown/);
  });

  it("finds all databases without INFO, and a write between its two comparisons", async () => {
    await using redis = await startSource(NO_INFO);
    await redis.run("set a 1", "select 9", "set far 1");
    await using _ = await scan(redis.source, solo.target);
    await using other = await startSource(NO_INFO);
    await expect(estimateCutover(sidesOf(other))).rejects.toThrow("follows another server");
    let compared = 0;
    beforeCalls(() => compared === 2 && redis.run("set a 2"));
    await expect(cutover({ ...sidesOf(redis), onCompared: (keys) => (compared = keys) })).rejects.toThrow(
      'since it was compared, the key "a"',
    );
    vi.restoreAllMocks();
    await cutover(sidesOf(redis));
    expect(await ours("get a", "select 9", "get far")).toEqual(["$1 2", "+OK", "$1 1"]);
  });

  it("does not take a cluster's node without INFO for a single server", async () => {
    await using node = await startSource(`${NO_INFO} --cluster-enabled yes --cluster-port ${await freePort()}`);
    await node.run("cluster addslotsrange 0 8000");
    expect(await readSource(node.source).then(({ isCluster }) => isCluster, String)).not.toBe(false);
  });

  it.each([
    ["-function", "FUNCTION LIST"],
    ["-select", "select"],
    ["resetkeys ~kvstore:*", "NOPERM"],
  ])("is refused by the check and the dry run if its user has %s", async (rule, text) => {
    await using redis = await startSource(MANAGED);
    await send(redis.port, ...SETUP_COMMANDS.slice(-1));
    await redis.run(`acl setuser mover on >pw ~* &* +@all ${rule}`, "select 1", "set a 1");
    await using _ = await scan(redis.source, solo.target);
    const sides = { ...sidesOf(redis), source: { ...redis.source, login: [["AUTH", "mover", "pw"]] } };
    const { findings } = await check({ ...sides, isQuick: true });
    expect(findings.find(({ level }) => level === "error")?.message).toContain(text);
    for (const run of [estimateCutover, cutover]) await expect(run(sides)).rejects.toThrow(text);
  });
});
