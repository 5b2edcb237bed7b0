/** A member returns over a slow link: the leader writes several snapshots in the time that it takes to send one. */
import { describe, expect, it } from "vitest";
import { runReturn } from "./sim/world.ts";

const SLOW = { snapshotEntries: 15, transferMs: 1800 };

describe.each([1, 2, 3, 4, 5])("a lagging follower (seed %i)", (seed) => {
  it("catches up after one snapshot while clients write", () => {
    const { snapshotsSent, lag, problems } = runReturn({ ...SLOW, seed, catchUpEntries: 1000 });
    expect(problems).toEqual([]);
    expect(snapshotsSent).toBe(1);
    expect(lag).toBeLessThan(10);
  });

  it.each([
    ["entries", { catchUpEntries: 10 }],
    ["bytes", { catchUpEntries: 1000, catchUpBytes: 800 }],
  ])(
    "gets repeated snapshots if it needs more %s than the leader may retain, and the leader's log stays short",
    (_, limits) => {
      const { snapshotsSent, longestLog, problems } = runReturn({ ...SLOW, seed, ...limits });
      expect(problems).toEqual([]);
      expect(snapshotsSent).toBeGreaterThan(2);
      // The longest tail, the limit, the entries between two snapshots, and those on their way.
      expect(longestLog).toBeLessThan(30 + 10 + 15 + 15);
    },
  );
});
