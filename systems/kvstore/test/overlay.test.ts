import { expect, it } from "vitest";
import { Overlay } from "../src/store/memtable/overlay.ts";
import { LONG, metered, unlessLong, WorkMeter } from "../src/store/meter.ts";

const LIMITS = { maxBytes: 1 << 28, maxSteps: 4_000_000, longSteps: 100_000 };
const VERY_MANY = 101_000;
const VALUE = Buffer.alloc(1);

function change(overlay: Overlay, from: number, count: number): Overlay {
  for (let n = from; n < from + count; n++) overlay.set(Buffer.from(`k${n}`), VALUE);
  return overlay;
}

/** What the thread that serves clients gets for the first changed key. */
const firstKey = (overlay: Overlay) =>
  unlessLong(LIMITS, () => metered(new WorkMeter(LIMITS), () => String(overlay.within().next().value.key)));

it("a memtable scan is too slow for the main thread only if it must first sort very many changes", () => {
  const overlay = change(new Overlay(), 0, 100);
  expect(firstKey(overlay)).toBe("k0");
  expect(firstKey(change(overlay, 100, VERY_MANY))).toBe(LONG);
  overlay.within().next();
  expect(firstKey(change(overlay, 100 + VERY_MANY, 10))).toBe("k0");
});

it.each([
  ["the store's", false, LONG],
  ["a dry run's own", true, "k0"],
])("sorting a large memtable counts as slow work, except in a dry run: %s", (_, isScratch, outcome) => {
  expect(firstKey(change(new Overlay({ isScratch }), 0, VERY_MANY))).toBe(outcome);
});
