/** What a restore loads: a checked backup, or checked dumps of Redis. `owns` picks the keys of one shard. */
import { createReadStream } from "node:fs";
import { dirname } from "node:path";
import { type Client, countKeys } from "../client/client.ts";
import type { SnapshotRows } from "../rdb/content.ts";
import { DEFAULT_REQUEST_LIMITS } from "../resp/limits.ts";
import { collectionIdIn } from "../store/collections/head.ts";
import { collectionIdOf, isSystemRow } from "../store/collections/parts.ts";
import { ROW_BYTES, rowBytes } from "../store/size-counter.ts";
import { isExpired } from "../store/value.ts";
import type { BackupRows, CheckedBackup } from "./backup-file.ts";
import { type CheckedDumps, sendDumps } from "./from-redis.ts";
import { type ReplaceOptions, sendBackup, sendContent } from "./replace.ts";
import { beginComparison } from "./restore-compare.ts";
import type { OwnsKey } from "./restore-shards.ts";
import { systemRows } from "./shards/merge.ts";
import { keysIn } from "./snapshot-keys.ts";

export interface SourceFacts {
  readonly file: string;
  readonly keys: number;
  /** The checksum of the file, if it is a kvstore backup. */
  readonly sha256?: string;
  /** What is left out of a dump of Redis. */
  readonly skipped?: readonly string[];
}

export interface RestoreSource {
  readonly facts: SourceFacts;
  readonly dir: string;
  /** Absent for dumps. */
  readonly backup?: CheckedBackup;
  send(owns?: OwnsKey): ReplaceOptions["send"];
  /** Reads everything once more. The size is what counts towards `maxmemory`; for dumps it is an estimate. */
  measure(owns?: OwnsKey): Promise<{ readonly keys: number; readonly sizeBytes: number }>;
  /** Resolves once later writes don't matter. The returned function resolves with the number of keys read back. */
  beginReadBack(client: Client, owns?: OwnsKey): Promise<() => Promise<number>>;
}

export function backupSource(backup: CheckedBackup, now: () => number): RestoreSource {
  const { file, hasDatabases, hasShardsFormat } = backup;
  const rowsOf = (owns?: OwnsKey) => (owns ? keysOfShard(file, owns) : keysIn(createReadStream(file)));
  return {
    facts: backup,
    dir: dirname(file),
    backup,
    send: (owns) =>
      owns
        ? sendContent(() => contentOfShard(backup, owns), now)
        : sendBackup(file, now, hasDatabases, hasShardsFormat),
    async measure(owns) {
      let [keys, sizeBytes] = [0, 0];
      const time = now();
      for await (const part of rowsOf(owns)) {
        if ("header" in part) continue;
        const rows = "rows" in part ? part.rows.filter(({ stored }) => !isExpired(stored, time)) : part.parts;
        if ("rows" in part) keys += rows.length;
        for (const { key, stored } of rows) sizeBytes += rowBytes(key, stored.length);
      }
      return { keys, sizeBytes };
    },
    beginReadBack: (client, owns) => beginComparison(client, () => rowsOf(owns), now),
  };
}

export function dumpsSource(dumps: CheckedDumps, now: () => number): RestoreSource {
  const { files, keys, skipped } = dumps;
  const send = (owns?: OwnsKey) => sendDumps(dumps, now, owns && ((_, key) => owns(key)));
  return {
    facts: { file: files.join(", "), keys, skipped },
    dir: dirname(files[0] as string),
    send,
    async measure(owns = () => true) {
      let [owned, wordBytes] = [0, 0];
      const counting: OwnsKey = (key) => {
        const isOwned = owns(key);
        if (isOwned) owned++;
        return isOwned;
      };
      await send(counting)(async (_, words) => {
        for (const { length } of words) wordBytes += length;
      }, DEFAULT_REQUEST_LIMITS.maxBulkBytes);
      return { keys: owned, sizeBytes: wordBytes + owned * ROW_BYTES };
    },
    // Dumps can't be compared row by row with the store, so the keys are only counted.
    async beginReadBack(client, owns) {
      const count = owns ? Number(await client.call("DBSIZE")) : await countKeys(client);
      return async () => count;
    },
  };
}

/** One shard's keys of a backup, with their parts, and all users, function libraries and scripts. */
async function* keysOfShard(file: string, owns: OwnsKey): AsyncGenerator<SnapshotRows> {
  const ids = new Set<number | undefined>();
  for await (const part of keysIn(createReadStream(file)))
    if ("parts" in part)
      yield { parts: part.parts.filter(({ key }) => isSystemRow(key) || ids.has(collectionIdOf(key))) };
    else if ("rows" in part) {
      const rows = part.rows.filter(({ key }) => owns(key));
      for (const { stored } of rows) ids.add(collectionIdIn(stored));
      yield { database: part.database, rows };
    }
}

/** Like `keysOfShard`, as rows to restore. All keys of the backup must be in database 0. */
async function* contentOfShard(backup: CheckedBackup, owns: OwnsKey): AsyncGenerator<BackupRows> {
  let lastId = 0;
  for await (const part of keysOfShard(backup.file, owns)) {
    if ("rows" in part) for (const { stored } of part.rows) lastId = Math.max(lastId, collectionIdIn(stored) ?? 0);
    if (!("header" in part)) yield part;
  }
  yield { parts: systemRows(lastId, backup) };
}
