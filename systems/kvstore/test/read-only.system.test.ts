/** What only reads must neither write, nor be answered by a primary that may have been replaced. */
import { LeaseLogError } from "@coracle/lease-log";
import { beforeAll, expect, it, vi } from "vitest";
import { send, wordsOf } from "./support/conversation.ts";
import { sharedSolo } from "./support/fixtures.ts";

const CALL = "return redis.call(unpack(ARGV))";
const LIBRARY = `#!lua name=calls
local function call(_, words) return redis.call(unpack(words)) end
redis.register_function{function_name='call', callback=call, flags={'no-writes'}}`;

const solo = sharedSolo();
let sha: string;
beforeAll(async () => {
  const answers = await run(`script load "${CALL}"`, `function load "${LIBRARY}"`, "set a old");
  sha = /[0-9a-f]{40}/.exec(answers[0]!)![0];
});

const run = (...lines: string[]) => send(solo.server.port, ...lines.map(wordsOf));

it.each([
  ["EVAL_RO", () => `eval_ro "${CALL}"`],
  ["EVALSHA_RO", () => `evalsha_ro ${sha}`],
  ["a script with the flag no-writes", () => `eval "#!lua flags=no-writes\n${CALL}"`],
  ["FCALL_RO", () => "fcall_ro call"],
  ["a function with the flag no-writes", () => "fcall call"],
])("%s may neither write nor publish", async (_, command) => {
  for (const words of ["set a new", "del a", "flushall", "publish a b"])
    expect(await run(`${command()} 0 ${words}`), words).toEqual([expect.stringContaining("from read-only scripts")]);
  expect(await run(`${command()} 0 get a`)).toEqual([expect.stringContaining("old")]);
});

it.each([
  ["a read", ["get a"]],
  ["WATCH", ["watch a"]],
  ["a transaction that only reads", ["multi", "get a", "exec"]],
  ["a script that only reads", [`eval "${CALL}" 0 get a`]],
  ["a read-only script", [`eval_ro "${CALL}" 0 get a`]],
])("%s is refused by a primary that can't confirm that it still leads", async (_, lines) => {
  using canRead = vi.spyOn(solo.log, "canRead");
  using barrier = vi.spyOn(solo.log, "readBarrier");
  canRead.mockReturnValue(false);
  barrier.mockRejectedValue(new LeaseLogError("not-primary", "replaced", { primary: "other-0" }));
  expect((await run(...lines)).at(-1)).toMatch(/^-MOVED \d+ other-0/);
});
