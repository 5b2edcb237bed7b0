import { expect, it } from "vitest";
import { handOverIfLeading } from "../src/node/hand-over.ts";

const members = [0, 1, 2].map((n) => ({ id: `id${n}`, name: `whitewater-${n}`, isLearner: false }));

it.each([
  ["id0", {}, "id1"],
  ["id1", {}, "id2"],
  ["id2", {}, "id0"],
  ["id0", { id1: { isActive: false } }, "id2"],
  ["id0", { id1: { matchIndex: 1 } }, "id2"],
])("the stopping leader %s, with %j, tries %s, and then lets Raft choose", async (id, traits, successor) => {
  const progress = members
    .filter((member) => member.id !== id)
    .map(({ id }) => ({ id, state: "replicate", matchIndex: 5000, isActive: true, ...traits[id] }));
  const tried: unknown[] = [];
  await handOverIfLeading({
    status: () => ({ id, role: "leader", members, progress, commitIndex: 5000 }),
    transferLeadership: (to) => Promise.reject(tried.push(to)),
  });
  expect(tried).toEqual([successor, undefined]);
});
