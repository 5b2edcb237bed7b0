/** The reasons why a shard can't send or receive hash slots now, such as async mode, a backup or a full disk. */
import type { ReplicatedLog } from "@coracle/lease-log";
import type { Backend } from "../../server/backend.ts";
import type { Obstacles } from "../../shards/status.ts";
import { KNOWS_SHARDS } from "../../store/versions.ts";

export interface ShardBackend extends Pick<Backend, "store" | "disk"> {
  readonly log: Pick<ReplicatedLog, "status" | "canRead" | "subscribe">;
}

export function obstaclesOf(
  backend: ShardBackend,
  shard: number,
  { isHeld, wouldOverflow }: { readonly isHeld: boolean; readonly wouldOverflow: boolean },
): Obstacles {
  const { store, log, disk } = backend;
  const obstacle =
    whyNotSharded(backend, shard) ??
    (log.status().mode === "async" ? ASYNC : undefined) ??
    (isHeld || store.staged ? "a backup or restore is under way" : undefined);
  return { obstacle, noRoom: disk.refusal(false) ?? store.problem?.message ?? (wouldOverflow ? OVERFLOW : undefined) };
}

const OVERFLOW = "they don't fit into maxmemory, and its policy is noeviction";
const ASYNC = "REPLICATION_MODE is async, in which a failover could lose a handover; set it to sync";

/** Why this group can't become a shard yet. */
export function whyNotSharded({ store, log }: ShardBackend, shard: number): string | undefined {
  const { fence } = store;
  const isNew = fence.record === undefined;
  // The first record ends the way back for good, so then it is not enough that no older member is connected.
  const older = log
    .status()
    .replicas.filter(
      ({ state, commandsVersion }) => commandsVersion < KNOWS_SHARDS && (isNew || state !== "connecting"),
    );
  if (older.length > 0) return `${older.map(({ id }) => id).join(", ")} must run a version that knows shards`;
  return isNew ? fence.whyNotJoin(shard) : undefined;
}
