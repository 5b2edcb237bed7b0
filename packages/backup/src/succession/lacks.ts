/** Which writes of a store its successor lacks. Pure. */
import type { Catalogue, Tip } from "../catalogue/types.ts";
import type { Claim, Cut, Outcome, Promotions, ShardEnd } from "../format/promotions.ts";
import type { LackedWrites } from "./status.ts";
import { isEnding, isWithdrawn, outcomeOf } from "./who-serves.ts";

/** How much of a replaced store its successor has. If that descends from another store, it has nothing of this one. */
export function sharedWithSuccessor(records: Promotions, store: string, successor: Claim): Cut["shards"] {
  const claims = records.claim.filter((each) => !isEnding(each) && !isWithdrawn(records, each));
  // The successor may have been replaced in turn.
  const seen = new Set<Claim>();
  for (let claim: Claim | undefined = successor; claim && !seen.has(claim);) {
    seen.add(claim);
    const { store: child, atMs }: Claim = claim;
    const began: Claim | undefined = claims.findLast(
      (each) => each.store === child && outcomeOf(records.promoted, each),
    );
    const cut: Outcome | undefined = outcomeOf(records.promoted, began);
    if (cut?.store === store) return cut.shards;
    claim = claims.findLast((each) => each.store === cut?.store && each.atMs < atMs);
  }
  return [];
}

export interface ShardLog {
  readonly shard: number;
  readonly timeline: string;
  readonly tip: Tip;
  /** Where its archive begins. */
  readonly start: ShardEnd;
}

/** Housekeeping, such as a new leader's entry, does not count by itself. But after a gap, any entry may be a write. */
export function lackedWrites(logs: readonly ShardLog[], shared: Cut["shards"]): LackedWrites[] {
  return logs.flatMap(({ shard, timeline, start, tip }) => {
    const end = shared.find((each) => each.shard === shard) ?? start;
    const [firstIndex, lastIndex] = [end.position.index + 1, tip.position.index];
    if (lastIndex < firstIndex || (timeline === end.timeline && tip.writtenMs === end.writtenMs)) return [];
    const toMs = tip.writtenMs || tip.untilMs;
    return { shard, firstIndex, lastIndex, fromMs: Math.min(end.untilMs, toMs), toMs };
  });
}

/** How much a store has archived after the cut. As in `lackedWrites`, housekeeping does not count by itself. */
export function entriesBeyond({ branches }: Catalogue, cut: Cut): { count: number; writtenMs: number } {
  const logs = [...new Map(branches.map((branch) => [branch.shard, branch])).values()].map(
    ({ shard, timeline, tip }) => {
      const start = { shard, timeline: "", position: { epoch: 0, index: 0 }, untilMs: 0, writtenMs: 0 };
      return { shard, timeline, tip, start };
    },
  );
  const lacks = lackedWrites(logs, cut.shards);
  return {
    count: lacks.reduce((sum, { firstIndex, lastIndex }) => sum + lastIndex - firstIndex + 1, 0),
    writtenMs: Math.max(0, ...lacks.map(({ toMs }) => toMs)),
  };
}
