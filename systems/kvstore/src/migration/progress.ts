/** What the follower keeps in each shard's import record, as JSON: its positions, and its heartbeat. */
import type { ReplicationPoint } from "../redis/replica-link.ts";
import type { ImportRecord } from "./import-client.ts";

export interface SourcePoint extends ReplicationPoint {
  /** The `run_id` of the process that sent the stream last. */
  readonly runId: string;
}

/** How much one shard has of one replication stream. While `copying`, the offset is that of the dump. */
export interface Position extends SourcePoint {
  readonly phase: "copying" | "following";
  /** The one that the stream has selected at the offset. */
  readonly database: number;
  /** The shard has its share of the dump's first so many keys, and maybe a part of the next. */
  readonly keys: number;
  readonly loadedBytes: number;
  readonly dumpBytes: number;
  /** The id of the spool that it was fed from last. */
  readonly spool: string;
  /** Never repeats. A shard takes a batch whose position it has already for a retry. */
  readonly batch: string;
}

/** Of all streams together. */
export interface Progress {
  /** `receiving` until all dumps are in the spool, `copying` until they are in the store. */
  readonly phase: "receiving" | "copying" | "following";
  readonly keys: number;
  readonly loadedBytes: number;
  /** What has arrived of the dumps. */
  readonly dumpBytes: number;
  /** Commands that have arrived, and that some shard lacks. The source may have more. */
  readonly lagBytes: number;
}

export interface Heartbeat extends Progress {
  /** The address of each stream's primary. Empty for a cluster that is too large for a note. */
  readonly sources: Readonly<Record<string, string>>;
  /** Why the copy began anew the last time. */
  readonly reason?: string | undefined;
  readonly problem?: { readonly message: string; readonly isFatal: boolean } | undefined;
  /** Whether the follower said that it ends. One that is killed just falls silent. */
  readonly isStopped: boolean;
}

/** Notes on the first shard. The second has the id of the follower that started last. */
export const HEARTBEAT_NOTE = "heartbeat";
export const FOLLOWER_NOTE = "follower";

/** An import's id is `MIGRATION-COPY`. The second part changes whenever the copy begins anew. */
export const migrationOf = (id: string): string => id.split("-")[0] as string;

/** Undefined until the stream's dump has arrived. */
export function positionOf(record: ImportRecord | undefined, stream: string): Position | undefined {
  const text = record?.positions[stream]?.text;
  return text ? (JSON.parse(text) as Position) : undefined;
}

/** Whether the shard has all writes of the stream up to the point. */
export function hasReached(record: ImportRecord | undefined, stream: string, point: ReplicationPoint): boolean {
  const position = positionOf(record, stream);
  return position?.phase === "following" && position.replid === point.replid && position.offset >= point.offset;
}

/** From the record of the first shard. `atMs` is by the store's clock. */
export function heartbeatOf(record: ImportRecord | undefined): (Heartbeat & { readonly atMs: number }) | undefined {
  const note = record?.notes[HEARTBEAT_NOTE];
  return note && { ...(JSON.parse(note.text) as Heartbeat), atMs: note.atMs };
}
