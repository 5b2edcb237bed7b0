/** The commands of Redis 8 and Valkey 9 beside the real servers. REDIS_FUZZ_RUNS and REDIS_FUZZ_SEED work here too. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { Random } from "@coracle/sim";
import { programIn, testSeed } from "@coracle/testing";
import { describe, expect, it } from "vitest";
import { send, type Words } from "./support/conversation.ts";
import { sharedSolo, tempDir } from "./support/fixtures.ts";
import { type Frame, flat, framesIn } from "./support/frames.ts";
import { beginImport, ID } from "./support/importing.ts";
import { commandsIn, REDIS_THEMES, randomCall, VALKEY_THEMES } from "./support/random-newer-commands.ts";
import { resp, talk } from "./support/raw.ts";
import { startRedisAt } from "./support/redis-server.ts";
import { TestConnection } from "./support/test-connection.ts";

const RUNS = Number(process.env.REDIS_FUZZ_RUNS ?? 6);
const SEED = Number(process.env.REDIS_FUZZ_SEED ?? testSeed);
const LENGTH = 40;

const solo = sharedSolo();

/** Each way to send a call. Its last reply has the call's. */
const WAYS: readonly ((words: Words) => Words[])[] = [
  (words) => [words],
  (words) => [["multi"], words, ["exec"]],
  (words) => [
    ["eval", "local r = redis.pcall(unpack(ARGV)) return type(r) == 'table' and r.err and 'error' or r", "0", ...words],
  ],
];

/** Leaves out idle times, and the order of claimed entries, which depends on the millisecond. */
function comparable(words: Words, frame: Frame): string {
  const text = flat(frame);
  if (words[0] !== "xpending" && !words.includes("CLAIM")) return text;
  const timeless = text.replace(/, :\d+(?=, :\d+\])/g, ", idle");
  const entry = /\*4 \[\$[^\]]+\], idle, :\d+\]/g;
  return [timeless.replace(entry, "entry"), ...(timeless.match(entry) ?? []).sort()].join(" ");
}

async function transcript(port: number, calls: readonly Words[], seed: number): Promise<string[]> {
  const sent = calls.map(WAYS[seed % WAYS.length]);
  const all = [["hello", seed % 2 === 0 ? "2" : "3"], ...sent.flat(), ["quit"]];
  const frames = framesIn(await talk(port, Buffer.concat(all.map((words) => resp(...words)))));
  return calls.map((words, i) => `${words.join(" ")} -> ${comparable(words, frames[(i + 1) * sent[i].length])}`);
}

async function listenTo(port: number): Promise<TestConnection> {
  const listener = await TestConnection.open(port);
  await listener.sendLine("config set notify-keyspace-events EA");
  await listener.sendLine("psubscribe __keyevent*");
  return listener;
}

/** Applies the commands to an empty store, as a migration does. */
async function importAnew(propagated: Buffer): Promise<void> {
  const commands = framesIn(propagated.toString("latin1"))
    .map(({ items }) => ({ database: 0, words: items.map(({ text }) => text.replace(/^\$\d+ /, "")) }))
    .filter(({ words }) => !/^(select|multi|exec)$/i.test(words[0]));
  await send(solo.server.port, ["flushall"]);
  await using migration = await beginImport(solo.target);
  await migration.applyAll(commands);
  await migration.client.finish(ID);
}

describe.each([
  ["Redis 8", programIn("REDIS_8", "redis-server 8.8"), REDIS_THEMES],
  ["Valkey 9", programIn("VALKEY_9", "valkey-server 9.1"), VALKEY_THEMES],
])("compared with %s", (_, path, themes) => {
  it.skipIf(!path).each(Object.entries(themes))(
    "random calls on %s have the same replies and events, and what it propagates gives the same data",
    async (_, theme) => {
      const dir = tempDir();
      await using real = await startRedisAt(path as string, "--dir", dir, "--appendonly", "yes", "--appendfsync", "no");
      const { port } = solo.server;
      using ourEvents = await listenTo(port);
      using realEvents = await listenTo(real.port);
      const state = commandsIn(theme.state);
      const logPath = join(dir, "appendonlydir/appendonly.aof.1.incr.aof");
      let offset = 0;
      for (let seed = SEED; seed < SEED + RUNS; seed++) {
        const random = new Random(seed);
        const setup = [["flushall"], ["rpush", "list", "x"], ...commandsIn(theme.setup)];
        const calls = [...Array.from({ length: LENGTH }, () => randomCall(random, theme)), ...state];
        const run = async (at: number, events: TestConnection) => {
          await send(at, ...setup);
          await events.sendLine("ping");
          const replies = await transcript(at, calls, seed);
          // Redis' MSETEX publishes `expire` before `set`, unlike its SET and unlike Valkey.
          const rank = (event: string): number => Number(event.includes(":expire,"));
          return [...replies, ...(await events.sendLine("ping")).sort((a, b) => rank(a) - rank(b))];
        };
        expect(await run(port, ourEvents), `seed ${seed}`).toEqual(await run(real.port, realEvents));

        // The append-only file has what replicas get. Both replay it, since Redis leaves out an XDELEX that only drops references.
        const propagated = readFileSync(logPath).subarray(offset);
        await Promise.all([importAnew(propagated), talk(real.port, Buffer.concat([propagated, resp("quit")]))]);
        offset = readFileSync(logPath).length;
        expect(await transcript(port, state, 0), `replay of seed ${seed}`).toEqual(
          await transcript(real.port, state, 0),
        );
      }
    },
    60_000 + RUNS * 1000,
  );
});
