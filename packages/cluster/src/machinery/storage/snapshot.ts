/**
 * The snapshot file: a head line, one line per object, and a last line with the digest of everything before it. A new
 * snapshot is written to another file, which then replaces the old one by renaming. So there is always either one
 * complete snapshot or none.
 */

import { createHash } from "node:crypto";
import { createReadStream } from "node:fs";
import { replaceFile } from "@coracle/wal";
import type { StoredObject } from "../types.ts";
import { parseObject, unreadableStateError } from "./codec.ts";

export interface SnapshotEntry {
  readonly resource: string;
  readonly json: Buffer;
}

export const entryBytes = (resource: string, json: Buffer): number => resource.length + json.length + 2;

const FORMAT = 1;
const CHUNK_BYTES = 1 << 20;
const END_MARK = "end ";

/** Resolves with the file's size when the snapshot is durable. */
export const writeSnapshot = (path: string, version: number, entries: Iterable<SnapshotEntry>): Promise<number> =>
  replaceFile(path, withChecksum(chunksOf(version, entries)));

function* withChecksum(chunks: Iterable<Buffer>): Generator<Buffer> {
  const digest = createHash("sha256");
  for (const chunk of chunks) {
    digest.update(chunk);
    yield chunk;
  }
  yield Buffer.from(`${END_MARK}${digest.digest("hex")}\n`);
}

function* chunksOf(version: number, entries: Iterable<SnapshotEntry>): Generator<Buffer> {
  let parts: Buffer[] = [Buffer.from(`${JSON.stringify({ format: FORMAT, resourceVersion: version })}\n`)];
  let size = 0;
  for (const { resource, json } of entries) {
    parts.push(Buffer.from(`${resource}\t`), json, lineEnd);
    size += json.length;
    if (size < CHUNK_BYTES) continue;
    yield Buffer.concat(parts);
    parts = [];
    size = 0;
  }
  yield Buffer.concat(parts);
}

const NEWLINE = 0x0a;
const lineEnd = Buffer.from([NEWLINE]);

export interface SnapshotReader {
  begin(version: number): void;
  object(resource: string, object: StoredObject): void;
}

/**
 * Reads a snapshot into `reader`; does nothing if there is none. Rejects with ClusterError `unreadable-state` if the
 * snapshot is incomplete or damaged.
 */
export async function readSnapshot(path: string, reader: SnapshotReader): Promise<void> {
  const digest = createHash("sha256");
  let isWhole = false;
  let lineNumber = 0;
  for await (const line of linesOf(path)) {
    if (isWhole) throw unreadableStateError(`${path} goes on after its end`);
    if (line.startsWith(END_MARK)) {
      isWhole = line.slice(END_MARK.length) === digest.digest("hex");
      if (!isWhole) throw unreadableStateError(`${path} does not match its digest`);
      continue;
    }
    digest.update(line).update(lineEnd);
    if (lineNumber++ === 0) reader.begin(parseHead(line, path));
    else readEntry(line, reader);
  }
  if (lineNumber > 0 && !isWhole) throw unreadableStateError(`${path} is cut short`);
}

/** Splits lines without readline, which also ends lines at U+2028. JSON does not escape that character. */
async function* linesOf(path: string): AsyncGenerator<string> {
  let rest: Buffer[] = [];
  for await (const chunk of chunksOfFile(path)) {
    let start = 0;
    for (let end = chunk.indexOf(NEWLINE); end >= 0; end = chunk.indexOf(NEWLINE, start)) {
      yield Buffer.concat([...rest, chunk.subarray(start, end)]).toString();
      rest = [];
      start = end + 1;
    }
    rest.push(chunk.subarray(start));
  }
  const tail = Buffer.concat(rest);
  if (tail.length > 0) yield tail.toString();
}

/** Yields nothing if the file does not exist. */
async function* chunksOfFile(path: string): AsyncGenerator<Buffer> {
  try {
    yield* createReadStream(path, { highWaterMark: CHUNK_BYTES });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
  }
}

function parseHead(line: string, path: string): number {
  let head: { format?: unknown; resourceVersion?: unknown };
  try {
    head = JSON.parse(line);
  } catch (cause) {
    throw unreadableStateError(`${path} has no head`, cause);
  }
  if (head.format !== FORMAT)
    throw unreadableStateError(`${path} has format ${head.format}, this program reads ${FORMAT}`);
  if (!Number.isSafeInteger(head.resourceVersion)) throw unreadableStateError(`${path} names no version`);
  return head.resourceVersion as number;
}

function readEntry(line: string, reader: SnapshotReader): void {
  const tab = line.indexOf("\t");
  reader.object(line.slice(0, tab), parseObject(line.slice(tab + 1)));
}
