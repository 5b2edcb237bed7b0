import { ManualClock } from "@coracle/testing";
import { expect, it } from "vitest";
import { COPY_MS, CopyDeadline, MIN_BYTES_PER_SECOND } from "../../src/feed/copy-deadline.ts";

const MINUTE_MS = 60_000;

/** Sends at this share of the lowest speed for some hours, and then nothing. Returns the hour of the abort. */
async function hourOfAbort(share: number, hours: number): Promise<number> {
  const clock = new ManualClock(0);
  const deadline = new CopyDeadline(clock.after);
  async function* minutes() {
    while (!deadline.signal.aborted)
      yield { length: clock.now() < hours * COPY_MS ? 60 * share * MIN_BYTES_PER_SECOND : 0 };
  }
  for await (const _ of deadline.counted(minutes())) clock.advance(MINUTE_MS);
  return Math.ceil(clock.now() / COPY_MS);
}

it("a snapshot download runs as long as it keeps the minimum speed, and aborts within 2 hours of a stall", async () => {
  expect(await hourOfAbort(1, 10)).toBe(11);
  expect(await hourOfAbort(100, 10)).toBe(11);
});

it("a snapshot download that is too slow or never starts is aborted", async () => {
  expect(await hourOfAbort(0.1, 10)).toBe(2);
  expect(await hourOfAbort(0, 0)).toBe(1);
});
