/** Shows with small inputs what large ones do. */
import { onTestFinished, vi } from "vitest";
import { limits } from "../../../src/limits/limits.ts";
import { TimeSlicer } from "../../../src/time-slices.ts";

/** For this test, every slice ends at its first chance. */
export function shortSlices(): void {
  const spy = vi.spyOn(TimeSlicer.prototype, "isOver", "get").mockReturnValue(true);
  onTestFinished(() => spy.mockRestore());
}

export function withLimits(small: Partial<typeof limits>): void {
  const before = { ...limits };
  Object.assign(limits, small);
  onTestFinished(() => void Object.assign(limits, before));
}

/** Counts how often the event loop runs during the work. `onTurn` is called each time. */
export async function turnsDuring<T>(work: () => Promise<T>, onTurn?: (turn: number) => void) {
  let turns = 0;
  const count = (): void => {
    turns++;
    onTurn?.(turns);
    next = setImmediate(count);
  };
  let next = setImmediate(count);
  const value = await work().finally(() => clearImmediate(next));
  return { value, turns };
}
