/**
 * Takes a snapshot of every shard at about the same moment, for a backup. The snapshots are accepted only if each hash
 * slot is in exactly one of them, so slots may migrate meanwhile.
 */

import { randomUUID } from "node:crypto";
import { open, rm } from "node:fs/promises";
import { join } from "node:path";
import type { Target } from "../../client/client.ts";
import { KvStoreError, messageOf } from "../../errors.ts";
import { allSettledOrThrow, coverAllSlots, primaryTarget, targetAt, withAllSlots } from "../../find-shards.ts";
import type { SnapshotRows } from "../../rdb/content.ts";
import type { ShardLayout } from "../../server/cluster/layout.ts";
import { SLOTS, type SlotRanges, without } from "../../shards/slot.ts";
import type { SnapshotHeader } from "../../store/snapshot.ts";
import { PARTIAL } from "../backup-file.ts";
import type { BackupOptions, Snapshot } from "../backup-options.ts";
import { replicaAmong } from "../members.ts";
import { keysIn } from "../snapshot-keys.ts";
import type { SnapshotSources } from "../snapshot-sources.ts";
import { mergeCopies, type ShardCopy, summarizeSnapshot } from "./merge.ts";

/** Slots count as missing once so many attempts in a row have not found them. A slot handover is over sooner. */
const MAX_MISSES = 4;
const ADVICE = "If a shard is lost for good, --allow-missing-slots saves the others.";

/** A snapshot of which only the header has been read. */
interface OpenSnapshot extends AsyncDisposable {
  readonly host: string;
  readonly file: string;
  readonly header: SnapshotHeader;
  readonly content: AsyncIterable<SnapshotRows>;
}

/** Each shard's snapshot is kept in a temporary file in `options.dir` until the merged snapshot is disposed of. */
export async function snapshotOfShards(sources: SnapshotSources, options: BackupOptions): Promise<Snapshot> {
  const prefix = join(options.dir, randomUUID());
  const files = new Set<string>();
  const removeFiles = async (): Promise<void> => {
    for (const file of files) await rm(file, { force: true });
  };
  const fileOf = (shard: number): string => {
    const file = `${prefix}-shard${shard}${PARTIAL}`;
    files.add(file);
    return file;
  };
  try {
    const { copies, ...rest } = await copyAll(sources, options, fileOf);
    const { epoch, index } = (copies[0] as ShardCopy).header;
    return { ...rest, epoch, index, chunks: mergeCopies(copies), [Symbol.asyncDispose]: removeFiles };
  } catch (cause) {
    await removeFiles();
    if (options.allowMissingSlots || !(cause instanceof KvStoreError)) throw cause;
    throw new KvStoreError(cause.code, `No backup was made. ${ADVICE} ${messageOf(cause)}`, { cause });
  }
}

/** Copies every shard's snapshot to a file. Starts again while a slot is in two snapshots, or in none. */
function copyAll(sources: SnapshotSources, options: BackupOptions, fileOf: (shard: number) => string) {
  const missingPerAttempt: string[] = [];
  const isAcceptable = (missing: SlotRanges): boolean => {
    missingPerAttempt.push(JSON.stringify(missing));
    const isLasting =
      missingPerAttempt.length >= MAX_MISSES && new Set(missingPerAttempt.slice(-MAX_MISSES)).size === 1;
    return missing.length === 0 || (isLasting && options.allowMissingSlots === true);
  };
  return withAllSlots(options.target, async (owners) => {
    const outcomes = await Promise.allSettled(
      owners.map((shard) => openAt(sources, options, shard, fileOf(shard.shard))),
    );
    const snapshots = outcomes.flatMap((outcome) => (outcome.status === "fulfilled" ? [outcome.value] : []));
    try {
      for (const outcome of outcomes)
        if (outcome.status === "rejected" && !(options.allowMissingSlots && isUnreachable(outcome.reason)))
          throw outcome.reason;
      const withSlots = snapshots.filter(({ header }) => slotsIn(header).length > 0);
      const missing = missingIn(withSlots.map(({ header }) => header));
      if (!missing || withSlots.length === 0 || !isAcceptable(missing)) return undefined;
      const copies = withSlots.map(async ({ file, header, content }) => ({
        file,
        header,
        ...(await summarizeSnapshot(content)),
      }));
      return { copies: await allSettledOrThrow(copies), missing, from: withSlots.map(({ host }) => host).join(", ") };
    } finally {
      for (const snapshot of snapshots) await snapshot[Symbol.asyncDispose]();
    }
  });
}

const isUnreachable = (error: unknown): boolean => error instanceof KvStoreError && error.code === "connection";

async function openAt(
  sources: SnapshotSources,
  { target, fromReplica }: BackupOptions,
  shard: ShardLayout,
  file: string,
): Promise<OpenSnapshot> {
  const members = shard.members.map((member) => targetAt(target, member));
  const member: Target = fromReplica
    ? await replicaAmong(members.filter(sources.isUsable), `of shard ${shard.shard}`)
    : primaryTarget(target, shard);
  const snapshot = await sources.open(member);
  const content = keysIn(savedIn(file, snapshot.chunks));
  const close = async (): Promise<void> => {
    await content.return(undefined);
    await snapshot[Symbol.asyncDispose]();
  };
  try {
    const { header } = (await content.next()).value as { header: SnapshotHeader };
    return { host: member.host, file, header, content, [Symbol.asyncDispose]: close };
  } catch (error) {
    await close();
    throw error;
  }
}

const slotsIn = ({ slots }: SnapshotHeader): SlotRanges => slots?.claims.map(({ first, last }) => [first, last]) ?? [];

/** The slots that are in no snapshot; undefined if a slot is in two. */
function missingIn(headers: readonly SnapshotHeader[]): SlotRanges | undefined {
  if (new Set(headers.map(({ slots }) => slots?.storeId)).size > 1)
    throw new KvStoreError("refused", "The shards belong to different stores. See: kvstore status");
  const sets = headers.map(slotsIn);
  const missing = sets.reduce((left, slots) => without(left, slots), [[0, SLOTS - 1]]);
  return coverAllSlots([...sets, missing]) ? missing : undefined;
}

async function* savedIn(path: string, chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  const file = await open(path, "w", 0o600);
  try {
    for await (const chunk of chunks) {
      await file.writeFile(chunk);
      yield chunk;
    }
  } finally {
    await file.close();
  }
}
