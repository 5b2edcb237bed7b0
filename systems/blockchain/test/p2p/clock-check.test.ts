import { expect, it } from "vitest";
import { devnet } from "../../src/consensus/params.ts";
import { clockOffset, clockWarning } from "../../src/p2p/clock-check.ts";

const peers = (...offsets: readonly number[]) =>
  offsets.map((timeOffsetSeconds) => ({ isReady: true, timeOffsetSeconds }));

it("the clock offset is the median of at least three peers, and a large one causes a warning", () => {
  expect([clockOffset(peers(900, 900)), clockOffset(peers(900, -5, 3))]).toEqual([0, 3]);
  expect(clockWarning(peers(60, 60, 60), devnet)).toBeUndefined();
  expect(clockWarning(peers(1, 300, 310), devnet)).toContain("300 s behind those of its peers");
  expect(clockWarning(peers(-300, -300, 0), devnet)).toContain("300 s ahead of those of its peers");
});
