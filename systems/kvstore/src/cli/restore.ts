/**
 * `kvstore restore`: sends a kvstore backup or Redis dumps to the primary (or to each shard's), then reads the keys
 * back to verify them. They replace all keys in one step (replace.ts), except that plain strings go into an empty
 * kvstore as ordinary writes. docs/decisions/005-restore-goes-through-the-primary.md says why no files are copied.
 */
import { createHash } from "node:crypto";
import { createReadStream } from "node:fs";
import { dirname } from "node:path";
import { type Client, chunksFrom, countKeys, followRedirects, type Target } from "../client/client.ts";
import { KvStoreError, messageOf } from "../errors.ts";
import type { SnapshotRows } from "../rdb/content.ts";
import { collectionIdIn } from "../store/collections/head.ts";
import { collectionIdOf } from "../store/collections/parts.ts";
import type { Row } from "../store/keyspace.ts";
import { isMetadataKey } from "../store/metadata.ts";
import { expiryIn, firstExpiryIn, hasFieldTimes, isExpired, valueIn } from "../store/value.ts";
import { backupContent, type CheckedBackup, checkBackup, findBackup } from "./backup-file.ts";
import { checkDumps, type DumpSource, fetchMaxWordBytes, findDumps, sendDumps } from "./from-redis.ts";
import { pruneSafetyCopies, type ReplaceOptions, replaceAll, sendBackup, sendContent } from "./replace.ts";
import { RestoreProgress } from "./restore-progress.ts";
import {
  contentOfShard,
  countKeysOf,
  keysOfShard,
  type OwnsKey,
  type PausedShard,
  replaceInShards,
  withMovesPaused,
} from "./restore-shards.ts";
import { allSettledOrThrow, readLayout } from "./shards/layout.ts";
import { keysIn } from "./snapshot-keys.ts";

export interface RestoreOptions extends DumpSource {
  readonly target: Target;
  /** Skip the data in a Redis dump that kvstore does not support. */
  readonly skipsUnsupported?: boolean | undefined;
  /** Replace all present keys. Otherwise the kvstore must be empty. */
  readonly replace: boolean;
  readonly now?: () => number;
  readonly progress?: RestoreProgress;
}

const READING_BACK = "reading the keys back";

export interface RestoreResult {
  readonly file: string;
  readonly keys: number;
  /** The checksum of the file, if it is a kvstore backup. */
  readonly sha256?: string;
  /** How many keys were read back and found equal, without expired ones. */
  readonly verified: number;
  /** The copy of the replaced data; undefined if there was none. */
  readonly replaced: string | undefined;
  /** What was left out of a dump of Redis. */
  readonly skipped?: readonly string[];
}

/** Keys that expire within this time are not compared, since they may disappear while they are read. */
const EXPIRY_MARGIN_MS = 60_000;

/**
 * Rejects with `bad-snapshot` before anything is changed, and with `refused` if the kvstore is not empty or if the data
 * that was read back differs.
 */
export async function restore(options: RestoreOptions): Promise<RestoreResult> {
  const result = await sendAndVerify(options);
  // An old copy that can't be removed must not make the restore look failed.
  if (result.replaced) await pruneSafetyCopies(result.replaced, result.file).catch(() => {});
  return result;
}

async function sendAndVerify(options: RestoreOptions): Promise<RestoreResult> {
  const { target, path, from, replace, now = Date.now, progress = new RestoreProgress() } = options;
  const dumps = await findDumps(options);
  if (dumps) return (await readLayout(target)) ? restoreDumpsInShards(options, dumps) : restoreDumps(options, dumps);
  const checked = await checkBackup(await findBackup(path, from));
  const dir = dirname(checked.file);
  if (await readLayout(target)) return restoreBackupInShards(options, checked, dir);
  if (!replace) await onPrimary(target, refuseIfNotEmpty);
  // Collections and databases can only be restored row by row, which needs a staged restore.
  const replaced =
    replace || checked.hasCollections || checked.hasDatabases
      ? await replaceAll({
          target,
          send: progress.counted(sendBackup(checked.file, now, checked.hasDatabases, checked.hasShardsFormat)),
          dir,
        })
      : await writeIntoEmpty(target, checked, now, progress);
  progress.step = READING_BACK;
  const verified = await onPrimary(target, (client) =>
    compare(client, keysIn(createReadStream(checked.file)), now),
  ).catch((error: unknown) => {
    throw verificationError(error, replace, replaced);
  });
  return { ...checked, verified, replaced };
}

