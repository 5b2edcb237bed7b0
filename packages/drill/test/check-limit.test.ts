import { checkLinearizable, Random } from "@coracle/sim";
import { expect, it } from "vitest";
import { checkKey } from "../src/check-key.ts";
import { registers } from "../src/register.ts";
import { checkHistory } from "../src/verdict.ts";

const call = (input: object, calledAt: number, returnedAt = Infinity, output: unknown = undefined) => ({
  client: "c",
  key: "k",
  input,
  calledAt,
  returnedAt,
  output,
});

/** Forty writes without an answer, and then a stale read. */
const afterOutage = [
  ...Array.from({ length: 40 }, (_, n) => call(n % 4 ? { op: "set", value: `v${n}` } : { op: "delete" }, n)),
  call({ op: "set", value: "old" }, 50, 51, "OK"),
  call({ op: "set", value: "new" }, 52, 53, "OK"),
  call({ op: "get" }, 54, 55, "old"),
];

it("a register's history with many unanswered writes is decided, and its evidence has their values", () => {
  const verdict = checkHistory(afterOutage, registers, new Map(), [], { maxSteps: 200_000 });
  expect(verdict).toMatchObject({
    isLinearizable: false,
    anomalies: [{ kind: "stale-read" }],
    badHistory: afterOutage,
  });
  expect(verdict.undecided).toBeUndefined();
});

it("a check that reaches its limit shows progress, and neither clears nor accuses the key", () => {
  const { dataType: _, ...model } = registers.model;
  const steps: number[] = [];
  const onProgress = (progress) => steps.push(progress.steps);
  const verdict = checkHistory(afterOutage, { model }, new Map(), [], { maxSteps: 200_000, onProgress });
  expect(verdict).toMatchObject({ undecided: ["k"], anomalies: [] });
  expect(steps).toEqual([0, 100_000, 200_000]);
});

it("counting the unanswered writes gives the same verdict as trying every subset of them", () => {
  const random = new Random(1);
  const verdicts = Array.from({ length: 1000 }, () => {
    const history = Array.from({ length: 8 }, (_, n) => {
      const [input, output] = random.pick([
        [{ op: "set", value: `v${n}` }, "OK"],
        [{ op: "delete" }, random.int(2)],
        [{ op: "get" }, random.pick([null, `v${random.int(n + 1)}`])],
      ]);
      return input.op !== "get" && random.int(3) > 0 ? call(input, n) : call(input, n, n + 3 * random.next(), output);
    });
    const expected = checkLinearizable(history, registers.model);
    expect(checkKey(history, registers.model, { maxSteps: Infinity })).toEqual(expected);
    return expected.isLinearizable;
  });
  expect(new Set(verdicts).size).toBe(2);
});
