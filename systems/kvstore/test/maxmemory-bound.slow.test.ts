/** No way of writing takes the data far beyond `maxmemory`, and no write is refused while room can be made. */
import { until } from "@coracle/testing";
import { beforeEach, describe, expect, it } from "vitest";
import { send, type Words, wordsOf } from "./support/conversation.ts";
import { sharedSolo } from "./support/fixtures.ts";

const KIB = 1024;
const BOUND = 512 * KIB;
const VALUE = "v".repeat(100 * KIB);
const solo = sharedSolo();
const many = <T>(length: number, make: (i: number) => T): T[] => Array.from({ length }, (_, i) => make(i));
const commandsIn = (lines: string) => lines.split(";").map(wordsOf);
const run = (lines: string) => send(solo.server.port, ...commandsIn(lines));

beforeEach(async () => void (await run("flushall")));

/** Each adds 100 KiB that never expire. */
const WAYS: Record<string, (i: number, dump: string) => Words[]> = {
  SETRANGE: (i) => commandsIn(`setrange k${i} 102400 x`),
  "mixed pipelines": (i) => commandsIn(`strlen k${i}; setrange k${i} 102400 x`),
  transactions: (i) => commandsIn(`multi; setrange k${i} 102400 x; ping; exec`),
  scripts: (i) => commandsIn(`eval "return redis.call('setrange', KEYS[1], 102400, 'x')" 1 k${i}`),
  RESTORE: (i, dump) => [["restore", `k${i}`, "0", dump]],
  "one growing key": () => [["rpush", "list", VALUE]],
};

describe.each(["noeviction", "volatile-lru", "allkeys-lru"])("under %s", (policy) => {
  describe.each([1, 32])("%i clients", (clients) => {
    it.each(Object.entries(WAYS))("stay near the bound with %s", async (_, write) => {
      const [, dump = ""] = await run("setrange a 102400 x; dump a; del a");
      await run(`config set maxmemory ${BOUND} maxmemory-policy ${policy}`);
      const step = (i: number) => [wordsOf(`setex small${i} 999 v`), ...write(i, dump.replace(/^\$\d+ /, ""))];
      const listener = solo.store.onChange;
      let peakBytes = 0;
      solo.store.onChange = (...change) => {
        peakBytes = Math.max(peakBytes, solo.server.eviction.evictor?.usedBytes ?? 0);
        listener?.(...change);
      };
      const replies = await Promise.all(
        many(clients, (client) => send(solo.server.port, ...many(32 / clients, (i) => step(client + i)).flat())),
      );
      solo.store.onChange = listener;
      expect(peakBytes).toBeGreaterThan(BOUND);
      // The pieces of evicted strings are freed one batch later.
      expect(peakBytes).toBeLessThan(BOUND + (policy === "allkeys-lru" ? 2 : 1) * 1200 * KIB);
      const errors = replies.flat().filter((reply) => reply.startsWith("-"));
      expect(errors.filter((error) => !/^-(OOM|EXECABORT)/.test(error))).toEqual([]);
      expect(errors.length === 0).toBe(policy === "allkeys-lru");
    });
  });

  it("the room of an expired key is taken before anybody is refused", async () => {
    await run("config set maxmemory 0; setrange big 9000 x; pexpire big 1");
    await until(async () => (await run("exists big"))[0] === ":0");
    expect(await run(`config set maxmemory 5000 maxmemory-policy ${policy}; set a 1`)).toEqual(["+OK", "+OK"]);
  });
});

it.each(["set a 1", "get a; set a 1", "multi; set a 1; exec"])("a pipelined DEL makes room for %s", async (lines) => {
  await run("config set maxmemory 5000 maxmemory-policy noeviction; setrange big 9000 x");
  const replies = await run(`set a 0; del big; ${lines}; get a`);
  expect([replies[0]?.slice(0, 4), replies.at(-1)]).toEqual(["-OOM", "$1 1"]);
});
