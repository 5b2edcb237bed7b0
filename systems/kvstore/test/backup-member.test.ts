import { expect, test } from "vitest";
import { chooseMember } from "../src/backup/members.ts";

const primary = (id, inSync, epoch = 2) => ({ id, role: "primary", epoch, inSync: [...inSync], staleMs: 0 });
/** By its own word, it is in sync. */
const replica = (id, staleMs) => ({ id, role: "replica", epoch: 2, inSync: [id], staleMs });

test.each([
  ["the in-sync replica with the newest data", [primary("a", "abc"), replica("b", 90), replica("c", 20)], "c"],
  ["the primary, not a replica that it has left out", [primary("a", "a"), replica("b", 4000)], "a"],
  ["the primary, not a replica that has just started on an old disk", [primary("a", "ab"), replica("b", null)], "a"],
  ["the primary of the later epoch", [primary("a", "ab", 1), primary("c", "c"), replica("b", 20)], "c"],
  ["a replica during a failover", [replica("b", 9000)], "b"],
  ["no replica that was cut off long ago", [replica("b", 3_600_000)], undefined],
  ["no member if all have old disks", [replica("a", null), replica("b", null)], undefined],
])("a backup copies %s", (_, statuses, id) => {
  expect(chooseMember(statuses.map((status) => ({ status })))?.status.id).toBe(id);
});
