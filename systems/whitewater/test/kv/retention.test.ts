import { afterEach, expect, it, vi } from "vitest";
import { createKv } from "../../src/kv/kv.ts";
import { Retention } from "../../src/kv/retention.ts";
import { localRaft } from "./local-raft.ts";

afterEach(() => {
  vi.useRealTimers();
});

it("time-based retention returns each revision once, when it is old enough to compact", () => {
  const retention = new Retention(1000);
  const named: [number, number][] = [];
  for (let now = 0; now <= 1300; now += 50) {
    const revision = retention.revisionToCompact(now, 2 + now / 50);
    if (revision !== undefined) named.push([now, revision]);
  }
  expect(named).toEqual([
    [1000, 2],
    [1100, 4],
    [1200, 6],
    [1300, 8],
  ]);
});

it("auto-compaction runs only on the leader, and keeps the history within the retention period", async () => {
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
  let now = 0;
  const { raft, store, status } = localRaft();
  const kv = createKv({ raft, store, keptHistoryMs: 60_000, nowMs: () => now });
  const advance = (ms: number): void => {
    now += ms;
    vi.advanceTimersByTime(250);
  };
  await kv.put({ key: "a", value: Buffer.from("old") });
  advance(0);
  await kv.put({ key: "a", value: Buffer.from("new") });
  advance(6000);
  status.role = "follower";
  advance(54_000);
  expect(store.compactRevision).toBe(-1);
  status.role = "leader";
  await kv.put({ key: "a", value: Buffer.from("recent") });
  advance(6000);
  expect([store.compactRevision, store.revision]).toEqual([3, 4]);
  kv.stop();
});
