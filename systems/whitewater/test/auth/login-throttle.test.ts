import { expect, it } from "vitest";
import { LoginThrottle } from "../../src/auth/login-throttle.ts";

function watched() {
  const clock = { now: 0 };
  const waits = [];
  const wait = async (ms) => {
    waits.push(ms);
    clock.now += ms;
  };
  return { clock, waits, throttle: new LoginThrottle({ nowMs: () => clock.now, wait }) };
}

it("the login throttle doubles a client's delay after each wrong password, and delays no other client", async () => {
  const { waits, throttle } = watched();
  for (let count = 0; count < 8; count++) {
    await throttle.waitForAttempt("here root");
    throttle.recordFailure("here root");
  }
  expect(waits).toEqual([100, 200, 400, 800, 1600, 3200, 5000]);
  await throttle.waitForAttempt("there root");
  expect(waits).toHaveLength(7);
  throttle.recordSuccess("here root");
  await throttle.waitForAttempt("here root");
  expect(waits).toHaveLength(7);
});

it("the login throttle refuses attempts that would wait too long, instead of queueing them", async () => {
  const { throttle, clock } = watched();
  for (let count = 0; count < 10; count++) throttle.recordFailure("here root");
  const at = clock.now;
  const attempts = Array.from({ length: 5 }, () => {
    clock.now = at;
    return throttle.waitForAttempt("here root");
  });
  const outcomes = await Promise.allSettled(attempts);
  expect(outcomes.map(({ status }) => status)).toContain("rejected");
  clock.now += 3_600_000;
  await throttle.waitForAttempt("here root");
});
