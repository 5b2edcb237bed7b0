import { expect, it } from "vitest";
import { TimeThrottle } from "../../src/chain/time-throttle.ts";

it("TimeThrottle limits callers to a share of a thread's time, and runs them in order", async () => {
  let time = 0;
  const throttle = new TimeThrottle({
    share: 0.1,
    now: () => time,
    wait: async (ms) => {
      time += ms;
    },
  });
  const take = (ms) => () => {
    const start = time;
    time += ms;
    return start;
  };
  expect(await Promise.all([throttle.run(take(5)), throttle.run(take(1)), throttle.run(take(1))])).toEqual([0, 50, 60]);
  const failed = throttle.run(() => {
    time += 2;
    throw new TypeError("no");
  });
  await expect(failed).rejects.toThrow("no");
  expect(await throttle.run(take(0))).toBe(90);
  time = 500;
  expect(await throttle.run(take(0))).toBe(500);
});
