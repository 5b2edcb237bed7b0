/** A transaction is refused as a whole if this member does not take one of its writes. */
import { expect, it } from "vitest";
import { send, wordsOf } from "./support/conversation.ts";
import { startSolo } from "./support/solo-server.ts";

it.each([
  "del old | set new 1",
  "set new 1 | del old",
  `del old | set new 1 | eval "return 1" 0`,
  `del old | eval "redis.call('set', 'new', 1)" 0`,
  `eval "redis.call('set', 'new', 1)" 0 | del old`,
  `del old | function load "#!lua name=l\nredis.register_function('f', function() end)"`,
  "del old | function flush",
  "del old | acl setuser ann on",
  "del old | acl deluser ann",
  "del old | script flush",
])("on a full disk, the transaction %s deletes nothing, and one that only deletes runs", async (commands) => {
  let refusal: string | undefined;
  await using solo = await startSolo({}, { disk: { freeBytes: 0, refusal: () => refusal } });
  const lastReply = async (lines: string) => (await send(solo.server.port, ...lines.split("|").map(wordsOf))).at(-1);
  await lastReply(`set old 1 | script load "return 2"`);
  refusal = "The disk is full.";
  expect(await lastReply(`multi | ${commands} | exec`)).toBe("-MISCONF The disk is full.");
  expect(await lastReply(`multi | ${commands} | exec | multi | del old | exec`)).toBe("*1 [:1]");
});
