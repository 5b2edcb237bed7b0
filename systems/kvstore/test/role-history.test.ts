import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { RoleHistory } from "../src/node/role-history.ts";

let roles: RoleHistory;
beforeEach(() => {
  vi.useFakeTimers();
  roles = new RoleHistory("a");
  roles.record({ role: "primary", primary: "a" });
  roles.record({ role: "replica", primary: undefined });
});
afterEach(() => vi.useRealTimers());

it("a former primary may be taken for one until 30 seconds after it knows its successor", () => {
  vi.advanceTimersByTime(60_000);
  roles.record({ role: "replica", primary: "b" });
  vi.advanceTimersByTime(29_000);
  expect(roles.mayBeTakenForPrimary).toBe(true);
  vi.advanceTimersByTime(1000);
  roles.record({ role: "replica", primary: "c" });
  expect([roles.mayBeTakenForPrimary, roles.isSettling]).toEqual([false, true]);
});

it("clients wait for a successor for one second at most", async () => {
  const { successor } = roles;
  vi.advanceTimersByTime(1000);
  await expect(successor).resolves.toBeUndefined();
  expect(roles.successor).toBeUndefined();
});
