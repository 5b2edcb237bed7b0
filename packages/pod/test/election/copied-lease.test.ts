import { expect, it } from "vitest";
import { acquired, recordOf, released, renewed } from "../../src/election/lease.ts";

const acquisition = { me: { name: "a", incarnation: "1" }, epoch: 1, durationMs: 1000, wallMs: 1, annotations: {} };
const created = (lease, uid: string) => ({ ...lease, metadata: { ...lease.metadata, uid } });

it("a saved Lease is a copy until somebody takes it", () => {
  const first = created(acquired(undefined, "lease", acquisition), "here");
  const copy = created(renewed(first, 2), "elsewhere");
  const leases = [first, renewed(first, 2), copy, released(copy, 3, undefined), acquired(copy, "lease", acquisition)];
  expect(leases.map((lease) => recordOf(lease).isCopy === true)).toEqual([false, false, true, true, false]);
});
