import { expect, it, vi } from "vitest";
import { PermissionChecker } from "../../src/accounts/access.ts";
import { KeyRangeSet } from "../../src/accounts/ranges.ts";
import { Refused } from "../../src/refused.ts";
import { Leases } from "../../src/store/leases.ts";
import { authorizeLease } from "../../src/store/permission-checks.ts";

/** A lease with 1,000 keys, and a user who may write those that begin with b or d. */
function setUp() {
  const write = new KeyRangeSet([
    { begin: "b", end: "c" },
    { begin: "d", end: "e" },
  ]);
  const accounts = { isEnabled: true, revision: 1, permissions: { of: () => ({ write }) } };
  const access = new PermissionChecker(accounts as never, { user: "app", revision: 1 });
  const leases = new Leases();
  leases.grant(1n, 60);
  for (let i = 0; i < 1000; i++) leases.move(`b${i}`, 0n, 1n);
  return { write, leases, check: () => [...authorizeLease("write")(access, leases, { id: 1n })] };
}

it("a lease whose keys share a permission is read once, and then checked with one look-up", () => {
  const { write, leases, check } = setUp();
  check();
  leases.move("bz", 0n, 1n);
  const covers = vi.spyOn(write, "covers");
  expect(check()).toEqual([]);
  expect(covers).toHaveBeenCalledTimes(1);
});

it.each([[["a"]], [["c"]], [["d", "c"]]])("the last of the keys %j forbids the lease while it is attached", (keys) => {
  const { leases, check } = setUp();
  check();
  for (const key of keys) leases.move(key, 0n, 1n);
  expect(check).toThrow(Refused);
  leases.move(keys.at(-1)!, 1n, 0n);
  expect(check).not.toThrow();
});
