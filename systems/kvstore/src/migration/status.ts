/** Where a migration stands. The phase comes from the store's records, and the lag is measured against the source. */

import type { Target } from "../client/client.ts";
import { KvStoreError, messageOf } from "../errors.ts";
import type { RedisAddress } from "../redis/connection.ts";
import { Exclusions } from "./exclusions.ts";
import { FENCE_NOTE, findFenced } from "./fence.ts";
import type { ImportStatus } from "./import-client.ts";
import { describeKey, type KeyId } from "./key-id.ts";
import { heartbeatOf, isHeld, type Progress, positionOf, positionsOf, type ScanProgress } from "./progress.ts";
import { catchUp, openSourceSide, openStoreSide, readStreamEnds, type StoreSide } from "./sides.ts";

const PHASES = {
  none: "No migration has begun.",
  stopped: "No follower is running. Run `kvstore migrate follow`, or `start` where an agent runs.",
  failed: "The follower has failed. Remove the cause and start it again. `kvstore migrate abort` deletes the copy.",
  retrying: "The follower is waiting for a connection.",
  receiving: "The source is sending its dump.",
  copying: "The source's keys are being copied.",
  following: "The store follows the source's writes.",
  finishing: "The cutover has not reached all shards. Run `kvstore migrate cutover` again.",
  finished: "The cutover is done, and the store serves clients.",
  aborting: "The abort has not reached all shards. Run `kvstore migrate abort` again.",
  aborted: "The migration was aborted.",
} as const;

export type MigrationPhase = keyof typeof PHASES;

export interface MigrationStatus {
  readonly phase: MigrationPhase;
  readonly message: string;
  readonly source?: string | undefined;
  readonly keys: number;
  readonly dump?: Pick<Progress, "loadedBytes" | "dumpBytes"> | undefined;
  /** Only where the source is followed by scan. */
  readonly scan?: Partial<ScanProgress> | undefined;
  /** The patterns of --exclude. */
  readonly excluded?: readonly string[] | undefined;
  /** Keys that must be copied again before a cutover, with the first few of them. */
  readonly marked?: { readonly count: number; readonly keys: readonly string[] } | undefined;
  /** Why a key was marked, even if it has been copied again since. */
  readonly refusal?: string | undefined;
  /** Why the copy last began anew. */
  readonly restartReason?: string | undefined;
  readonly problem?: string | undefined;
  /** Behind the source's offsets. This and the next two need the source's address. */
  readonly lagBytes?: number | undefined;
  /** How long those bytes took to reach all shards. Absent if more than `MAX_MEASURED_LAG_MS`. */
  readonly lagMs?: number | undefined;
  /** Whether a primary of the source refuses writes because of a cutover. */
  readonly isFenced?: boolean | undefined;
}

const HALFWAY = "A cutover is running, or has left fences on the source that cutover or abort will lift.";

export const HELD = "The follower waits for a cutover. If that was interrupted, run it again, or with --dry-run.";
const MAX_NAMED_KEYS = 10;

export const MAX_MEASURED_LAG_MS = 3000;
/** The follower reports each second, but a report waits for the batch that the store is applying. */
const MAX_SILENCE_MS = 5000;

export async function readMigrationStatus(target: Target, source?: RedisAddress): Promise<MigrationStatus> {
  await using store = await openStoreSide(target);
  const statuses = await store.statuses();
  const status = withoutHalfCopied(statusOf(statuses), statuses);
  if (!source || status.phase === "none") return status;
  const measured = await measure(source, store, status).catch((error: unknown) =>
    status.phase === "finished" ? {} : { problem: status.problem ?? messageOf(error) },
  );
  return { ...status, ...measured };
}

