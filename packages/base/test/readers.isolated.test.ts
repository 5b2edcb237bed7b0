import { tmpdir } from "node:os";
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from "vitest";
import { MAX_SILENCE_MS, onReaderEnded, readerStats, watchStream, whileReading } from "../src/readers.ts";

beforeEach(() => void vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] }));
afterEach(() => {
  expect([readerStats().open, vi.getTimerCount()]).toEqual([0, 0]);
  vi.useRealTimers();
});

/** Yields 1 to `count`, and records whether it was closed. */
function source(count = Infinity) {
  let taken = 0;
  const iterator = {
    next: () => (++taken > count ? { done: true, value: undefined } : { done: false, value: taken }),
    return: vi.fn(() => ({ done: true })),
    [Symbol.iterator]: () => iterator,
  };
  return iterator;
}

it.each([0, 1, 3])("a stream of two chunks is released once if its consumer stops after %i reads", async (reads) => {
  const [chunks, release] = [source(2), vi.fn()];
  const stream = watchStream({ owner: "a backup" }, chunks, release);
  for (let i = 0; i < reads; i++) await stream.next();
  await stream.return();
  expect([chunks.return.mock.calls.length, release.mock.calls.length]).toEqual([1, 1]);
});

it("a stream whose source fails is released, and never ends as if it were whole", async () => {
  const [chunks, release] = [source(), vi.fn()];
  chunks.next = () => JSON.parse("damaged");
  const stream = watchStream({ owner: "a backup" }, chunks, release);
  for (let i = 0; i < 2; i++) await expect(stream.next()).rejects.toThrow(SyntaxError);
  expect(release).toHaveBeenCalledOnce();
});

it("a slow stream may take any time, but one that stalls is released without its consumer", async () => {
  const [release, log] = [vi.fn(), vi.fn()];
  onTestFinished(onReaderEnded(({ message }) => log(message)));
  const stream = watchStream({ owner: "a backup" }, source(), release);
  for (let i = 1; i <= 5; i++) {
    vi.advanceTimersByTime(MAX_SILENCE_MS - 1000);
    expect((await stream.next()).value).toBe(i);
  }
  await vi.advanceTimersByTimeAsync(MAX_SILENCE_MS);
  expect(release).toHaveBeenCalledOnce();
  expect(log.mock.calls).toEqual([["a backup was ended: nothing was read for 5 minutes"]]);
  await expect(stream.next()).rejects.toMatchObject({ code: "stalled" });
});

it("a stream that trickles is ended once the files have grown by more than the disk has left", async () => {
  let sizeBytes = 2 ** 52;
  const stream = watchStream({ owner: "a backup", files: { dir: tmpdir(), sizeBytes: () => sizeBytes } }, source());
  sizeBytes += 4096;
  vi.advanceTimersByTime(1000);
  await stream.next();
  sizeBytes *= 2;
  vi.advanceTimersByTime(1000);
  await expect(stream.next()).rejects.toMatchObject({ code: "disk" });
  expect(readerStats().ended.disk).toBe(1);
});

it("a sender that fails before its first read closes the chunks", async () => {
  const chunks = source();
  const sent = whileReading({ owner: "a snapshot" }, chunks, () => Promise.reject(new RangeError("unreachable")));
  await expect(sent).rejects.toThrow("unreachable");
  expect(chunks.return).toHaveBeenCalledOnce();
});

it("a sender that waits in vain for the last answer is ended", async () => {
  const sent = whileReading({ owner: "a snapshot" }, source(2), async (chunks, signal) => {
    for await (const _ of chunks);
    vi.advanceTimersByTime(MAX_SILENCE_MS);
    if (signal.aborted) throw new RangeError("aborted");
  });
  await expect(sent).rejects.toMatchObject({ code: "stalled" });
});
