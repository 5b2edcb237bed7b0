import { expect, it } from "vitest";
import { readConsistently } from "../../src/wallet/reading.ts";

it("a read of a wallet that keeps changing can still be ended between its slices", async () => {
  const changing = { changeGuard: () => () => false };
  function* endless() {
    for (;;) yield;
  }
  const onSlice = () => {
    throw new RangeError("The heap is full.");
  };
  await expect(readConsistently(changing, endless, { onSlice })).rejects.toThrow("The heap is full.");
});
