import { expect, it } from "vitest";
import { progressOf } from "../src/integrity/catch-up.ts";

const at = (...heights: number[]) => ({ digests: heights.map((index) => ({ member: "a", index, digest: "" })) });

it("a member advances by the bytes that it has copied, and by the blocks that it has gained on the highest other", () => {
  expect(progressOf({ copiedBytes: 100 }, [at(900, 800), at(1000)])).toEqual({ bytes: 100, lead: -1000 });
  expect(progressOf(at(400, 300), [at(1100), {}])).toEqual({ bytes: 0, lead: -700 });
});

it("blocks don't count while no other member tells its own", () => {
  expect(progressOf(at(400), [{}])).toEqual({ bytes: 0 });
});
