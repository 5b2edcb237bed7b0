import { ManualClock } from "@coracle/testing";
import { expect, it } from "vitest";
import { CpuPressure } from "../src/cpu-pressure.ts";
import { LatencyMonitor } from "../src/slow-members/monitor.ts";

/** Each stretch is so many seconds, and the wait in each of them. */
function pressureAfter(...stretches: [seconds: number, waitMs: number][]): CpuPressure {
  const pressure = new CpuPressure();
  let [atMs, totalMs] = [9000, 7000];
  pressure.record(atMs, totalMs);
  for (const waitMs of stretches.flatMap(([seconds, each]) => Array(seconds).fill(each))) {
    atMs += 1000;
    totalMs += waitMs;
    pressure.record(atMs, totalMs);
  }
  return pressure;
}

it("a short wait makes background work give way, but is not reported as lasting", () => {
  expect(pressureAfter([3, 900])).toMatchObject({ isStarved: true, recent: 0.9, sustained: 0.09 });
});

it("a lasting wait is reported, and forgotten half a minute after its end", () => {
  expect(pressureAfter([100, 900], [10, 0])).toMatchObject({ isStarved: false, sustained: 0.6 });
  expect(pressureAfter([100, 900], [30, 0]).sustained).toBe(0);
});

it.each([
  [false, "slow"],
  [true, "fast"],
])("if starved is %s, a member whose syncs return late is judged %s", (isStarved, state) => {
  const clock = new ManualClock();
  const monitor = new LatencyMonitor({
    id: "a",
    clock,
    group: () => ({ members: ["a", "b", "c"], leader: "a", lastIndex: clock.now() }),
    sync: (done) => clock.after(170, () => done(true)),
    ping: (_peer, _own, done) => done({ syncMs: 5, roundTripMs: {}, lagMs: 0 }),
    isStarved: () => isStarved,
  });
  monitor.start();
  clock.advance(10_000);
  expect(monitor.verdicts.get("a")?.state).toBe(state);
});
