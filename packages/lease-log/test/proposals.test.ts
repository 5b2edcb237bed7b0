import { expect, it } from "vitest";
import { Proposals } from "../src/driver/proposals.ts";
import { DEFAULT_LIMITS } from "../src/options.ts";

it("a proposal without commands is answered at once", async () => {
  expect(await Promise.race([new Proposals(DEFAULT_LIMITS).stage([], 0), "waits"])).toEqual([]);
});
