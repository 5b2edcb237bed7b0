import { expect, it } from "vitest";
import { isActiveAt, scriptFlagsAt } from "../../src/consensus/soft-forks.ts";
import { consensusFlags, parseFlags } from "../../src/script/flags.ts";

it("every soft fork is active from the first block, unless an activation height is set", () => {
  expect(isActiveAt(undefined, "segwit", 1)).toBe(true);
  expect([119, 120].map((height) => isActiveAt({ segwit: 120 }, "segwit", height))).toEqual([false, true]);
  expect(scriptFlagsAt(undefined, 0)).toBe(consensusFlags);
  expect(scriptFlagsAt({ dersig: 5, segwit: 9 }, 4)).toBe(consensusFlags & ~parseFlags("DERSIG,NULLDUMMY"));
  expect(scriptFlagsAt({ dersig: 5, segwit: 9 }, 9)).toBe(consensusFlags);
});