export function statusOf(statuses: readonly ImportStatus[]): MigrationStatus {
  const phase = phaseOf(statuses);
  const record = statuses[0]?.record;
  const heartbeat = record?.phase === "importing" ? heartbeatOf(record) : undefined;
  const isHalfway = record?.notes[FENCE_NOTE] && record.phase !== "finished";
  const positions = positionsOf(statuses.map((status) => status.record));
  const marked = positions.flatMap((position) => position.marked ?? []);
  const isScanned = positions.some((position) => position.isScanned);
  const { patterns } = Exclusions.of(record);
  const held = heartbeat && isHeld(record) ? HELD : undefined;
  return {
    phase,
    message: PHASES[phase],
    source: Object.values(heartbeat?.sources ?? {}).join(", ") || record?.source,
    keys: statuses.reduce((sum, { keys }) => sum + keys, 0),
    dump: heartbeat && { loadedBytes: heartbeat.loadedBytes, dumpBytes: heartbeat.dumpBytes },
    scan: isScanned ? { ...heartbeat?.scan } : undefined,
    excluded: patterns.length > 0 ? patterns : undefined,
    marked: heartbeat && summaryOf(marked),
    refusal: (positions.find((each) => each.marked) ?? positions.find((each) => each.refusal))?.refusal,
    restartReason: heartbeat?.reason,
    problem: heartbeat?.problem?.message ?? (isHalfway ? HALFWAY : held),
  };
}

const summaryOf = (marked: readonly KeyId[]): MigrationStatus["marked"] =>
  marked[0] && { count: marked.length, keys: marked.slice(0, MAX_NAMED_KEYS).map(describeKey) };

/** Most batches of a scan end within a key. That holds up a cutover, but needs no operator. */
function withoutHalfCopied(status: MigrationStatus, statuses: readonly ImportStatus[]): MigrationStatus {
  const positions = positionsOf(statuses.map(({ record }) => record));
  const ids = positions.flatMap(({ marked = [], isMidKey }) => (isMidKey ? marked.slice(0, -1) : marked));
  return { ...status, marked: status.marked && summaryOf(ids) };
}

export const wrongPhase = ({ message, problem }: MigrationStatus): KvStoreError =>
  new KvStoreError("refused", `The store is not following the source. ${message} ${problem ?? ""}`.trim());

export const describeMarked = ({ count, keys }: NonNullable<MigrationStatus["marked"]>): string =>
  `${keys.join(", ")}${count > keys.length ? ` and ${count - keys.length} more` : ""}`;

export function refuseMarked({ marked, refusal }: MigrationStatus): void {
  if (!marked) return;
  const advice = "Delete or change on the source what can't be kept. The follower then copies it again.";
  throw new KvStoreError(
    "refused",
    `The store lacks ${describeMarked(marked)}${refusal ? `: ${refusal}` : ""}. ${advice}`,
  );
}

function phaseOf(statuses: readonly ImportStatus[]): MigrationPhase {
  const { record, nowMs, lastBatchAtMs = 0 } = statuses[0] as ImportStatus;
  if (!statuses.some((status) => status.record?.phase === "importing")) return endedPhase(record?.phase);
  if (record?.phase !== "importing") return record?.phase === "finished" ? "finishing" : "aborting";
  const heartbeat = heartbeatOf(record);
  if (heartbeat?.problem?.isFatal) return "failed";
  if (!heartbeat || heartbeat.isStopped) return "stopped";
  const lastSeenMs = Math.max(heartbeat.atMs, lastBatchAtMs);
  if (nowMs - lastSeenMs > MAX_SILENCE_MS) return "stopped";
  return heartbeat.problem ? "retrying" : heartbeat.phase;
}

const endedPhase = (phase?: string): MigrationPhase => (phase === "finished" || phase === "aborted" ? phase : "none");

async function measure(seed: RedisAddress, store: StoreSide, { phase, scan }: MigrationStatus) {
  await using source = await openSourceSide(seed);
  const isFenced = (await findFenced(source))?.includes(true);
  if (phase === "finished" && isFenced === false) return { isFenced, problem: "The source accepts writes too." };
  if (phase !== "following") return { isFenced };
  const [ends, statuses] = [await readStreamEnds(source), await store.statuses()];
  let lagBytes = 0;
  for (const { stream, replid, offset } of ends) {
    const positions = statuses.map(({ record }) => positionOf(record, stream));
    if (positions.some((position) => position?.replid !== replid))
      return {
        isFenced,
        problem: "The store follows another history: the source has just changed, or is another one.",
      };
    lagBytes += Math.max(0, ...positions.map((position) => offset - (position?.offset ?? 0)));
  }
  if (scan) return { isFenced };
  const start = performance.now();
  const hasArrived = await catchUp(source, store, MAX_MEASURED_LAG_MS);
  return { isFenced, lagBytes, lagMs: hasArrived ? Math.round(performance.now() - start) : undefined };
}
