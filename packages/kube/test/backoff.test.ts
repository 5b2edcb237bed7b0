import { expect, it } from "vitest";
import { Backoff } from "../src/index.ts";

it("a source of jitter that is given as undefined keeps its default", () => {
  expect(new Backoff({ minMs: 100, maxMs: 100, random: undefined }).next()).toBeGreaterThanOrEqual(50);
});
