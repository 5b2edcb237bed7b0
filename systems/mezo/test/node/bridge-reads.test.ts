import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, it, vi } from "vitest";
import { createMethods } from "../../src/node/bridge-reads.ts";
import { BridgeState } from "../../src/precompiles/assets-bridge/state.ts";
import { NewSlots } from "../../src/precompiles/storage.ts";

it("mezo_assetsUnlockedEvents lists at most 1,000 withdrawals, and lets other work run meanwhile", async () => {
  const slots = new NewSlots();
  const bridge = new BridgeState(slots);
  const numbers = Array.from({ length: 1_002 }, (_, index) => {
    // A restore leaves a gap in the numbers, here between two slices.
    if (index === 101) bridge.beginRevision(2n, 1n);
    return bridge.recordWithdrawal(new Uint8Array(20), 1n, 1n);
  });
  const chain = { heads: () => ({}), state: () => ({ storage: (_, slot) => slots.read(slot) }) };
  const otherWork = vi.fn();
  void nextTurn().then(otherWork);
  const listed = await createMethods({ chain } as never).mezo_assetsUnlockedEvents(["0x2"]);
  expect(listed.map(({ unlockSequence }) => BigInt(unlockSequence))).toEqual(numbers.slice(1, 1_001));
  expect(otherWork).toHaveBeenCalled();
});
