/** What a follower by scan copies next. */
import { expect, it } from "vitest";
import { Changes } from "../src/migration/scan/changes.ts";

it("one busy consumer costs 100 copies of streams a second, and a cutover gets the rest at once", () => {
  const changes = new Changes();
  for (let i = 0; i < 2000; i++) changes.setHasGroups(`0 stream-${i}`, true);
  let copies = 0;
  for (let second = 0; second < 50; second++) {
    changes.observe({ cmdstat_xack: `calls=${second}` }, second * 1000);
    copies += changes.take(2000, second * 1000).length;
  }
  expect(copies).toBe(4000);
  expect(changes.takeAll()).toHaveLength(2000);
});

it("writes whose class of events has never arrived lead to a scan, unless they changed nothing", () => {
  const changes = new Changes();
  const observe = (sets: number, pops: number) =>
    changes.observe(
      { cmdstat_setex: `calls=${sets}`, cmdstat_brpop: `calls=${pops}`, rdb_changes_since_last_save: `${sets}` },
      0,
    );
  changes.hear("expired");
  observe(1, 1);
  observe(1, 2);
  expect([changes.unheard, changes.scanReason]).toEqual([[], undefined]);
  observe(2, 2);
  expect([changes.unheard, changes.scanReason]).toEqual([["SETEX"], "it sends no notifications for SETEX"]);
  changes.hear("incrby");
  expect(changes.unheard).toEqual([]);
});
