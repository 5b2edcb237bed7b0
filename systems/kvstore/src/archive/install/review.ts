/** Whether the shards' copies make a store as they are. If not, ../rebuild.ts has to sort out their keys. Pure. */
import type { InstallSurvey } from "@coracle/backup/archive";
import type { Position } from "@coracle/lease-log";
import { coverAllSlots } from "../../find-shards.ts";
import { latestEpoch, ownClaims, ownSlots, type ShardRecord } from "../../shards/record.ts";
import { describeKeys } from "../content.ts";

/** `StagedCopy.details`. */
export interface CopyFacts {
  readonly position: Position;
  readonly keys: number;
  readonly expired: number;
  readonly record: ShardRecord | undefined;
  readonly isImporting: boolean;
  readonly wouldEvict: boolean;
}

export interface RunningStore {
  readonly hasShards: boolean;
  /** Of the shards that keep their data. */
  readonly others: readonly ShardRecord[];
}

export function reviewCopies(copies: readonly CopyFacts[], running: RunningStore): ReturnType<InstallSurvey["review"]> {
  const unsuited = findObstacle(copies, running);
  if (unsuited !== undefined) return { unsuited };
  const sum = (field: "keys" | "expired"): number => copies.reduce((total, copy) => total + copy[field], 0);
  const expired = sum("expired") > 0 ? `, of which ${sum("expired").toLocaleString("en-US")} expired since` : "";
  return { summary: describeKeys(sum("keys")) + expired };
}

function findObstacle(copies: readonly CopyFacts[], { hasShards, others }: RunningStore): string | undefined {
  if (copies.some(({ isImporting }) => isImporting)) return "a migration from Redis was under way at that moment";
  if (copies.some(({ wouldEvict }) => wouldEvict)) return "the keys exceed maxmemory";
  if (copies.some(({ record }) => (record !== undefined) !== hasShards))
    return "the backup has another layout of shards";
  if (!hasShards) return undefined;
  const records = [...copies.flatMap(({ record }) => record ?? []), ...others];
  const claims = records.flatMap((record) => record.claims);
  // Each shard was replayed by its own clock, so one may know of a move that another has yet to begin.
  const isSettled =
    records.every(({ incoming, outgoing }) => !incoming && !outgoing) &&
    records.flatMap(ownClaims).every(({ first, last, epoch }) => latestEpoch(claims, [[first, last]]) === epoch);
  return isSettled && coverAllSlots(records.map(ownSlots)) ? undefined : "slots were moving between the shards";
}
