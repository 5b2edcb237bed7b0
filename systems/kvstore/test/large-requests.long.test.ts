/** What costs too much together is refused as a whole or spread over entries, and long reads let others go on. */
import { describe, expect, it } from "vitest";
import { Client } from "../src/client/client.ts";
import { withFooter } from "../src/rdb/payload.ts";
import { commandBytesFor } from "../src/server/work-limits.ts";
import { send } from "./support/conversation.ts";
import { resp, talk } from "./support/raw.ts";
import { startSolo } from "./support/solo-server.ts";

const MIB = 1024 * 1024;
const workLimits = { maxBytes: 4 * MIB, maxSteps: 100_000 };
const REFUSED =
  "-ERR the command needs more than 4 MiB of memory (MAX_COMMAND_MIB); nothing was changed. Do it in parts";
const many = <T>(length: number, make: (i: number) => T): T[] => Array.from({ length }, (_, i) => make(i));
/** Each makes a value of half a megabyte. */
const setBits = (count: number) => many(count, (i) => ["setbit", `bits:${i}`, "4000000", "1"]);
const open = (port: number) => Client.open({ host: "127.0.0.1", port, timeoutMs: 120_000 });

it.each([
  [64, 32],
  [256, 64],
  [1024, 256],
  [1120, 256],
  [65_536, 1024],
])("with %i MiB of memory, a command may use %i MiB", (memory, limit) => {
  expect(commandBytesFor(memory * MIB)).toBe(limit * MIB);
});

describe("writes", () => {
  it("of a transaction or a script count together toward the memory limit, and none is kept beyond it", async () => {
    await using solo = await startSolo({ workLimits });
    const script = "for i = 1, 20 do redis.pcall('setbit', 'bits:' .. i, 4000000, 1) end";
    const replies = await send(
      solo.server.port,
      ["multi"],
      ...setBits(20),
      ["exec"],
      ["eval", script, "0"],
      ["dbsize"],
    );
    expect([...replies.slice(-3), solo.log.entries]).toEqual([REFUSED, REFUSED, ":0", 0]);
  });

  it("to the same key add up toward the work limit, but not toward the memory limit", async () => {
    await using solo = await startSolo({ workLimits });
    const flips = (count: number) => [
      ["multi"],
      ...many(count, (i) => ["setbit", "k", "4000000", `${i % 2}`]),
      ["exec"],
    ];
    expect((await send(solo.server.port, ...flips(20))).at(-1)).toMatch(/^\*20 /);
    expect((await send(solo.server.port, ...flips(8000))).at(-1)).toMatch(/more than 100000 steps of work/);
  });

  it("of a pipeline are split across log entries, and only the oversized one is refused", async () => {
    await using solo = await startSolo({ workLimits });
    const around = [
      ["incr", "n"],
      ["setbit", "huge", "100000000", "1"],
      ["incr", "n", "n"],
      ["incr", "n"],
    ];
    const replies = await send(solo.server.port, ...setBits(20), ...around, ["dbsize"]);
    const wrong = "-ERR wrong number of arguments for 'incr' command";
    expect(replies).toEqual([...many(20, () => ":0"), ":1", REFUSED, wrong, ":2", ":21"]);
    expect(solo.log.entries).toBeGreaterThanOrEqual(20);
  });

  it("that pop large items are split across log entries", async () => {
    await using solo = await startSolo({ workLimits });
    const items = many(20, (i) => String(i).padEnd(300_000, "x"));
    await send(solo.server.port, ["rpush", "jobs", ...items]);
    const before = solo.log.entries;
    const replies = await send(solo.server.port, ...items.map(() => ["lpop", "jobs"]));
    expect(replies.map((reply) => reply.slice(0, 12))).toEqual(items.map((item) => `$300000 ${item.slice(0, 4)}`));
    expect(solo.log.entries - before).toBe(20);
  });

  it("delete and overwrite long strings without reading them, and keep the count of TTLs correct", async () => {
    await using solo = await startSolo({ workLimits: { ...workLimits, maxSteps: 1000 } });
    const keys = many(10, (i) => `long:${i}`);
    await send(solo.server.port, ...keys.map((key) => ["set", key, "x".repeat(2 * MIB), "ex", "100000"]));
    await solo.store.flush();
    const [first = "", ...others] = keys;
    const removals = others.slice(1).map((key) => ["del", key]);
    // The read gives the transaction a dry run, in which the steps of the removals count.
    const replies = await send(solo.server.port, ["multi"], ...removals, ["set", first, "v"], ["dbsize"], ["exec"]);
    expect(replies.at(-1)).toMatch(/(:1, ){8}\+OK, :2/);
    await solo.store.flush();
    expect([solo.store.written.size, solo.store.written.expiring]).toEqual([2, 1]);
  });

  it("serve a blocked client even if the next write is refused", async () => {
    await using solo = await startSolo({ workLimits });
    const { port } = solo.server;
    const worker = send(port, ["blpop", "jobs", "0"]);
    await expect.poll(() => send(port, ["info", "clients"]).then(String)).toMatch(/blocked_clients:1/);
    expect(await send(port, ["lpush", "jobs", "a"], ["setbit", "huge", "100000000", "1"])).toEqual([":1", REFUSED]);
    expect(String(await worker)).toMatch(/\$1 a/);
  });

  it("that would throw on every member are not logged", async () => {
    await using solo = await startSolo();
    const words = ["zunionstore", "new", "200000", ...many(200_000, () => "k"), "weights", ...many(200_000, () => "1")];
    const request = `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join("")}`;
    expect(await talk(solo.server.port, request, resp("QUIT"))).toMatch(/^-ERR internal error/);
    expect([solo.log.entries, await send(solo.server.port, ["set", "a", "b"])]).toEqual([0, ["+OK"]]);
  });

  it("by RESTORE of an oversized payload are refused before it is decompressed", async () => {
    await using solo = await startSolo({ workLimits });
    // A compressed string of one byte, which claims to hold 256 MiB.
    const payload = withFooter(Buffer.from([0, 0xc3, 1, 0x80, 0x10, 0, 0, 0, 0]), 10);
    expect(await send(solo.server.port, ["restore", "k", "0", payload.toString("latin1")])).toEqual([REFUSED]);
  });

  it("inside a staged restore (REPLACEMENT DO) have the same memory limit", async () => {
    await using solo = await startSolo({ workLimits });
    await using client = await open(solo.server.port);
    const [id] = (await client.call("replacement", "begin")) as [Uint8Array];
    const perform = (offset: string) => client.call("replacement", "do", id, "0", "4", "setbit", "k", offset, "1");
    await expect(perform("100000000")).rejects.toThrow(/MAX_COMMAND_MIB/);
    await perform("1");
    expect(await client.call("replacement", "finish", id, "1")).toBe(1);
  });
});

