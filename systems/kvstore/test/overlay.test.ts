import { expect, it } from "vitest";
import { LONG, metered, NO_LIMITS, unlessLong, WorkMeter } from "../src/store/meter.ts";
import { Overlay } from "../src/store/overlay.ts";

const LIMITS = { ...NO_LIMITS, longSteps: 1000 };
const VALUE = Buffer.alloc(1);

function change(overlay: Overlay, from: number, count: number): void {
  for (let n = from; n < from + count; n++) overlay.set(Buffer.from(`k${n}`), VALUE);
}

/** What the thread that serves clients gets for the first changed key. */
const firstKey = (overlay: Overlay) =>
  unlessLong(LIMITS, () => metered(new WorkMeter(LIMITS), () => String(overlay.within().next().value.key)));

it("a walk that would first have to sort very many changes counts as long, and one that need not does not", () => {
  const overlay = new Overlay();
  change(overlay, 0, 100);
  expect(firstKey(overlay)).toBe("k0");
  change(overlay, 100, 2000);
  expect(firstKey(overlay)).toBe(LONG);
  overlay.within().next();
  change(overlay, 2100, 10);
  expect(firstKey(overlay)).toBe("k0");
});

it("the first walk over very many changes counts as long", () => {
  const overlay = new Overlay();
  change(overlay, 0, 2000);
  expect(firstKey(overlay)).toBe(LONG);
});
