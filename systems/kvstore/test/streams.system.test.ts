/** Streams and their groups are compared with a real Redis. */
import { describe, expect, it } from "vitest";
import { received, send, type Words, wordsOf } from "./support/conversation.ts";
import { sharedRedis74, sharedSolo } from "./support/fixtures.ts";
import { redis74 } from "./support/redis-server.ts";

const solo = sharedSolo();

const ALIKE: Readonly<Record<string, string>> = {
  entries: `
    xadd s 1-1 a 1 b 2
    xadd s 1-1 a 1
    xadd s 0-0 a 1
    xadd s 1-* a 2
    xadd s 5 a 3
    xadd s 4 a 3
    xadd s bad a 3
    xadd s 6 a
    xadd none NOMKSTREAM * a 1
    xlen s
    xlen none
    xrange s - +
    xrange s - + COUNT 1
    xrange s (1-1 +
    xrange s 1 1
    xrange s 5 1
    xrange s x +
    xrevrange s + -
    xrevrange s + - COUNT 2
    xrange s - + COUNT 0
    xdel s 1-2 9-9
    xlen s
    xadd s 1-2 again 1
    xdel s 5
    xadd s 5 again 1
    xinfo stream s
    type s
    get s
    hget s f
    xadd text 1-1 a b
    xadd text 0-0 a b
    xadd s 0-0
    xadd s 1-2-* a b
    xadd s LIMIT 5 * a b
    xrange s (18446744073709551615-18446744073709551615 +
    xrange s - (0-0
    xrange none - + COUNT 0
    xdel none x
    xdel s x
    xadd s 18446744073709551615-18446744073709551615 a b
    xadd s * a b`,
  trimming: `
    xadd s 1 a 1
    xadd s 2 a 2
    xadd s 3 a 3
    xadd s MAXLEN 2 4 a 4
    xrange s - +
    xadd s MINID 4 5 a 5
    xrange s - +
    xtrim s MAXLEN 1
    xtrim s MAXLEN = 1
    xtrim s MAXLEN -1
    xtrim s MINID 9
    xtrim s BAD 1
    xtrim s MAXLEN 1 LIMIT 5
    xadd s MAXLEN 0 10 a 1
    xlen s
    exists s
    xsetid s 20
    xsetid s 1-1
    xadd s 15 a 1
    xsetid s 30 ENTRIESADDED 50 MAXDELETEDID 25
    xinfo stream s
    xsetid none 1
    xadd back 9 a 1
    xtrim back MAXLEN 0
    xsetid back 1
    xadd back 5 a 1
    xrange back - +`,
  "approximate trimming": `
    eval "for i = 1, 250 do redis.call('xadd', 's', i, 'a', 1) end" 0
    xtrim s MAXLEN ~ 200
    xtrim s MAXLEN ~ 150
    xtrim s MAXLEN ~ 149
    xadd s MAXLEN ~ 60 251 a 1
    xadd s MAXLEN ~ 50 252 a 1
    xlen s
    xtrim s MAXLEN 40
    xtrim s MAXLEN ~ 0 LIMIT 10
    xtrim s MAXLEN ~ 0 LIMIT 0
    xlen s`,
  reading: `
    xadd a 1 x 1
    xadd a 2 x 2
    xadd b 1 y 1
    xread STREAMS a b 0 0
    xread COUNT 1 STREAMS a b 0 0
    xread STREAMS a 2
    xread STREAMS a $
    xread STREAMS a b 0
    xread COUNT x STREAMS a 0
    xreadgroup GROUP g c STREAMS a b 0
    xreadgroup STREAMS a 0 x x x
    xread STREAMS text 0
    xread STREAMS none 0
    xread BLOCK 1 STREAMS a $
    xread BLOCK -1 STREAMS a $
    xread GROUP g c STREAMS a 0
    xread NOACK STREAMS a 0
    xread STREAMS a >
    xread STREAMS a text x 0
    xread FOO STREAMS a 0
    xread COUNT 1`,
  groups: `
    xgroup CREATE s g $
    xgroup CREATE s g $ MKSTREAM
    xgroup CREATE s g 0
    xadd s 1 a 1
    xadd s 2 a 2
    xadd s 3 a 3
    xreadgroup GROUP g one COUNT 2 STREAMS s >
    xreadgroup GROUP g two STREAMS s >
    xreadgroup GROUP g two STREAMS s >
    xreadgroup GROUP g one STREAMS s 0
    xreadgroup GROUP g one STREAMS s 1
    xreadgroup GROUP none one STREAMS s >
    xreadgroup GROUP g one STREAMS none >
    xpending s g
    xpending s none
    xpending s g - + x
    xpending s g - +
    xpending s g IDLE x
    xpending s g IDLE 0 - + 10
    xreadgroup GROUP g one STREAMS s $
    xreadgroup GROUP g one STREAMS s x
    xreadgroup GROUP g one STREAMS s none > >
    xgroup CREATE s h 0 FOO
    xgroup SETID s g 0 MKSTREAM
    xgroup SETID s g constructor
    xgroup CREATE s h 0 ENTRIESREAD x
    xgroup CREATE s h 0 ENTRIESREAD -2
    xclaim s g two 0 1 FOO
    xclaim s g two 0 x
    xclaim s g two 0 1 RETRYCOUNT x
    xclaim s g one 0 1 RETRYCOUNT -5
    xclaim s g one 0 1 IDLE 9223372036854775807 JUSTID
    xinfo stream s FOO
    xinfo stream s FULL COUNT
    xinfo stream s FULL COUNT -1
    xack none g x
    xack s g x
    xack s g 1 9
    xack s none 1
    xpending s g
    xreadgroup GROUP g one STREAMS s 0
    xclaim s g two 0 2 JUSTID
    xclaim s g two 999999 2
    xclaim s g three 0 2 3
    xclaim s g three 0 99 FORCE
    xpending s g
    xautoclaim s g four 0 0
    xautoclaim s g four 0 0 COUNT 1 JUSTID
    xautoclaim s g four 0 0 COUNT 0
    xdel s 3
    xautoclaim s g five 0 -
    xreadgroup GROUP g five STREAMS s 0
    xgroup CREATECONSUMER s g new
    xgroup CREATECONSUMER s g new
    xgroup DELCONSUMER s g five
    xgroup DELCONSUMER s g none
    xgroup SETID s g 0
    xgroup SETID s g -
    xgroup SETID s g +
    xgroup SETID s g x
    xgroup SETID s g 0
    xautoclaim s g four 0 0 COUNT 8070450532247928833
    xgroup HELP x
    xinfo stream s FULL
    xinfo groups s
    xgroup SETID s none 0
    xreadgroup GROUP g one NOACK STREAMS s >
    xpending s g
    xgroup DESTROY s g
    xgroup DESTROY s g
    xinfo groups s
    xinfo consumers s g
    xgroup DESTROY none g
    xgroup BAD s g`,
  "lag after unread entries were trimmed": `
    xadd s 1 a 1
    xadd s 2 a 2
    xadd s 3 a 3
    xgroup create s g 0
    xreadgroup GROUP g c COUNT 1 STREAMS s >
    xtrim s MAXLEN 1
    xinfo groups s
    xadd s 4 a 4
    xreadgroup GROUP g c COUNT 1 STREAMS s >
    xinfo groups s
    xreadgroup GROUP g c STREAMS s >
    xinfo groups s`,
  "lag after unread entries were all trimmed": `
    xadd s 1 a 1
    xadd s 2 a 2
    xadd s 3 a 3
    xgroup create s g 0
    xreadgroup GROUP g c COUNT 1 STREAMS s >
    xtrim s MAXLEN 0
    xinfo groups s
    xadd s 4 a 4
    xreadgroup GROUP g c COUNT 1 STREAMS s >
    xinfo groups s
    xreadgroup GROUP g c STREAMS s >
    xinfo groups s`,
  "lag after unread entries were deleted from the start": `
    xadd s 1 a 1
    xadd s 2 a 2
    xadd s 3 a 3
    xgroup create s g 0
    xreadgroup GROUP g c COUNT 1 STREAMS s >
    xdel s 1 2
    xinfo groups s
    xadd s 4 a 4
    xreadgroup GROUP g c COUNT 1 STREAMS s >
    xinfo groups s
    xreadgroup GROUP g c STREAMS s >
    xinfo groups s`,
  "lag after unread entries were deleted from the middle": `
    xadd s 1 a 1
    xadd s 2 a 2
    xadd s 3 a 3
    xgroup create s g 0
    xreadgroup GROUP g c COUNT 1 STREAMS s >
    xdel s 2
    xinfo groups s
    xadd s 4 a 4
    xreadgroup GROUP g c COUNT 1 STREAMS s >
    xinfo groups s
    xreadgroup GROUP g c STREAMS s >
    xinfo groups s`,
  "XREAD + after the last entry was deleted": `
    xadd s 1 a 1
    xadd s 2 a 2
    xadd s 3 a 3
    xgroup create s g 0
    xdel s 3
    xread STREAMS s +
    xtrim s MAXLEN 0
    xread STREAMS s +`,
  "a group at the highest id": `
    xadd s 1 a 1
    xadd s 2 a 2
    xadd s 3 a 3
    xgroup create s g 0
    xadd s 18446744073709551615-18446744073709551615 a 4
    xreadgroup GROUP g c STREAMS s >
    xreadgroup GROUP g c STREAMS s >`,
  "deliveries of a forced claim": `
    xadd s 1 a 1
    xadd s 2 a 2
    xadd s 3 a 3
    xgroup create s g 0
    xclaim s g c 0 1 FORCE
    xclaim s g c 0 2 FORCE JUSTID
    xpending s g - + 9`,
  "a pending entry that was deleted": `
    xadd s 1 a 1
    xadd s 2 a 2
    xadd s 3 a 3
    xgroup create s g 0
    xreadgroup GROUP g c STREAMS s >
    xdel s 1
    xreadgroup GROUP g c STREAMS s 0`,
};

