/** Verifies and reads a backup file: a snapshot of etcd, a plain copy of its database, or whitewater's old format. */
import { createHash } from "node:crypto";
import { closeSync, createReadStream, openSync, readSync } from "node:fs";
import { stat } from "node:fs/promises";
import { openBolt, type ReadAt, readMeta } from "../bolt/read.ts";
import { messageOf, WhitewaterError } from "../errors.ts";
import { etcdContent } from "../etcd-file/read.ts";
import type { Draft } from "../proto/message.ts";
import { type BackupPart, backupPart } from "../store/backup-restore.ts";
import { framesOf } from "../store/frames.ts";

/** A snapshot ends with the SHA-256 of everything before it, which is a whole number of sectors. */
const SUM_BYTES = 32;
const SECTOR_BYTES = 512;

/** Verifies the checksum, or the length of a plain database, which has none. Rejects with `usage` or `corrupt`. */
export async function checkFile(file: string): Promise<void> {
  const { size } = await stat(file).catch((cause: unknown) => {
    throw new WhitewaterError("usage", `${file} can't be read: ${messageOf(cause)}`, { cause });
  });
  if (size % SECTOR_BYTES === 0 && isDatabase(file)) return withOpenFile(file, (read) => checkLength(file, read, size));
  const hash = createHash("sha256");
  let sum = Buffer.alloc(0);
  if (size > SUM_BYTES) {
    for await (const chunk of createReadStream(file, { end: size - SUM_BYTES - 1 })) hash.update(chunk as Buffer);
    for await (const chunk of createReadStream(file, { start: size - SUM_BYTES }))
      sum = Buffer.concat([sum, chunk as Buffer]);
  }
  if (!hash.digest().equals(sum))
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
export async function* contentOf(file: string): AsyncGenerator<Draft<BackupPart>, void, void> {
  try {
    if (isDatabase(file)) yield* databaseContent(file);
    else yield* legacyContent(file);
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

export interface BackupSummary {
  readonly revision: number;
  readonly keys: number;
}

/** Reads the whole file. */
export async function summaryOf(file: string): Promise<BackupSummary> {
  const keys = new Set<string>();
  let revision = 0;
  for await (const { versions = [], totals } of contentOf(file)) {
    revision = totals?.revision ?? revision;
    for (const { key = "", version } of versions)
      if (version === 0) keys.delete(key);
      else keys.add(key);
  }
  return { revision, keys: keys.size };
}

const isDatabase = (file: string): boolean => withOpenFile(file, (read) => readMeta(read) !== undefined);

async function* databaseContent(file: string): AsyncGenerator<Draft<BackupPart>, void, void> {
  const { size } = await stat(file);
  const descriptor = openSync(file, "r");
  try {
    yield* etcdContent(openBolt(readingFrom(descriptor), size));
  } finally {
    closeSync(descriptor);
  }
}

async function* legacyContent(file: string): AsyncGenerator<Draft<BackupPart>, void, void> {
  for await (const frame of framesOf(createReadStream(file))) {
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
  (descriptor: number): ReadAt =>
  (position, length) => {
    const bytes = Buffer.allocUnsafeSlow(length);
    let done = 0;
    while (done < length) {
      const count = readSync(descriptor, bytes, done, length - done, position + done);
      if (count === 0) break;
      done += count;
    }
    return bytes.subarray(0, done);
  };
