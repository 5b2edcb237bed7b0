/**
 * Keeps a follower that names the wrong server from taking over a migration. It would end the running follower, and
 * might replace the copy.
 */
import { pause } from "@coracle/base/async";
import { messageOf, unchangedRefusal } from "../errors.ts";
import { addressOf, type RedisAddress } from "../redis/connection.ts";
import { isConflict, isTransient } from "./follow/failures.ts";
import { historyIn } from "./follow/resume.ts";
import type { ImportRecord } from "./import-client.ts";
import { heartbeatOf, positionOf } from "./progress.ts";
import { type Addresses, openStoreSide } from "./sides.ts";
import { askSource, readSource } from "./source.ts";
import { readSourceInfo } from "./source-info.ts";
import { statusOf } from "./status.ts";

interface Identity {
  /** The run IDs and replication IDs of its primaries. */
  readonly ids: readonly string[];
  /** Addresses, and the replication IDs before a failover. Another server may share these: a detached replica, say. */
  readonly hints: readonly string[];
  /** Why it can't be asked now. */
  readonly problem?: string;
}

/** The address that was admitted last, and some of its IDs. Positions have those only once a dump has arrived. */
const SOURCE_NOTE = "source";
const MAX_NOTED_IDS = 32;
const POLL_MS = 200;
/** A follower that reports no problem for this long still has its source. */
const CONFIRM_MS = 1500;

/**
 * Rejects with `refused` unless the source is that of the migration. One that has failed over, has restarted or is down
 * is admitted unless a follower still has the original: the new follower then finds out whether it can go on.
 */
export async function admitSource({ source, target }: Addresses, signal?: AbortSignal): Promise<void> {
  const { ids, hints, problem } = await identify(source, signal);
  await using store = await openStoreSide(target);
  let firstBeatMs: number | undefined;
  do {
    const statuses = await store.statuses();
    const record = statuses[0]?.record;
    if (record?.phase !== "importing") return;
    const status = statusOf(statuses);
    const known = namesIn(record);
    const isRelated = hints.some((hint) => known.has(hint));
    const isFollowed = ["receiving", "copying", "following"].includes(status.phase);
    if (ids.some((id) => known.has(id)) || (isRelated && !isFollowed)) {
      if (problem) return;
      const text = [addressOf(source), ...ids.slice(0, MAX_NOTED_IDS)].join(" ");
      return await store.first.note(record.id, SOURCE_NOTE, text).catch(unlessConflict);
    }
    const beatMs = heartbeatOf(record)?.atMs ?? 0;
    firstBeatMs ??= beatMs;
    if (!isRelated || beatMs - firstBeatMs > CONFIRM_MS)
      throw unchangedRefusal(
        `${problem ?? `${addressOf(source)} is another server.`} This store is migrating from ${status.source}. ` +
          (isRelated
            ? "If that has been replaced, stop its follower first."
            : "Name that source, or drop its copy with `kvstore migrate abort`."),
      );
  } while (await pause(POLL_MS, signal));
  signal?.throwIfAborted();
}

async function identify(seed: RedisAddress, signal?: AbortSignal): Promise<Identity> {
  try {
    const { primaries, nodes } = await readSource(seed, { signal });
    const infos = await Promise.all(primaries.map(({ node }) => askSource(node, "INFO", readSourceInfo, signal)));
    const histories = infos.map(historyIn);
    return {
      ids: histories.flatMap(({ runId, replid }) => [runId, replid]).filter(Boolean),
      hints: [...[seed, ...nodes].map(addressOf), ...histories.map(({ fork }) => fork.replid)].filter(Boolean),
    };
  } catch (error) {
    signal?.throwIfAborted();
    if (!isTransient(error)) throw error;
    return { ids: [], hints: [addressOf(seed)], problem: messageOf(error) };
  }
}

function namesIn(record: ImportRecord): ReadonlySet<string> {
  const positions = Object.keys(record.positions).flatMap((stream) => positionOf(record, stream) ?? []);
  return new Set([
    record.source,
    ...(record.notes[SOURCE_NOTE]?.text.split(" ") ?? []),
    ...Object.values(heartbeatOf(record)?.sources ?? {}),
    ...positions.flatMap(({ runId, replid }) => [runId, replid]),
  ]);
}

function unlessConflict(error: unknown): void {
  if (!isConflict(error)) throw error;
}
