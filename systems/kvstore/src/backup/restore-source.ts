/** What a restore loads: a checked backup, or checked dumps of Redis (dump-source.ts). */
import { dirname } from "node:path";
import { quoted } from "@coracle/base/quote";
import { type OnBytes, readCounting } from "../read-counting.ts";
import { collectionIdIn } from "../store/collections/head.ts";
import { collectionIdOf, isSystemRow } from "../store/collections/parts.ts";
import { isExpired } from "../store/encoding/value.ts";
import { type BackupRows, backupContent, type CheckedBackup, newestWithKeys } from "./backup-file.ts";
import { type Batch, buildCommand } from "./content.ts";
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
  /** The dumps that have no checksum. */
  readonly unchecked?: readonly string[];
}

export interface RestoreSource extends Disposable {
  readonly facts: SourceFacts;
  readonly notes: readonly string[];
  readonly dir: string;
  /** Absent for dumps. */
  readonly backup?: CheckedBackup;
  /** Keys that have expired by then are left out. */
  readonly timeMs: number;
  readonly isSorted: boolean;
  /** What `onBytes` adds up to. */
  readonly sizeBytes: number;
  /** The same batches each time. `owns` picks the keys of one shard. */
  content(owns: OwnsKey | undefined, onBytes: OnBytes): AsyncIterable<Batch>;
}

export async function backupSource(backup: CheckedBackup, timeMs: number): Promise<RestoreSource> {
  const { file, keys, sizeBytes } = backup;
  const dir = dirname(file);
  return {
    ...{ facts: backup, dir, backup, timeMs, isSorted: true, sizeBytes },
    notes: keys === 0 ? [await emptinessNote(dir)] : [],
    async *content(owns, onBytes) {
      if (!owns) yield* probesFor(backup);
      yield* withoutExpired(owns ? contentOfShard(backup, owns, onBytes) : backupContent(file, onBytes), timeMs);
    },
    [Symbol.dispose]() {},
  };
}

async function emptinessNote(dir: string): Promise<string> {
  const other = await newestWithKeys(dir).catch(() => undefined);
  return `This backup is empty.${other ? ` The newest one with keys: --from ${quoted(other)}` : ""}`;
}

/** Commands that do nothing, and are refused while a member would misread the rows. */
function* probesFor({ hasDatabases, hasShardsFormat }: CheckedBackup): Generator<Batch> {
  if (hasDatabases) yield { commands: [buildCommand(0, "SELECT", "0")], keys: 0 };
  if (hasShardsFormat) yield { commands: [buildCommand(0, "HPERSIST", "", "FIELDS", "1", "")], keys: 0 };
}

async function* withoutExpired(content: AsyncIterable<BackupRows>, timeMs: number): AsyncGenerator<BackupRows> {
  // Nothing would ever remove the parts of a key that is left out.
  const expiredIds = new Set<number | undefined>();
  for await (const batch of content)
    if ("parts" in batch) yield { parts: batch.parts.filter(({ key }) => !expiredIds.has(collectionIdOf(key))) };
    else {
      for (const { stored } of batch.rows) if (isExpired(stored, timeMs)) expiredIds.add(collectionIdIn(stored));
      yield { rows: batch.rows.filter(({ stored }) => !isExpired(stored, timeMs)) };
    }
}

/** One shard's keys with their parts, and all users, function libraries and scripts. All keys must be in database 0. */
async function* contentOfShard(backup: CheckedBackup, owns: OwnsKey, onBytes: OnBytes): AsyncGenerator<BackupRows> {
  const ids = new Set<number>();
  let lastId = 0;
  for await (const part of keysIn(readCounting(backup.file, onBytes)))
    if ("parts" in part)
      yield { parts: part.parts.filter(({ key }) => isSystemRow(key) || ids.has(collectionIdOf(key))) };
    else if ("rows" in part) {
      const rows = part.rows.filter(({ key }) => owns(key));
      for (const { stored } of rows) {
        const id = collectionIdIn(stored) ?? 0;
        ids.add(id);
        lastId = Math.max(lastId, id);
      }
      yield { rows };
    }
  yield { parts: systemRows(lastId, backup) };
}
