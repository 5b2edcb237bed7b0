import { describe, expect, it } from "vitest";
import { ExpiryHeap, type HeapEntry } from "../src/store/memtable/expiry-heap.ts";
import { seededRandom } from "./support/seeded-random.ts";

/** A heap over a plain map. The map decides which entries are current. */
function dueOver(current: Map<string, number>) {
  const due = new ExpiryHeap((id, expiresAt) => current.get(id) === expiresAt);
  const set = (id: string, expiresAt: number) => {
    current.set(id, expiresAt);
    due.add({ id, expiresAt }, current.size);
  };
  return { due, set };
}

const sorted = (current: Map<string, number>, time: number) =>
  [...current]
    .filter(([, expiresAt]) => expiresAt < time)
    .sort(([a, x], [b, y]) => x - y || (a < b ? -1 : 1))
    .map(([id]) => id);

describe("the heap of expiring keys", () => {
  it("yields keys by expiry, then by name, and reflects updates and removals", () => {
    const current = new Map<string, number>();
    const { due, set } = dueOver(current);
    const pick = seededRandom(7);
    for (let i = 0; i < 3000; i++) {
      if (pick(4) === 0) current.delete(`k${pick(200)}`);
      else set(`k${pick(200)}`, pick(50));
      if (i % 100 > 0) continue;
      const time = pick(60);
      expect([...due.before(time)].map(({ id }) => id)).toEqual(sorted(current, time));
      const [after, ...rest] = [...due.before(time)].slice(pick(20));
      if (after) expect([...due.before(time, after)]).toEqual(rest);
    }
  });

  it.each(["deleted", "skipped"])("does not look again at the keys that earlier scans have %s", (how) => {
    const current = new Map(Array.from({ length: 2000 }, (_, i) => [`k${i}`, i]));
    let lookups = 0;
    const due = new ExpiryHeap((id, expiresAt) => ++lookups > 0 && current.get(id) === expiresAt);
    for (const [id, expiresAt] of current) due.add({ id, expiresAt }, current.size);
    let after: HeapEntry | undefined;
    for (let time = 10; time <= 2000; time += 10) {
      const taken = [...due.before(time, after)];
      expect(taken).toHaveLength(10);
      if (how === "skipped") after = taken.at(-1);
      else for (const { id } of taken) current.delete(id);
    }
    expect(lookups).toBeLessThan(3 * 2000);
  });

  it("does not accumulate entries for a key that is set repeatedly", () => {
    const { due, set } = dueOver(new Map());
    for (let i = 0; i < 100_000; i++) set("same", i);
    expect(due.size).toBeLessThan(200);
    expect([...due.before(1e9)]).toEqual([{ id: "same", expiresAt: 99_999 }]);
  });
});
