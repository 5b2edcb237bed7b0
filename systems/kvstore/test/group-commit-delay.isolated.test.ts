import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { GroupCommitDelay } from "../src/server/group-commit-delay.ts";
import { Proposer } from "../src/server/proposer.ts";
import { decodeEntry } from "../src/store/entry.ts";
import { NO_LIMITS } from "../src/store/meter.ts";
import { operation } from "../src/store/operations.ts";

describe("a group commit", () => {
  it("waits for the clients of the last commit to write again, for up to half of that commit's duration", () => {
    const delay = new GroupCommitDelay();
    delay.ended(50, 1000, 1004);
    expect(delay.leftMs(1, 1004)).toBe(2);
    expect(delay.leftMs(49, 1005)).toBe(1);
    expect(delay.leftMs(50, 1005)).toBe(0);
    expect(delay.leftMs(49, 1006)).toBe(0);
  });

  it("does not wait if there is a single client, or long after the last commit", () => {
    const delay = new GroupCommitDelay();
    delay.ended(1, 1000, 1004);
    expect(delay.leftMs(1, 1004)).toBe(0);
    delay.ended(50, 1000, 1004);
    expect(delay.leftMs(1, 5000)).toBe(0);
  });

  it("waits at most 5 ms after a slow commit, and not at all after a fast one", () => {
    const delay = new GroupCommitDelay();
    delay.ended(50, 1000, 9000);
    expect(delay.leftMs(1, 9000)).toBe(5);
    delay.ended(50, 1000, 1001);
    expect(delay.leftMs(1, 1001)).toBe(0);
  });

  it("stops waiting while clients do not write again in time, and resumes once they do", () => {
    const delay = new GroupCommitDelay();
    const waitsAfter = (batches: number) =>
      Array.from({ length: batches }, () => {
        delay.ended(50, 1000, 1004);
        return delay.leftMs(1, 1004) > 0;
      });
    expect(waitsAfter(1)).toEqual([true]);
    delay.waited(false);
    expect(waitsAfter(2)).toEqual([false, true]);
    delay.waited(false);
    expect(waitsAfter(4)).toEqual([false, false, false, true]);
    for (let i = 0; i < 20; i++) delay.waited(false);
    expect(waitsAfter(64).indexOf(true)).toBe(63);
    delay.waited(true);
    expect(waitsAfter(2)).toEqual([true, true]);
  });
});

describe("the writes of several clients", () => {
  const write = (sizeBytes: number) => [operation("append", "key", Buffer.alloc(sizeBytes))];

  /** A server whose last batch answered three clients after 8 ms. `batches` has the number of writes in each batch. */
  async function afterRound() {
    const batches: number[] = [];
    let finish: (replies: unknown) => void = () => {};
    const propose = (entry: Uint8Array) => {
      batches.push(decodeEntry(Buffer.from(entry)).operations.length);
      return new Promise((resolve) => {
        finish = resolve;
      });
    };
    const store = {
      timeMs: 0,
      clockMs: Date.now,
      fill: 0,
      maxOperations: 1000,
      reader: () => ({ get: () => undefined }),
      freezeClock: () => {},
      scratch: () => expect.fail("nothing is planned"),
    };
    const proposer = new Proposer(
      { propose, readBarrier: async () => {}, isReplaying: () => false },
      store,
      () => null,
      NO_LIMITS,
      {
        prepareEntry: () => expect.fail("nothing is long"),
      },
    );
    const send = (sizeBytes: number) =>
      proposer.propose(write(sizeBytes), { acknowledged: () => {}, failed: expect.fail });
    for (let i = 0; i < 3; i++) send(1);
    await vi.advanceTimersByTimeAsync(8);
    finish([]);
    await vi.advanceTimersByTimeAsync(0);
    return { batches, send };
  }

  beforeEach(() => void vi.useFakeTimers({ toFake: ["performance", "setImmediate", "setTimeout", "clearTimeout"] }));
  afterEach(() => void vi.useRealTimers());

  it("are held for a group commit, which starts even if some clients do not write again", async () => {
    const { batches, send } = await afterRound();
    send(1);
    await vi.advanceTimersByTimeAsync(1);
    expect(batches).toEqual([3]);
    await vi.advanceTimersByTimeAsync(5);
    expect(batches).toEqual([3, 1]);
  });

  it("do not wait for other clients once they fill a batch", async () => {
    const { batches, send } = await afterRound();
    send(300_000);
    await vi.advanceTimersByTimeAsync(1);
    expect(batches).toEqual([3, 1]);
  });
});
