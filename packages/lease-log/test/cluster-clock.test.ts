import { expect, it } from "vitest";
import { silentLogger } from "../src/driver/clock.ts";
import { ClusterClock } from "../src/integrity/cluster-clock.ts";

const NOW = 1_800_000_000_000;
const YEAR = 31_536_000_000;

/** Each round gives the errors of the own clock and of the others'. Returns the error of the time after the last. */
async function timeAfter(rounds: readonly (readonly number[])[], roundTripMs = 0) {
  let errors: readonly number[] = [];
  let elapsedMs = 0;
  const wall = (member: number) => NOW + elapsedMs + (errors[member] as number);
  const call = async (peer: string) => {
    elapsedMs += roundTripMs;
    return wall(Number(peer));
  };
  const clocks = { clock: { now: () => elapsedMs }, wallClock: () => wall(0) };
  const clock = new ClusterClock({ ...clocks, logger: silentLogger, call: call as never, others: () => [] });
  for (errors of rounds) {
    for (let peer = 1; peer < errors.length; peer++) await clock.read(String(peer));
    elapsedMs += 5000;
  }
  const { nowMs, isConfirmed } = clock.time();
  return [nowMs - NOW - elapsedMs, isConfirmed];
}

// biome-ignore format: a table
it.each<[string, number[][], number, boolean]>([
  ["a lone clock is used, unconfirmed", [[YEAR]], YEAR, false],
  ["a clock that another agrees with is used", [[300, 0, YEAR]], 300, true],
  ["a clock that is wrong from the start is outvoted", [[-YEAR, 0, 0]], 0, true],
  ["of two that never agreed, the earlier is used", [[YEAR, 0]], 0, false],
  ["a jump is ignored before anybody was asked", [[0, 0], [YEAR]], 0, true],
  ["a jump that the only other member denies is ignored", [[0, 0], [-YEAR, 0]], 0, false],
  ["the other member's jump is ignored", [[0, 0], [0, -YEAR]], 0, true],
  ["a jump of all clocks is followed", [[0, 0], [YEAR, YEAR]], YEAR, true],
])("%s", async (_, rounds, errorMs, isConfirmed) => {
  expect(await timeAfter(rounds)).toEqual([errorMs, isConfirmed]);
});

it("a reading that took long is not used", async () => {
  expect(await timeAfter([[0, 0, 0]], 8000)).toEqual([0, false]);
});
