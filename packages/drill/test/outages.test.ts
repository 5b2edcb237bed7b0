import { expect, it } from "vitest";
import { FailureLog, outageSentences, outagesOf } from "../src/outages.ts";
import { AdaptiveLimit, slownessOf, timeLimitMs, timeoutAfter } from "../src/time-limit.ts";

/** A write every 100 ms for five minutes, but none within the gaps, which are in seconds. */
function sentencesFor(gaps: number[][], faults: object[]): string {
  const times = Array.from({ length: 3000 }, (_, n) => 100 * n);
  const writes = times.filter((ms) => !gaps.some(([from, to]) => ms > 1000 * from && ms < 1000 * to));
  return outageSentences(outagesOf(writes, 300_000, faults)).replace(
    " The longest time without an acknowledged write was ",
    "",
  );
}

const kill = { fault: "kill", atMs: 10_050, recoveredMs: 30_000, electedMs: 950 };

it.each([
  ["one that a fault began", [[10, 13]], [kill], "3000 ms."],
  ["the gaps of a light load", [], [kill], "100 ms."],
  [
    "one between faults",
    [
      [10, 13],
      [60, 190],
    ],
    [kill],
    "130000 ms. No fault explains it.",
  ],
  ["one that began long before the fault", [[5, 13]], [kill], "8000 ms. No fault explains it."],
  ["one that lasts to the end", [[280, 400]], [kill], "20000 ms. No fault explains it."],
  [
    "a shorter one between faults",
    [
      [10, 18],
      [60, 63],
    ],
    [kill],
    "8000 ms. No fault explains another of 3.0 s.",
  ],
  [
    "one that outlasts the election",
    [[10, 35]],
    [kill],
    "25000 ms. It went on for 24.0 s after the election under kill.",
  ],
  [
    "one in the preparation of a fault",
    [[60, 190]],
    [{ fault: "snapshot", atMs: 200_000, preparedMs: 145_000, recoveredMs: 1000 }],
    "130000 ms, while snapshot was being prepared. No fault explains it.",
  ],
])("the verdict on outages, for %s", (_, gaps, faults, expected) => {
  expect(sentencesFor(gaps, faults)).toBe(expected);
});

it("a stretch of failures ends only after a write, and has its own commonest errors", () => {
  const log = new FailureLog();
  log.add(1000, "MOVED", 900);
  log.add(5000, "No answer from port 1.", 900);
  log.add(5100, "No answer from port 2.", 900);
  log.add(9000, "READONLY", 8000);
  expect(log.stretches()).toEqual([
    {
      fromMs: 1000,
      toMs: 5100,
      count: 3,
      errors: [
        { reason: "No answer from port 1.", count: 2 },
        { reason: "MOVED", count: 1 },
      ],
    },
    { fromMs: 9000, toMs: 9000, count: 1, errors: [{ reason: "READONLY", count: 1 }] },
  ]);
});

/** One client calls until `untilMs`. Returns the time limit of each call, without repetitions. */
function limitsAt(access: object, limit: AdaptiveLimit, fromMs: number, untilMs: number, answerMs: number): number[] {
  const limits = new Set<number>();
  for (let now = fromMs; now < untilMs;) {
    const [calledAt, limitMs] = [now, timeLimitMs(access)];
    limits.add(limitMs);
    now += Math.min(limitMs, answerMs);
    if (answerMs < limitMs) limit.noteAnswer(calledAt, now);
    else limit.noteFailure(calledAt, now);
  }
  return [...limits];
}

it("time limits grow until a slow server can answer, and shrink when it is quick again", () => {
  const access = { roundTripMs: 5 };
  const limit = new AdaptiveLimit(access);
  expect(limitsAt(access, limit, 0, 100_000, 5000)).toEqual([1000, 2000, 4000, 8000]);
  expect(limitsAt(access, limit, 105_000, 130_000, 10)).toEqual([8000, 4000, 2000, 1000]);
  expect(limitsAt(access, limit, 130_000, 500_000, Infinity).at(-1)).toBe(30_000);
});

it("a service with a long round trip gets up to four times as long to recover", () => {
  expect([undefined, 150, 250, 5000].map((roundTripMs) => slownessOf({ roundTripMs }))).toEqual([1, 1, 2, 4]);
});

it("time limits stay if calls are refused at once, or if others are answered", () => {
  const access = { roundTripMs: 5 };
  const limit = new AdaptiveLimit(access);
  limit.noteFailure(60_000, 60_010);
  limit.noteAnswer(61_000, 61_010);
  limit.noteFailure(61_000, 62_000);
  expect(timeLimitMs(access)).toBe(1000);
});

it("a service whose election took 40 s gets more than 75 s for its next recovery", () => {
  const timeouts = [0, 5000, 40_000, 94_000].map((downtimeMs) => timeoutAfter(downtimeMs, 75_000));
  expect(timeouts).toEqual([75_000, 75_000, 160_000, 300_000]);
});
