import { expect, it, vi } from "vitest";
import { readBack, readBackAtMembers } from "../src/load.ts";

vi.mock("node:timers/promises", () => ({ setTimeout: async () => {} }));

/** Reads 50 keys back with one client. */
async function readWith(isAnswered: (key: string) => boolean) {
  const history = Array.from({ length: 50 }, (_, n) => ({ key: `k${n}` }));
  const asked = new Set<string>();
  const perform = async (key: string) => {
    asked.add(key);
    return { kind: isAnswered(key) ? "done" : "refused" };
  };
  const plugin = { connect: () => ({ perform, close() {} }) };
  return {
    asked,
    unread: await readBack({ plugin, recorder: { history, now: () => 0, noteFailure() {} }, clients: 1 }),
  };
}

it("readBack gives up on a system that answers nothing, and reports all keys as unread", async () => {
  const { asked, unread } = await readWith(() => false);
  expect(asked.size).toBe(3);
  expect(unread).toHaveLength(50);
});

it("readBack goes on after single keys that can't be read", async () => {
  expect((await readWith((key) => !key.endsWith("7"))).unread).toEqual(["k47", "k37", "k27", "k17", "k7"]);
});

it.each([
  [10, 100],
  [1500, 10],
])("a member whose reads take %i ms is asked for %i keys", async (readMs, count) => {
  const history: unknown[] = [];
  const lastWrites = new Map(Array.from({ length: 100 }, (_, n) => [`k${n}`, {}]));
  await readBackAtMembers({
    plugin: { connectTo: () => ({ perform: async () => ({ kind: "done" }), close() {} }) },
    access: { members: () => [{ name: "db-0" }] },
    recorder: { history, lastWrites, now: () => history.length * readMs },
  });
  expect(history).toHaveLength(count);
});
