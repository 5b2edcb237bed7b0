import { expect, it } from "vitest";
import { CopyProgress, progressOf } from "../src/integrity/catch-up.ts";

const at = (...heights: number[]) => ({ digests: heights.map((index) => ({ member: "a", index, digest: "" })) });

it("a member advances by the bytes that it has copied, and by the blocks that it has gained on the highest other", () => {
  expect(progressOf({ copiedBytes: 100 }, [at(900, 800), at(1000)])).toEqual({ bytes: 100, lead: -1000 });
  expect(progressOf(at(400, 300), [at(1100), {}])).toEqual({ bytes: 0, lead: -700 });
});

it("blocks don't count while no other member tells its own", () => {
  expect(progressOf(at(400), [{}])).toEqual({ bytes: 0 });
});

it("shows a copy's share and rate while it goes on, and begins anew with the next copy", () => {
  const copy = new CopyProgress();
  const after = (copiedBytes: number, copyTotalBytes?: number) => {
    copy.update({ copiedBytes, copyTotalBytes });
    return copy.suffix;
  };
  expect([after(5), after(10), after(100, 1000)]).toEqual(["", "", ""]);
  expect(after(370, 1000)).toMatch(/^, copying the data: 37 % of .+, .+\/s$/);
  expect(after(10, 1000)).toBe("");
  expect(after(20, 1000)).toContain(": 2 %");
  expect([after(990, 990), after(990, 990)]).toEqual(["", ""]);
});
