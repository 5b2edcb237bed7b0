import { Random } from "@coracle/sim";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { GroupCommitDelay } from "../src/server/group-commit-delay.ts";
import { Proposer } from "../src/server/proposer.ts";
import { operation } from "../src/store/apply/operations.ts";
import { decodeEntry } from "../src/store/encoding/entry.ts";
import { NO_LIMITS } from "../src/store/meter.ts";

/** The mean time until a write is answered, in commits. `thinkMs` says when a client writes again, if it does. */
function meanLatency(commitMs: number, firstWrites: number[], thinkMs?: (client: number) => number): number {
  const delay = new GroupCommitDelay();
  const writes = firstWrites.map((at, client) => ({ at, client }));
  let reportedUntil = -1;
  const due = (now: number) => {
    const queued = writes.filter(({ at }) => at <= now);
    for (const { at } of queued) if (at > reportedUntil) delay.arrived(at);
    reportedUntil = now;
    return queued;
  };
  const latencies: number[] = [];
  for (let now = 0; now < 200 * commitMs; now += commitMs / 50) {
    if (due(now).length === 0) continue;
    const readyAt = now;
    while (delay.leftMs(due(now).length, now) > 0) now += commitMs / 50;
    const batch = due(now);
    if (now > readyAt) delay.waited(batch.length, now);
    now += commitMs;
    delay.committed(commitMs);
    delay.ended(batch.length, due(now).length - batch.length, now);
    for (const write of batch) {
      latencies.push(now - write.at);
      write.at = now + (thinkMs?.(write.client) ?? Infinity);
    }
  }
  return latencies.reduce((sum, each) => sum + each) / latencies.length / commitMs;
}

describe.each([4, 20, 80])("with commits of %i ms", (commitMs) => {
  const scattered = (count: number, commits: number) => {
    const random = new Random(1);
    return Array.from({ length: count }, () => commits * commitMs * random.next());
  };

  it("clients that read for a third of that before each write share one commit", () => {
    expect(meanLatency(commitMs, scattered(50, 2), (client) => commitMs * (0.3 + client / 1000))).toBeLessThan(1.1);
  });

  it.each([1, 5, 25, 45, 49])("clients share one commit again after a pause has split off %i of 50", (late) => {
    const firstWrites = Array.from({ length: 50 }, (_, client) => (client < late ? commitMs / 2 : 0));
    expect(meanLatency(commitMs, firstWrites, (client) => commitMs * (0.6 + client / 1000))).toBeLessThan(1.1);
  });

  it("one slow client hardly delays the others", () => {
    expect(meanLatency(commitMs, scattered(50, 2), (client) => commitMs * (client ? 0.1 : 0.9))).toBeLessThan(1.25);
  });

  it.each([1, 3, 10])("%i independent writes per commit wait for about half a commit, as without a delay", (rate) => {
    expect(meanLatency(commitMs, scattered(200 * rate, 200))).toBeLessThan(1.6);
  });

  it("a single client never waits", () => {
    expect(meanLatency(commitMs, [0], () => commitMs / 2)).toBeLessThan(1.03);
  });
});

describe("a group commit", () => {
  it.each([
    [[4, 9000], 4],
    [[9000, 9000], 100],
    [[0.5, 0.5], 0],
  ])("after commits of %j ms waits at most %i ms", (commitsMs, maxMs) => {
    const delay = new GroupCommitDelay();
    for (const commitMs of commitsMs) delay.committed(commitMs);
    delay.ended(50, 0, 1000);
    expect(delay.leftMs(0, 1000)).toBe(maxMs);
    expect(delay.leftMs(1, 1000 + maxMs)).toBe(0);
  });

  it("stops waiting while clients do not write again in time, and resumes once they do", () => {
    const delay = new GroupCommitDelay();
    const waitsAfter = (batches: number) =>
      Array.from({ length: batches }, () => {
        delay.committed(4);
        delay.ended(50, 0, 1004);
        return delay.leftMs(1, 1004) > 0;
      });
    expect(waitsAfter(1)).toEqual([true]);
    delay.waited(1, 1008);
    expect(waitsAfter(2)).toEqual([false, true]);
    delay.waited(1, 1008);
    expect(waitsAfter(4)).toEqual([false, false, false, true]);
    for (let i = 0; i < 20; i++) delay.waited(1, 1008);
    expect(waitsAfter(64).indexOf(true)).toBe(63);
    delay.waited(50, 1005);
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
    finish([1, 2, 3]);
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
    await vi.advanceTimersByTimeAsync(8);
    expect(batches).toEqual([3, 1]);
  });

  it("do not wait for other clients once they fill a batch", async () => {
    const { batches, send } = await afterRound();
    send(300_000);
    await vi.advanceTimersByTimeAsync(1);
    expect(batches).toEqual([3, 1]);
  });
});
