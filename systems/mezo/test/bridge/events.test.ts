import { describe, expect, it } from "vitest";
import { LockedEvents } from "../../src/bridge/events.ts";

const event = (sequence, amount = 5n) => ({ sequence: BigInt(sequence), recipient: "aa", amount, block: sequence });
const numbers = (events) => events.map(({ sequence }) => Number(sequence));

describe("stored AssetsLocked events", () => {
  it("are sorted and deduplicated, whatever their first sequence number is", () => {
    const events = new LockedEvents();
    expect(events.add([event(9), event(7), event(8), event(8)])).toBe(3);
    expect(events.add([event(8), event(9), event(10)])).toBe(1);
    expect(events.add([event(3)])).toBe(0);
    expect(numbers(events.range(undefined, undefined, 100))).toEqual([7, 8, 9, 10]);
  });

  it("refuse a whole batch that has a gap or a conflicting sequence number", () => {
    const events = new LockedEvents();
    events.add([event(1), event(2)]);
    expect(() => events.add([event(3), event(5)])).toThrow("number 5 follows 3");
    expect(() => events.add([event(3), event(2, 6n)])).toThrow("two different locks with the number 2");
    expect(numbers(events.range(undefined, undefined, 100))).toEqual([1, 2]);
  });

  it.each([
    [undefined, undefined, [5, 6, 7]],
    [6n, undefined, [6, 7, 8]],
    [1n, 6n, [5]],
    [7n, 900n, [7, 8]],
    [9n, 10n, []],
    [1n, 2n, []],
  ])("return for the range [%s, %s) with a limit of three: %s", (start, end, expected) => {
    const events = new LockedEvents();
    events.add([event(5), event(6), event(7), event(8)]);
    expect(numbers(events.range(start, end, 3))).toEqual(expected);
  });

  it("are trimmed to the newest, at most 10% above the limit", () => {
    const events = new LockedEvents(100);
    for (let sequence = 1; sequence <= 1000; sequence++) {
      events.add([event(sequence)]);
      expect(events.size).toBeLessThanOrEqual(110);
    }
    expect(events.size).toBeGreaterThanOrEqual(100);
    expect(numbers(events.range(1000n, undefined, 5))).toEqual([1000]);
  });
});
