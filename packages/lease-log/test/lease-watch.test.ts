import { expect, it } from "vitest";
import { LeaseWatch } from "../src/driver/lease-watch.ts";

it("LeaseWatch reports each renewal of the Lease once, and asks to save one to disk every 30 seconds", () => {
  const election = { observed: undefined };
  const told = [];
  let now = 0;
  const core = { isPrimarySilent: () => false, mayTakeEarly: () => false, isUndisputed: () => true };
  const submit = ({ observed, shouldPersist }) => told.push([observed.renewal, shouldPersist]);
  const watch = new LeaseWatch(election, { now: () => now }, submit, core);
  watch.check();
  expect(told).toEqual([]);
  for (let renewal = 1; renewal <= 5; renewal++, now += 10_000) {
    election.observed = { holder: "a", epoch: 1, renewal, annotations: {} };
    watch.check();
    watch.check();
  }
  expect(told).toEqual([
    [1, true],
    [2, false],
    [3, false],
    [4, true],
    [5, false],
  ]);
});