/** Restores Redis dumps. They can't be compared row by row with the store, so only the key count is read back. */
async function restoreDumps(
  { target, replace, skipsUnsupported, now = Date.now, progress = new RestoreProgress() }: RestoreOptions,
  files: readonly string[],
): Promise<RestoreResult> {
  if (!replace) await onPrimary(target, refuseIfNotEmpty);
  const maxWordBytes = await onPrimary(target, fetchMaxWordBytes);
  const checked = await checkDumps(files, { maxWordBytes, skipsUnsupported, now: now() });
  const send = progress.counted(sendDumps(checked, now));
  const replaced = await replaceAll({ target, send, dir: dirname(files[0] as string) });
  const verified = await onPrimary(target, countKeys);
  return { file: files.join(", "), keys: checked.keys, skipped: checked.skipped, verified, replaced };
}

async function restoreBackupInShards(
  options: RestoreOptions,
  checked: CheckedBackup,
  dir: string,
): Promise<RestoreResult> {
  const { now = Date.now } = options;
  if (checked.keysElsewhere > 0)
    throw new KvStoreError(
      "refused",
      `A kvstore with shards has only database 0, and the backup has ${checked.keysElsewhere} keys in others. Nothing was changed.`,
    );
  const outcome = await intoShards(options, dir, {
    sendOf: (owns) => sendContent(() => contentOfShard(checked, owns), now),
    verify: ({ client, owns }) => compare(client, keysOfShard(checked.file, owns), now),
  });
  return { ...checked, ...outcome };
}

async function restoreDumpsInShards(options: RestoreOptions, files: readonly string[]): Promise<RestoreResult> {
  const { target, skipsUnsupported, now = Date.now } = options;
  const maxWordBytes = await followRedirects(target, fetchMaxWordBytes);
  const checked = await checkDumps(files, { maxWordBytes, databases: 1, skipsUnsupported, now: now() });
  const outcome = await intoShards(options, dirname(files[0] as string), {
    sendOf: (owns) => sendDumps(checked, now, (_, key) => owns(key)),
    verify: (shard) => countKeysOf([shard]),
  });
  return { file: files.join(", "), keys: checked.keys, skipped: checked.skipped, ...outcome };
}

interface ShardSteps {
  sendOf(owns: OwnsKey): ReplaceOptions["send"];
  /** Resolves with the number of keys that were read back. */
  verify(shard: PausedShard): Promise<number>;
}

const intoShards = (
  { target, replace, progress = new RestoreProgress() }: RestoreOptions,
  dir: string,
  { sendOf, verify }: ShardSteps,
) =>
  withMovesPaused(target, async (shards) => {
    if (!replace) refuseIfAny(await countKeysOf(shards));
    const replaced = await replaceInShards(shards, (owns) => progress.counted(sendOf(owns)), { target, dir });
    progress.step = READING_BACK;
    const counts = await allSettledOrThrow(shards.map(verify)).catch((error: unknown) => {
      throw verificationError(error, false, replaced);
    });
    return { verified: counts.reduce((sum, count) => sum + count, 0), replaced };
  });

function writeIntoEmpty(
  target: Target,
  { file, keys }: CheckedBackup,
  now: () => number,
  progress: RestoreProgress,
): Promise<undefined> {
  return onPrimary(target, async (client) => {
    await refuseIfNotEmpty(client);
    try {
      let sent = 0;
      for await (const part of backupContent(file)) {
        if (!("rows" in part)) continue;
        await putAll(client, part.rows, now());
        sent += part.rows.length;
        progress.step = `sending the keys, ${sent} of ${keys} so far`;
      }
    } catch (error) {
      const text = `The restore did not end well: ${messageOf(error)} Run it again, with --replace where some of the keys are there by now.`;
      throw new KvStoreError("refused", text, { cause: error });
    }
    return undefined;
  });
}

const refuseIfNotEmpty = async (client: Client): Promise<void> => refuseIfAny(await countKeys(client));

