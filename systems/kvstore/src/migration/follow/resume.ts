/** Decides where a stream goes on after a break. */
import type { ReplicationPoint } from "../../redis/replica-link.ts";
import type { Position, SourcePoint } from "../progress.ts";
import type { SpoolContent } from "./spool.ts";

export type ResumePlan =
  /** The spool has all that the shards lack, up to its end. */
  | { readonly kind: "keep-spool" }
  | { readonly kind: "new-spool"; readonly from: SourcePoint }
  | { readonly kind: "copy-anew" };

/** `positions` has one item for each shard, and `copy` is the id of their import. */
export function planResume(
  copy: string,
  positions: readonly (Position | undefined)[],
  spool: SpoolContent | undefined,
): ResumePlan {
  // A spool that has lost its tail would ask the source for more than its backlog may have.
  const isBehind = positions.every((position) => position && spool && position.offset > spool.offset);
  if (spool?.copy === copy && !isBehind && positions.every((position) => canFeed(spool, position)))
    return { kind: "keep-spool" };
  const following = positions.filter((position): position is Position => position?.phase === "following");
  if (following.length < positions.length) return { kind: "copy-anew" };
  const byOffset = following.toSorted((a, b) => a.offset - b.offset);
  const [lowest, highest] = [byOffset[0], byOffset.at(-1)] as [Position, Position];
  // The history of the highest position includes all others, even if they know it by an earlier name.
  return { kind: "new-spool", from: { runId: highest.runId, replid: highest.replid, offset: lowest.offset } };
}

function canFeed(spool: SpoolContent, position: Position | undefined): boolean {
  // Another follower may have taken the other branch of a failover, which has other bytes at the same offsets.
  if (position && position.spool !== spool.id) return false;
  return position?.phase === "following" ? spool.start <= position.offset : spool.hasDump;
}

/** What a primary knows of its past. */
export interface History extends SourcePoint {
  readonly keys: number;
  /** Where it branched off its former primary. */
  readonly fork: ReplicationPoint;
  /** The lowest offset from which a replica can go on. Undefined without a backlog. */
  readonly backlogStart: number | undefined;
}

/** From INFO, in which two fields name the next byte instead of the last. */
export const historyIn = (info: Readonly<Record<string, string>>): History => ({
  runId: info.run_id ?? "",
  keys: Object.values(info).reduce((sum, value) => sum + Number(/^keys=(\d+),/.exec(value)?.[1] ?? 0), 0),
  replid: info.master_replid ?? "",
  offset: Number(info.master_repl_offset ?? 0),
  fork: { replid: info.master_replid2 ?? "", offset: Number(info.second_repl_offset) - 1 },
  backlogStart: info.repl_backlog_active === "1" ? Number(info.repl_backlog_first_byte_offset) - 1 : undefined,
});

export const BACKLOG_OVERRUN = "no longer has the missed writes in its backlog (raise repl-backlog-size)";

/**
 * Why the primary can't send what follows `from`; undefined if it can. PSYNC alone would not tell: it checks only
 * `from`, and a shard at `highestOffset` may have writes that a failover has lost.
 */
export function whyNotResumable(history: History, from: ReplicationPoint, highestOffset: number): string | undefined {
  const shared = [history, history.fork].find(({ replid }) => replid === from.replid);
  if (!shared) return "has another replication ID: it was restarted or replaced, or has freed its backlog";
  const lostBytes = Math.max(from.offset, highestOffset) - shared.offset;
  if (lostBytes > 0) return `lost ${lostBytes} bytes of writes in a failover or restart`;
  return history.backlogStart === undefined || from.offset < history.backlogStart ? BACKLOG_OVERRUN : undefined;
}

/**
 * Whether the primary is another process, which may have started empty or from an old dump. One that has loaded a dump
 * looks like a promoted replica, except that its backlog has nothing from before the fork.
 */
export function mayHaveLostData(history: History, from: SourcePoint, highestOffset: number): boolean {
  const { runId, replid, fork, backlogStart = fork.offset } = history;
  if (runId === from.runId || replid === from.replid) return false;
  if (fork.replid !== from.replid) return true;
  return backlogStart >= fork.offset && [from.offset, highestOffset].some((offset) => offset > fork.offset);
}