it("stream commands accept 2^63-1 as ENTRIESREAD, RETRYCOUNT and ENTRIESADDED", async () => {
  const largest = "9223372036854775807";
  const commands = [
    "flushall",
    `xgroup create s g 0 MKSTREAM ENTRIESREAD ${largest}`,
    "xadd s 1 a b",
    "xreadgroup GROUP g one STREAMS s >",
    `xclaim s g one 0 1 RETRYCOUNT ${largest} JUSTID`,
    "xclaim s g one 0 1 JUSTID",
    "xclaim s g one 0 1",
    `xsetid s 1 ENTRIESADDED ${largest}`,
    "xadd s 2 a b",
    "xadd s 3 a b",
    "xreadgroup GROUP g one STREAMS s >",
    "xlen s",
  ].map(wordsOf);
  const answers = await send(solo.server.port, ...commands);
  expect(answers.filter((answer) => answer.startsWith("-"))).toEqual([]);
  expect(answers.at(-1)).toBe(":3");
});

describe.skipIf(!redis74())("stream commands reply as in a real Redis", () => {
  const redis = sharedRedis74();

  it.each(Object.entries(ALIKE))("%s", async (_, lines) => {
    for (const version of ["2", "3"]) {
      const commands: Words[] = [["hello", version], ["flushall"], ["set", "text", "abc"]];
      for (const line of lines.trim().split("\n")) commands.push(wordsOf(line));
      const [ours, theirs] = [await send(solo.server.port, ...commands), await send(redis.port, ...commands)];
      // Ignore how Redis stores a stream in memory, and when it last saw each consumer and delivered each entry.
      const shown = (answers: string[]) =>
        received(commands, answers)
          .slice(1)
          .map((line) => line.replace(/((radix-tree-\w+|seen-time), :)\d+/g, "$1n"))
          .map((line) => line.replace(/:1\d{12}\b/g, ":time").replace(/, :\d+(?=, :\d+\])/g, ", :idle"));
      expect(shown(ours)).toEqual(shown(theirs));
    }
  });
});

it("a stream whose last id was set below a deleted entry is restored from its dump", async () => {
  const copy = `eval "return redis.call('restore', 'copy', 0, redis.call('dump', 's'))" 0`;
  const lines = [
    "flushall",
    "xadd s 1 a 1",
    "xadd s 5 a 5",
    "xdel s 5",
    "xsetid s 2",
    copy,
    "xinfo stream s",
    "xinfo stream copy",
  ];
  const [reply, original, restored] = (await send(solo.server.port, ...lines.map(wordsOf))).slice(-3);
  expect([reply, restored]).toEqual(["+OK", original]);
});