function refuseIfAny(keys: number): void {
  if (keys > 0)
    throw new KvStoreError(
      "refused",
      `The kvstore has ${keys} keys. Nothing was changed. To replace them all, add --replace.`,
    );
}

/** Runs `work` on the primary. The DEL removes nothing, but makes a replica redirect before `work` begins. */
const onPrimary = <T>(target: Target, work: (client: Client) => Promise<T>): Promise<T> =>
  followRedirects(target, async (client) => {
    await client.call("DEL", PROBE_KEY);
    return work(client);
  });

/** This key is never set. */
const PROBE_KEY = "kvstore:restore:probe";

async function compare(client: Client, content: AsyncIterable<SnapshotRows>, now: () => number): Promise<number> {
  const cutoff = now() + EXPIRY_MARGIN_MS;
  const expiringHashes = new Set<string>();
  const [expected, found] = [
    await digest(content, cutoff, expiringHashes),
    await digest(liveContent(client), cutoff, expiringHashes),
  ];
  if (expected.sum !== found.sum)
    throw new KvStoreError(
      "refused",
      `Restored ${expected.count} keys, but ${found.count} were read back, or some differ. Is another client writing?`,
    );
  return found.count;
}

/** Writes one part of a backup, which has at most 256 KiB or a single row. */
async function putAll(client: Client, rows: readonly Row[], now: number): Promise<void> {
  const live = rows.filter(({ stored }) => !isExpired(stored, now));
  const plain = live.filter(({ stored }) => expiryIn(stored) === undefined);
  const expiring = live.filter(({ stored }) => expiryIn(stored) !== undefined);
  const commands = [
    ...(plain.length > 0 ? [["MSET", ...plain.flatMap(({ key, stored }) => [key, valueIn(stored)])]] : []),
    ...expiring.map(({ key, stored }) => ["SET", key, valueIn(stored), "PXAT", String(expiryIn(stored))]),
  ];
  if (commands.length > 0) await client.callAll(commands);
}

async function* liveContent(client: Client): AsyncGenerator<SnapshotRows> {
  await client.call("SNAPSHOT");
  yield* keysIn(chunksFrom(client));
}

/**
 * Hashes the rows, which always arrive in key order, except those that expire before `cutoff`. The call for the backup
 * fills `expiringHashes`, so that the call for the live data skips the same hashes even if their field is gone by then.
 */
async function digest(
  content: AsyncIterable<SnapshotRows>,
  cutoff: number,
  expiringHashes: Set<string>,
): Promise<{ sum: string; count: number }> {
  const changesSoon = (database: number, { key, stored }: Row): boolean => {
    const isDue = (firstExpiryIn(stored) ?? Number.POSITIVE_INFINITY) <= cutoff;
    const id = (): string => `${database}:${key.toString("latin1")}`;
    if (isDue && hasFieldTimes(stored)) expiringHashes.add(id());
    return isDue || (expiringHashes.size > 0 && expiringHashes.has(id()));
  };
  const hash = createHash("sha256");
  const skippedCollectionIds = new Set<number>();
  let count = 0;
  for await (const part of content) {
    if ("header" in part) continue;
    const isKeys = "rows" in part;
    for (const { key, stored } of isKeys ? part.rows : part.parts) {
      // Leave out users and function libraries, which may be those from before the restore.
      const isLeftOut = isKeys
        ? changesSoon(part.database, { key, stored })
        : skippedCollectionIds.has(collectionIdOf(key)) || isMetadataKey(key);
      if (isLeftOut) skippedCollectionIds.add(collectionIdIn(stored) ?? -1);
      else
        hash
          .update(`${isKeys ? part.database : ""}:${key.length}:${stored.length}:`)
          .update(key)
          .update(stored);
      if (isKeys && !isLeftOut) count++;
    }
  }
  return { sum: hash.digest("hex"), count };
}

function verificationError(cause: unknown, replace: boolean, safetyCopy: string | undefined): KvStoreError {
  const done = replace ? "The backup took the place of all keys in one step" : "All keys of the backup were written";
  const where = safetyCopy === undefined ? "" : ` What was there before is in ${safetyCopy}.`;
  const text = `${done}, but reading it back did not end well: ${messageOf(cause)}${where}`;
  return new KvStoreError("refused", text, { cause });
}
