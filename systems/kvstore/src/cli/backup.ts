/** `kvstore backup`: writes a consistent copy of all data, visible only once complete, and keeps the newest few. */
import { createHash } from "node:crypto";
import { mkdir, open, readdir, rm, stat, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { renameDurably } from "@coracle/base/files";
import { KvStoreError } from "../errors.ts";
import { itemsIn } from "../rdb/content.ts";
import { dumpOf, type RdbTarget } from "../rdb/writer.ts";
import type { SlotRanges } from "../shards/slot.ts";
import {
  type BackupFormat,
  type BackupKind,
  backupName,
  checkContent,
  hasKeys,
  listBackups,
  PARTIAL,
} from "./backup-file.ts";
import type { BackupOptions } from "./backup-options.ts";
import { checkDumps } from "./from-redis.ts";
import { findReplica } from "./members.ts";
import { snapshotOfShards } from "./shards/backup.ts";
import { readLayout } from "./shards/layout.ts";
import { keysIn } from "./snapshot-keys.ts";
import { SnapshotSources } from "./snapshot-sources.ts";

export interface BackupResult {
  readonly file: string;
  /** Address of the member that was copied, or of one for each shard. */
  readonly from: string;
  readonly keys: number;
  readonly sizeBytes: number;
  readonly sha256: string;
  readonly removed: readonly string[];
  /** The slots whose keys it lacks. */
  readonly missing: SlotRanges;
  /** Why the members that were tried first could not be copied, if any. */
  readonly failures?: readonly string[];
}

export function describeBackup({ file, from, keys, sizeBytes, removed, missing }: BackupResult): string {
  const gone = removed.length > 0 ? `; removed ${removed.join(", ")}` : "";
  const lines = [
    `${file}: ${keys} keys, ${sizeBytes} bytes, from ${from}${gone}`,
    keys === 0 && "This backup is empty. It displaces no backup that has keys.",
    missing.length > 0 && `It lacks the keys of the slots ${missing.map((range) => range.join("-")).join(", ")}.`,
  ];
  return lines.filter(Boolean).join("\n");
}

/** A partial file that is older than this is left over from an interrupted backup. */
const ABANDONED_MS = 24 * 3600_000;

/**
 * Checks the copy frame by frame as it arrives. The file gets its final name only once it is on disk. With
 * `fromReplica`, a member whose copy fails is left out, and the backup begins again.
 */
export async function backup(options: BackupOptions): Promise<BackupResult> {
  const sources = new SnapshotSources(options.onBytes);
  for (;;) {
    const { failures } = sources;
    try {
      return { ...(await backupFrom(sources, options)), ...(failures.length > 0 && { failures }) };
    } catch (cause) {
      if (options.fromReplica && sources.failures.length > failures.length) continue;
      if (failures.length === 0 || !(cause instanceof KvStoreError)) throw cause;
      throw new KvStoreError(cause.code, [...failures, cause.message].join("\n"), { cause });
    }
  }
}

async function backupFrom(sources: SnapshotSources, options: BackupOptions): Promise<BackupResult> {
  const { dir, keep, fromReplica = false, format = "kvstore", now = new Date() } = options;
  const target = fromReplica ? await findReplica(options.target, sources.isUsable) : options.target;
  await mkdir(dir, { recursive: true });
  await using source = (await readLayout(target))
    ? await snapshotOfShards(sources, { ...options, target })
    : await sources.open(target);
  const { from, missing } = source;
  const kind = missing.length > 0 ? "incomplete" : (options.kind ?? "kvstore");
  const file = join(dir, backupName(kind, now, String(source.epoch), String(source.index), format));
  const partial = `${file}${PARTIAL}`;
  try {
    const written = await (format === "rdb" ? writeDump : writeChecked)(partial, source.chunks, options.rdbFor);
    // Write the checksum first, so that every backup with its final name has one.
    await writeFile(`${file}.sha256`, `${written.sha256}  ${basename(file)}\n`, { flush: true });
    await renameDurably(partial, file);
    return { file, from, missing, ...written, removed: await prune(dir, keep, kind, format, [file]) };
  } catch (error) {
    await rm(partial, { force: true });
    throw error;
  }
}

async function writeChecked(
  path: string,
  chunks: AsyncIterable<Buffer>,
): Promise<Omit<BackupResult, "file" | "from" | "removed" | "missing">> {
  const file = await open(path, "wx");
  const tee = async function* (): AsyncGenerator<Buffer> {
    for await (const chunk of chunks) {
      await file.writeFile(chunk);
      yield chunk;
    }
  };
  try {
    const { keys, sizeBytes, sha256 } = await checkContent(tee());
    await file.sync();
    return { keys, sizeBytes, sha256 };
  } finally {
    await file.close();
  }
}

/** Converts the snapshot to an RDB dump for Redis, then reads the file back to check it. */
async function writeDump(
  path: string,
  chunks: AsyncIterable<Buffer>,
  target?: RdbTarget,
): ReturnType<typeof writeChecked> {
  const file = await open(path, "wx");
  const hash = createHash("sha256");
  let sizeBytes = 0;
  try {
    for await (const chunk of dumpOf(itemsIn(keysIn(chunks), `${path}.parts`), target)) {
      await file.writeFile(chunk);
      hash.update(chunk);
      sizeBytes += chunk.length;
    }
    await file.sync();
  } finally {
    await file.close();
  }
  const { keys } = await checkDumps([path], { skipsUnsupported: true });
  return { keys, sizeBytes, sha256: hash.digest("hex") };
}

/**
 * Removes the oldest backups beyond `keep`, except the `spared` files, and what interrupted backups have left. Empty
 * backups are counted apart, so that those after a FLUSHALL never displace the ones from before.
 */
export async function prune(
  dir: string,
  keep: number,
  kind: BackupKind,
  format: BackupFormat,
  spared: readonly string[],
): Promise<readonly string[]> {
  const [filled, empty]: [string[], string[]] = [[], []];
  for (const name of await listBackups(dir, kind, format))
    ((await hasKeys(join(dir, name))) ? filled : empty).push(name);
  const oldest = [...filled.slice(0, -keep), ...empty.slice(0, -keep)];
  const surplus = oldest.filter((name) => !spared.some((file) => basename(file) === name));
  for (const name of surplus) {
    await rm(join(dir, name), { force: true });
    await rm(join(dir, `${name}.sha256`), { force: true });
  }
  for (const name of await readdir(dir)) if (name.endsWith(PARTIAL)) await removeAbandoned(join(dir, name));
  return surplus;
}

async function removeAbandoned(path: string): Promise<void> {
  const info = await stat(path).catch(() => undefined);
  if (info && Date.now() - info.mtimeMs > ABANDONED_MS) await rm(path, { force: true });
}
