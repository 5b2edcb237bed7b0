/** Finds out whether a backup fits into its folder before any of it is written, and makes room where that is allowed. */
import { existsSync } from "node:fs";
import { stat } from "node:fs/promises";
import { join } from "node:path";
import { formatBytes } from "@coracle/base";
import { freeBytesOn } from "@coracle/base/disk";
import type { Target } from "../client/client.ts";
import { readStatus } from "../client/status.ts";
import { KvStoreError } from "../errors.ts";
import { primaryTarget, targetAt } from "../find-shards.ts";
import type { Layout } from "../server/cluster/layout.ts";
import { EXPENDABLE, hasKeys, listBackups, removeAbandoned, removeBackup } from "./backup-file.ts";
import type { BackupOptions } from "./backup-options.ts";
import { replicaAmong } from "./members.ts";
import type { SnapshotSources } from "./snapshot-sources.ts";

/** For what is written between the measurement and the backup, and for the file system's own records. */
const GROWTH_FACTOR = 1.01;
const SLACK_BYTES = 64 * 1024;
/** When room is short, a partial file that nobody has written for this long is removed. */
const STALLED_MS = 3600_000;

export interface StoredBackup {
  readonly name: string;
  readonly sizeBytes: number;
  readonly isExpendable: boolean;
}

/**
 * Resolves with the backups that it has removed. Rejects with `disk-full`, and has then removed none. `options.target`
 * is the member to copy or, with a `layout`, any member.
 */
export async function makeRoom(
  sources: SnapshotSources,
  options: BackupOptions,
  layout: Layout | undefined,
): Promise<string[]> {
  const { dir } = options;
  const members = layout ? await membersOf(layout, sources, options) : [options.target];
  // Each shard's snapshot is in a temporary file until all are merged.
  const roomFor = (sizeBytes: number): number => (layout ? 2 : 1) * sizeBytes * GROWTH_FACTOR + SLACK_BYTES;
  const bound = await totalOf(members, async (member) => (await readStatus(member)).usedBytes ?? 0);
  if (roomFor(bound) <= (await freeBytesOn(dir))) return [];
  await removeAbandoned(dir, STALLED_MS);
  // The data file's pages may be mostly empty. Nothing is refused or removed for a mere bound.
  const neededBytes = roomFor(await totalOf(members, (member) => measure(sources, member)));
  const freeBytes = await freeBytesOn(dir);
  const displaced = chooseDisplaced(await backupsIn(options), neededBytes - freeBytes, options);
  if (!displaced) throw noRoom(options, `It needs ${formatBytes(Math.ceil(neededBytes))}, and ${dir} has`, freeBytes);
  for (const name of displaced) await removeBackup(dir, name);
  return displaced;
}

/**
 * The oldest backups that may go and free `lackingBytes`; undefined if there are too few. Those beyond `keep` may always
 * go. `backups` are sorted by age, the oldest first.
 */
export function chooseDisplaced(
  backups: readonly StoredBackup[],
  lackingBytes: number,
  { keep, minKeep = keep }: Pick<BackupOptions, "keep" | "minKeep">,
): string[] | undefined {
  const chosen: string[] = [];
  let leftBytes = lackingBytes;
  for (const [index, { name, sizeBytes, isExpendable }] of backups.entries()) {
    const newer = backups.length - 1 - index;
    if (leftBytes <= 0 || (newer < keep && !(isExpendable && newer >= minKeep))) continue;
    chosen.push(name);
    leftBytes -= sizeBytes;
  }
  return leftBytes <= 0 ? chosen : undefined;
}

/** `what` is a sentence up to the free space. */
export function noRoom(
  { keep, minKeep }: BackupOptions,
  what: string,
  freeBytes: number,
  cause?: unknown,
): KvStoreError {
  const fewer =
    minKeep === undefined
      ? `lower --keep (${keep}), or let old backups make room from now on with --min-keep`
      : `or lower --keep (${keep}) or --min-keep (${minKeep})`;
  const advice = keep > 1 && Number.isFinite(keep) ? `delete files in it, ${fewer}` : "or delete files in it";
  return new KvStoreError(
    "disk-full",
    `No backup was made. ${what} ${formatBytes(freeBytes)} free. Enlarge the volume, ${advice}.`,
    { cause },
  );
}

async function membersOf(layout: Layout, sources: SnapshotSources, options: BackupOptions): Promise<Target[]> {
  const found = layout.shards
    .filter(({ slots }) => slots.length > 0)
    .map(async (shard) => {
      if (!options.fromReplica) return primaryTarget(options.target, shard);
      const members = shard.members.map((member) => targetAt(options.target, member));
      return replicaAmong(members.filter(sources.isUsable), `of shard ${shard.shard}`);
    });
  return fulfilled(found);
}

const totalOf = async (members: readonly Target[], bytesOf: (member: Target) => Promise<number>): Promise<number> =>
  (await fulfilled(members.map(bytesOf))).reduce((sum, bytes) => sum + bytes, 0);

/** The backup itself reports members that fail, and decides what follows from that. */
const fulfilled = async <T>(work: readonly Promise<T>[]): Promise<T[]> =>
  (await Promise.allSettled(work)).flatMap((outcome) => (outcome.status === "fulfilled" ? [outcome.value] : []));

async function measure(sources: SnapshotSources, member: Target): Promise<number> {
  await using snapshot = await sources.open(member);
  let sizeBytes = 0;
  for await (const { length } of snapshot.chunks) sizeBytes += length;
  return sizeBytes;
}

/** Only those with keys: empty backups must not pass for the last ones. */
async function backupsIn({ dir, kind = "kvstore" }: BackupOptions): Promise<StoredBackup[]> {
  const backups: StoredBackup[] = [];
  for (const name of await listBackups(dir, kind)) {
    const path = join(dir, name);
    if (await hasKeys(path))
      backups.push({ name, sizeBytes: (await stat(path)).size, isExpendable: existsSync(path + EXPENDABLE) });
  }
  return backups;
}
