/** Verifies and reads a backup file: a snapshot of etcd, a plain copy of its database, or whitewater's old format. */
import { createHash } from "node:crypto";
import { closeSync, createReadStream, openSync, readSync } from "node:fs";
import { stat } from "node:fs/promises";
import { setImmediate } from "node:timers/promises";
import { counted } from "@coracle/backup";
import { openBolt, type ReadAt, readMeta } from "../bolt/read.ts";
import { messageOf, WhitewaterError } from "../errors.ts";
import { etcdContent } from "../etcd-file/read.ts";
import type { ContentSize } from "../kv/restore-room.ts";
import type { Draft } from "../proto/message.ts";
import { type BackupPart, backupPart } from "../store/backup-restore.ts";
import { addRow, emptySize } from "../store/footprint.ts";
import { framesOf } from "../store/frames.ts";
import type { VersionRow } from "../store/records.ts";

type OnRead = (sizeBytes: number) => void;

/** A snapshot ends with the SHA-256 of everything before it, which is a whole number of sectors. */
const SUM_BYTES = 32;
const SECTOR_BYTES = 512;
/** Then timers get their turn, such as that which reports progress. */
const PIECES_PER_TURN = 1024;

export const sizeOfFile = (file: string): Promise<number> =>
  stat(file).then(
    ({ size }) => size,
    (cause: unknown) => {
      throw new WhitewaterError("usage", `${file} can't be read: ${messageOf(cause)}`, { cause });
    },
  );

/**
 * Verifies the checksum, or the length of a plain database, which has none. Resolves with a hash that identifies the
 * file. Rejects with `usage` or `corrupt`.
 */
export async function checkFile(file: string, onRead?: OnRead): Promise<string> {
  const size = await sizeOfFile(file);
  const isPlain = size % SECTOR_BYTES === 0 && isDatabase(file);
  if (isPlain) withOpenFile(file, (read) => checkLength(file, read, size));
  const hashedBytes = isPlain ? size : size - SUM_BYTES;
  const hash = createHash("sha256");
  if (hashedBytes > 0)
    for await (const chunk of counted(createReadStream(file, { end: hashedBytes - 1 }), onRead)) hash.update(chunk);
  const sum = hash.digest();
  if (isPlain || (hashedBytes > 0 && withOpenFile(file, (read) => sum.equals(read(hashedBytes, SUM_BYTES)))))
    return sum.toString("hex");
  throw new WhitewaterError("corrupt", `${file} is truncated or altered: its checksum is wrong.`);
}

function checkLength(file: string, read: ReadAt, size: number): void {
  try {
    openBolt(read, size);
  } catch (cause) {
    throw invalidBackup(file, cause);
  }
}

const invalidBackup = (file: string, cause: unknown): WhitewaterError =>
  new WhitewaterError("corrupt", `${file} is not a copy of a store: ${messageOf(cause)}.`, { cause });

/** Yields the content in order: leases, every revision that was kept, and the totals. Rejects with `corrupt`. */
export async function* contentOf(file: string, onRead?: OnRead): AsyncGenerator<Draft<BackupPart>, void, void> {
  try {
    if (isDatabase(file)) yield* databaseContent(file, onRead);
    else yield* legacyContent(file, onRead);
  } catch (cause) {
    throw invalidBackup(file, cause);
  }
}

/**
 * Encodes the content in upload parts of at most `partBytes`. A longer revision becomes a part of its own. An empty
 * item in `content` flushes the current part.
 */
export async function* partsOf(
  content: AsyncIterable<Draft<BackupPart>>,
  partBytes: number,
): AsyncGenerator<Buffer, void, void> {
  let part: Buffer[] = [];
  let size = 0;
  for await (const piece of content) {
    const encoded = backupPart.encode(piece);
    const isFlush = encoded.length === 0;
    if (isFlush || (part.length > 0 && size + encoded.length > partBytes)) {
      yield Buffer.concat(part);
      [part, size] = [[], 0];
    }
    if (isFlush) continue;
    // Encoded messages can be concatenated: they are decoded as one message with all of their lists.
    part.push(encoded);
    size += encoded.length;
  }
  if (part.length > 0) yield Buffer.concat(part);
}

export interface BackupSummary extends ContentSize {
  readonly revision: number;
}

/** Reads the whole file. */
export async function summaryOf(file: string, onRead?: OnRead): Promise<BackupSummary> {
  const isLive = new Map<string, boolean>();
  const summary = { revision: 0, keys: 0, ...emptySize() };
  for await (const { versions = [], totals } of contentOf(file, onRead)) {
    summary.revision = totals?.revision ?? summary.revision;
    for (const row of versions as readonly VersionRow[]) {
      const wasLive = isLive.get(row.key);
      isLive.set(row.key, row.version > 0);
      summary.keys += Number(row.version > 0) - Number(wasLive === true);
      addRow(summary, row, wasLive === undefined);
    }
  }
  return summary;
}

const isDatabase = (file: string): boolean => withOpenFile(file, (read) => readMeta(read) !== undefined);

async function* databaseContent(file: string, onRead?: OnRead): AsyncGenerator<Draft<BackupPart>, void, void> {
  const { size } = await stat(file);
  const descriptor = openSync(file, "r");
  try {
    let pieces = 0;
    for (const piece of etcdContent(openBolt(readingFrom(descriptor, onRead), size))) {
      yield piece;
      if (++pieces % PIECES_PER_TURN === 0) await setImmediate();
    }
  } finally {
    closeSync(descriptor);
  }
}

async function* legacyContent(file: string, onRead?: OnRead): AsyncGenerator<Draft<BackupPart>, void, void> {
  for await (const frame of framesOf(counted(createReadStream(file), onRead))) {
    const { totals, leases, alarms, versions, accounts, users, roles } = frame;
    if (totals !== undefined) yield { totals };
    if (leases.length + alarms.length > 0) yield { leases, alarms };
    if (accounts !== undefined) yield { accounts };
    if (users.length + roles.length > 0) yield { users, roles };
    for (const version of versions) yield { versions: [version] };
  }
}

function withOpenFile<T>(file: string, use: (read: ReadAt) => T): T {
  const descriptor = openSync(file, "r");
  try {
    return use(readingFrom(descriptor));
  } finally {
    closeSync(descriptor);
  }
}

/** Reads synchronously: there are very many short reads, mostly cached, and this process has nothing else to do. */
const readingFrom =
  (descriptor: number, onRead?: OnRead): ReadAt =>
  (position, length) => {
    const bytes = Buffer.allocUnsafeSlow(length);
    let done = 0;
    while (done < length) {
      const count = readSync(descriptor, bytes, done, length - done, position + done);
      if (count === 0) break;
      done += count;
    }
    onRead?.(done);
    return bytes.subarray(0, done);
  };
