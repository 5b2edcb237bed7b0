import { expect, it } from "vitest";
import { onlyCopyOf } from "../../src/backup/histories.ts";

const archive = { isReady: true, height: 900, oldestBlock: 0, oldestState: 0 };

it.each([
  [{}, undefined],
  [{ isReady: false }, "the newest blocks"],
  [{ height: 800 }, "the newest blocks"],
  [{ oldestBlock: 500 }, "the blocks before 500"],
  [{ oldestState: 772 }, "the states before block 772"],
])("beside a validator with %j, an archive has the only copy of %s", (other, expected) => {
  expect(onlyCopyOf(archive, [{ ...archive, ...other }], 0)).toBe(expected);
});

it("a validator that does not answer may have the blocks that the others lack", () => {
  expect(onlyCopyOf(undefined, [{ ...archive, oldestBlock: 500 }], 0)).toBe("the blocks before 500");
  expect(onlyCopyOf(undefined, [archive], 0)).toBeUndefined();
});
