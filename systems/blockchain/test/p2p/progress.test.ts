/** When a node counts as still catching up. The tests pass the time in. */
import { describe, expect, it } from "vitest";
import type { ChainEntry } from "../../src/chain/types.ts";
import { SyncProgress } from "../../src/p2p/sync/progress.ts";

const MINUTE_MS = 60_000;
const entry = (height: number): ChainEntry => ({ height, work: BigInt(height), isInvalid: false }) as ChainEntry;
const view = (tip: number, best: number, ...peers: readonly number[]) => ({
  chain: { tip: entry(tip), bestHeader: entry(best) },
  peers: peers.map((height) => ({ isReady: true, best: entry(height) })),
});

function progress(...steps: readonly (readonly [atMs: number, seen: ReturnType<typeof view>])[]): SyncProgress {
  const made = new SyncProgress(0);
  for (const [atMs, seen] of steps) made.update(seen, atMs);
  return made;
}

describe("a node reports that it is syncing", () => {
  it("while a peer is more than a few blocks ahead", () => {
    const at = progress();
    expect([view(5, 9, 9), view(5, 8, 8), view(9, 9, 3)].map((seen) => at.isSyncing(seen, 0))).toEqual([
      true,
      false,
      false,
    ]);
  });

  it("only if blocks are missing, not if it merely has no peers or no new blocks", () => {
    expect(progress().isSyncing(view(0, 0), 1e9)).toBe(false);
    expect(progress().isSyncing(view(7, 7, 7), 1e9)).toBe(false);
  });

  it("indefinitely if it has no peers, and starts with headers whose blocks are missing", () => {
    const seen = view(246, 3044);
    expect(progress([0, seen]).isSyncing(seen, 1e9)).toBe(true);
  });

  it("until it has had peers for five minutes, none of which has the missing blocks", () => {
    const seen = view(246, 3044, 246);
    const at = progress([0, view(246, 3044)], [MINUTE_MS, seen]);
    expect([5, 6].map((minute) => at.isSyncing(seen, minute * MINUTE_MS))).toEqual([true, false]);
  });

  it("for five minutes if it loses all peers while blocks are missing, and was in sync before", () => {
    const at = progress([0, view(9, 9, 9)], [0, view(9, 40, 40)], [1, view(9, 40)]);
    expect([2, 6 * MINUTE_MS].map((ms) => at.isSyncing(view(9, 40), ms))).toEqual([true, false]);
    expect(at.isSyncing(view(9, 40, 9), 2)).toBe(false);
  });
});
