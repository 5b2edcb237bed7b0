/**
 * @format kvstore: The positions and notes of a live migration
 * The follower stores its progress (*positions*) and its heartbeat as JSON, in each shard's record of the migration.
 * @since 0.2.0: older releases have no live migration.
 * @since 0.3.0: a position may have `marked` keys, `isMidKey` or `isScanned`, and the phase `inexact`. There are also
 * the notes `copy`, `copy-for-cutover` and `estimate`. Older members preserve all these. The commands of 0.2.0 don't
 * cut over to an inexact copy, and a follower of 0.2.0 restarts the copy.
 * @since 0.4.0: the note `exclude` is a list of patterns. Older members keep it, but the commands and the follower of
 * 0.3.0 ignore it. So use commands and a follower from the same release.
 */

import type { ReplicationPoint } from "../redis/replica-link.ts";
import type { ImportRecord } from "./import-client.ts";
import type { KeyId } from "./key-id.ts";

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
  /** Keys that must be copied again before a cutover (keys/marks.ts). */
  readonly marked?: readonly KeyId[] | undefined;
  /** Whether the last of them is marked only because the rest of its copy is in the next batch. */
  readonly isMidKey?: boolean | undefined;
  /** Why a key was last marked. It outlasts the mark. */
  readonly refusal?: string | undefined;
  /** The id of the last `CopyRequest` that is done. */
  readonly served?: string;
  /** Whether the source is followed by scan. The offset then promises nothing. */
  readonly isScanned?: boolean;
}

export const EMPTY_POSITION: Position = {
  phase: "copying",
  runId: "",
  replid: "",
  offset: 0,
  database: 0,
  keys: 0,
  loadedBytes: 0,
  dumpBytes: 0,
  spool: "",
  batch: "",
};

export interface ScanProgress {
  /** Keys that are known to have changed since they were copied. */
  readonly lagKeys: number;
  /** Whether a scan of all keys is under way, or due. */
  readonly isScanning: boolean;
  /** Whether the source takes writes without sending notifications. */
  readonly isSilent: boolean;
  /** Whether any notification has arrived. The follower of release 0.3.0 reports neither this nor the next two. */
  readonly hasHeard: boolean;
  /** Whether the source counts its commands, against which the notifications are set. */
  readonly hasCounts: boolean;
  /** Write commands that it has run, and whose class of notifications has never arrived. */
  readonly unheard: readonly string[];
}

/** Whether `lagKeys` has all that changed, once no scan is due. */
export const hearsAll = ({ hasCounts, isSilent, unheard }: Partial<ScanProgress>): boolean =>
  !!hasCounts && !isSilent && unheard?.length === 0;

/** Asks the follower to copy keys again (keys/requests.ts). */
export interface CopyRequest {
  readonly id: string;
  readonly keys: readonly KeyId[];
  /** Whether a scanner also copies all that it has heard of. */
  readonly catchesUp: boolean;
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
  /** Only where the source is followed by scan. */
  readonly scan?: ScanProgress | undefined;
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
export const REQUEST_NOTES = { compare: "copy", cutover: "copy-for-cutover" } as const;

/** An import's id is `MIGRATION-COPY`. The second part changes whenever the copy begins anew. */
export const migrationOf = (id: string): string => id.split("-")[0] as string;

/** Undefined until the stream's dump has arrived. */
export function positionOf(record: ImportRecord | undefined, stream: string): Position | undefined {
  const text = record?.positions[stream]?.text;
  if (!text) return undefined;
  const stored = JSON.parse(text) as Position;
  return { ...stored, phase: stored.phase === "copying" ? "copying" : "following" };
}

/** Release 0.2.0 knows neither marks nor scans. A phase that it does not know keeps it from cutting over to such a copy. */
export function positionText(position: Position): string {
  const isInexact = position.phase === "following" && (position.marked || position.isScanned);
  return JSON.stringify(isInexact ? { ...position, phase: "inexact" } : position);
}

type Records = readonly (ImportRecord | undefined)[];

export const positionsOf = (records: Records): Position[] =>
  records.flatMap((record) => Object.keys(record?.positions ?? {}).flatMap((name) => positionOf(record, name) ?? []));

/** While a cutover compares, a scanner writes only what that asks for. */
export const isHeld = (first: ImportRecord | undefined): boolean => !!first?.notes[REQUEST_NOTES.cutover];

export function requestOf(first: ImportRecord | undefined): CopyRequest | undefined {
  const note = first?.notes[REQUEST_NOTES.cutover] ?? first?.notes[REQUEST_NOTES.compare];
  return note && (JSON.parse(note.text) as CopyRequest);
}

export function hasServed(records: Records): boolean {
  const request = requestOf(records[0]);
  return !request || positionsOf(records).every(({ served }) => served === request.id);
}

/** Whether no key waits to be copied again. */
export const isSettled = (records: Records): boolean =>
  hasServed(records) && positionsOf(records).every(({ marked }) => !marked);

/** Whether the shard has all writes of the stream up to the point, except those to marked keys. */
export function hasReached(record: ImportRecord | undefined, stream: string, point: ReplicationPoint): boolean {
  const position = positionOf(record, stream);
  if (position?.phase !== "following" || position.isScanned) return false;
  return position.replid === point.replid && position.offset >= point.offset;
}

/** From the record of the first shard. `atMs` is by the store's clock. */
export function heartbeatOf(record: ImportRecord | undefined): (Heartbeat & { readonly atMs: number }) | undefined {
  const note = record?.notes[HEARTBEAT_NOTE];
  return note && { ...(JSON.parse(note.text) as Heartbeat), atMs: note.atMs };
}
