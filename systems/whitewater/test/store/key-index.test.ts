import { Random } from "@coracle/sim";
import { expect, it } from "vitest";
import { KeyIndex } from "../../src/store/key-index.ts";
import { OrderedKeys } from "../../src/store/ordered.ts";
import { sorted } from "../../src/store/sort.ts";
import { runInSlices } from "../../src/store/steps.ts";
import type { KeyVersion } from "../../src/store/version.ts";

it("the key index agrees with a Map under inserts and removals", () => {
  const random = new Random(1);
  const index = new KeyIndex();
  const twin = new Map<string, KeyVersion>();
  let wrong = 0;
  for (let step = 0; step < 200_000; step++) {
    const key = `k${Math.floor(random.next() * 10_000)}`;
    if (index.get(key) !== twin.get(key)) wrong++;
    if (random.chance(0.6)) {
      twin.set(key, { key } as KeyVersion);
      index.set(index.slotOf(key), twin.get(key));
    } else if (twin.delete(key)) index.remove(key);
  }
  expect(wrong).toBe(0);
});

it("the sorted index stays in order while whole ranges of keys are inserted and removed", () => {
  const random = new Random(2);
  const index = new KeyIndex();
  const ordered = new OrderedKeys(index);
  const twin = new Set<string>();
  for (let round = 0; round < 60; round++) {
    const from = Math.floor(random.next() * 5) * 1000;
    const isAdding = random.chance(0.55);
    for (let at = 0; at < 2000; at++) {
      const key = `k${10_000 + from + ((at * 7) % 2000)}`;
      if (isAdding && !twin.has(key)) {
        const slot = index.slotOf(key);
        index.set(slot, { key } as KeyVersion);
        ordered.insert(slot);
        twin.add(key);
      } else if (!isAdding && twin.delete(key)) {
        ordered.remove(key);
        index.remove(key);
      }
    }
    const [start, end] = [`k${10_000 + (round % 2) * 1500}`, "k15500"];
    const walked: string[] = [];
    ordered.walk(start, end, ({ key }) => walked.push(key) > 0);
    expect(walked.join()).toBe(
      [...twin]
        .filter((key) => key >= start && key < end)
        .sort()
        .join(),
    );
    expect(ordered.maxKeysIn(start, end)).toBeGreaterThanOrEqual(walked.length);
  }
});

it.each([0, 256, 257, 5000])("sorting %i items in steps gives what sorting at once gives", async (length) => {
  const items = Array.from({ length }, (_, at) => ({ at, rank: (at * 7919) % 50 }));
  const order = (a: { rank: number }, b: { rank: number }): number => a.rank - b.rank;
  expect(await runInSlices(sorted([...items], order))).toEqual(items.toSorted(order));
});