it.each([
  ["long strings", "local t = {} for i = 1, 99 do t[i] = (string.rep('a', 2e7) .. i):upper() end"],
  ["tables", "local t = {} for i = 1, 1e9 do pcall(function() t[i] = {} end) end"],
  ["replies", "redis.call('setrange', 'k', 1e6, 'x') local t = {} for i = 1, 1e4 do t[i] = redis.call('get', 'k') end"],
  ["JSON", "cjson.decode('[' .. string.rep('[],', 2e7) .. '1]')"],
])(
  "a script that fills the memory with %s is aborted",
  async (_, script) => {
    await using solo = await startSolo({ workLimits });
    const [reply, size] = await send(solo.server.port, ["eval", script, "0"], ["dbsize"]);
    expect(reply).toMatch(/^-ERR the script was ended.* needs more than 96 MiB of memory/);
    expect(size).toBe(":0");
  },
  120_000,
);

describe("a long read", () => {
  const few = { maxBytes: 64 * MIB, maxSteps: 300 };
  const names = many(500, (i) => `name:${1000 + i}`);
  const FILL = [
    ["mset", ...[...names, "\xff"].flatMap((name) => [name, "v"])],
    ["hset", "hash", ...names.flatMap((name) => [name, name.repeat(10)])],
    ["zadd", "zset", ...names.flatMap((name, i) => [`${i}.5`, name])],
  ];
  const READS = ["keys *", "hgetall hash", "zrange zset 0 -1 withscores", "sort zset alpha", "scan 0 count 400"];

  it.each(["", "hello 3\r\n"])(
    "on a worker thread replies as it does on the main thread, including the newest writes (%j)",
    async (hello) => {
      await using slow = await startSolo({ workLimits: few });
      await using quick = await startSolo();
      const [fromThread, inPlace] = await Promise.all(
        [slow, quick].map(async ({ server: { port } }) => {
          for (const words of FILL) await send(port, words);
          const text = await talk(port, `${hello}echo mark\r\n${READS.join("\r\n")}\r\nREADRANGE a z\r\nquit\r\n`);
          return text.slice(text.indexOf("mark"));
        }),
      );
      expect(inPlace).toMatch(/name:1499/);
      expect(fromThread).toBe(inPlace);
    },
  );

  it("lets other clients read and write meanwhile", async () => {
    await using solo = await startSolo({ workLimits: few });
    await send(solo.server.port, ...FILL);
    const { flush } = solo.store;
    let others: string[] = [];
    solo.store.flush = async () => {
      solo.store.flush = flush;
      others = await send(solo.server.port, ["set", "other", "1"], ["get", "other"]);
      await solo.store.flush();
    };
    expect(String(await send(solo.server.port, ["keys", "*other"]))).toMatch(/\$5 other/);
    expect(others).toEqual(["+OK", "$1 1"]);
  });

  it("is refused inside a transaction or a script, where others would wait for it", async () => {
    await using solo = await startSolo({ workLimits: few });
    await send(solo.server.port, ...FILL);
    const script = ["eval_ro", "return redis.call('keys', '*')", "0"];
    const replies = await send(solo.server.port, ["multi"], ["keys", "*"], ["exec"], script);
    expect(replies.slice(2)).toEqual(Array(2).fill(expect.stringMatching(/more than 300 steps of work/)));
  });
});
