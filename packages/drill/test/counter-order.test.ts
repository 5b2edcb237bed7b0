import { checkLinearizable, Random } from "@coracle/sim";
import { expect, it } from "vitest";
import { counter } from "../src/service/models.ts";

/** Overlapping operations of a counter. Some get no answer, and some a wrong one. */
function historyOf(random: Random, length: number, spread: number) {
  let value = 5;
  return Array.from({ length }, (_, at) => {
    const op = random.pick(["get", "add"] as const);
    const call = { client: "c", key: "k", input: { op }, calledAt: at - random.int(spread) };
    const isUnknown = random.int(5) === 0;
    if (op === "add") value += isUnknown ? random.int(2) : 1;
    if (isUnknown) return { ...call, returnedAt: Infinity, output: undefined };
    return { ...call, returnedAt: at + random.int(spread), output: value + (random.int(8) ? 0 : random.pick([-1, 1])) };
  });
}

it("following a counter's numbers gives the same verdict as trying every order", () => {
  const verdicts = Array.from({ length: 1000 }, (_, seed) => {
    const history = historyOf(new Random(seed), 8, 4);
    const verdict = checkLinearizable(history, counter.model);
    expect(verdict, `seed ${seed}`).toEqual(checkLinearizable(history, { ...counter.model, rank: undefined }));
    return verdict.isLinearizable;
  });
  expect(new Set(verdicts).size).toBe(2);
});

it("judges a counter with a hundred concurrent operations", () => {
  expect(checkLinearizable(historyOf(new Random(1), 1000, 100), counter.model).isLinearizable).toBe(false);
});
