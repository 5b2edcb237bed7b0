import { expect, it } from "vitest";
import { logBatchOf } from "../../src/archive/log-batch.ts";
import { withTime } from "../../src/store/command-time.ts";
import { encodeCommand } from "../../src/store/commands.ts";

const old = encodeCommand("put", { key: "a key of some length" });
const at = (timeMs) => withTime(old, timeMs);
const noOp = new Uint8Array();

it.each([
  ["never go back", [at(10), at(30), at(20)], [10, 30, 30]],
  ["of Raft's own entries are their neighbours'", [noOp, at(10), noOp, at(20)], [10, 10, 10, 20]],
  ["of an earlier version's commands err on the late side", [at(10), old, at(20), old], [10, 20, 20, 101]],
  ["from a clock that is ahead don't spread", [at(5000), at(20)], [20, 20]],
])("the times %s", (_, commands, times) => {
  const page = { entries: commands.map((command) => ({ term: 1, command })), massChanges: [], isComplete: true };
  const { entries, completeAtMs } = logBatchOf({ epoch: 1, index: 4 }, page, { askedAtMs: 100, answeredAtMs: 101 });
  expect(entries.map(({ timeMs }) => timeMs)).toEqual(times);
  expect(completeAtMs).toBe(100);
});
