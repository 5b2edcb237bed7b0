/**
 * What IMPORT (commands/import.ts) and its client share. A batch's commands are packed, since tens of thousands of
 * RESP arguments would cost both sides more than the commands themselves.
 *
 *     (database (varint) | word count (varint) | (length (varint) | bytes)*)*
 */
import { KvStoreError } from "../../errors.ts";
import type { Words } from "../../rdb/commands.ts";
import { DEFAULT_REQUEST_LIMITS } from "../../resp/limits.ts";
import type { SlotRanges } from "../../shards/slot.ts";
import { ByteReader, varintSize, writeSized, writeVarint } from "../../store/encoding/bytes.ts";
import type { ImportRecord } from "../../store/keyspaces/import-record.ts";

/** Of an id, a stream or a note. */
export const MAX_NAME_BYTES = 256;
/** Of a position, a note, or the description of the source. */
export const MAX_TEXT_BYTES = 64 * 1024;
const MAX_WORDS = DEFAULT_REQUEST_LIMITS.maxArguments;

/** The reply to IMPORT STATUS, as JSON. */
export interface ImportStatus {
  /** An ended import keeps its record until the next FLUSHALL or restore. */
  readonly record: ImportRecord | undefined;
  /** On the clock of the record's times. */
  readonly nowMs: number;
  /** When this member last worked on a batch, on the same clock. */
  readonly lastBatchAtMs?: number | undefined;
  /** May lack the newest keys while many are written. */
  readonly keys: number;
  /** The longest value that clients may write. */
  readonly maxWordBytes: number;
  /** Of a batch's packed commands. */
  readonly maxBatchBytes: number;
  /** Undefined without shards. */
  readonly slots: SlotRanges | undefined;
}

export interface ImportCommand {
  readonly database: number;
  /** Strings are Latin-1. */
  readonly words: Words;
}

export interface UnpackedCommand {
  readonly database: number;
  readonly name: Buffer;
  readonly args: readonly Buffer[];
}

export function packCommands(commands: readonly ImportCommand[]): Buffer {
  let sizeBytes = 0;
  for (const { database, words } of commands) {
    sizeBytes += varintSize(database) + varintSize(words.length);
    for (const { length } of words) sizeBytes += varintSize(length) + length;
  }
  const packed = Buffer.alloc(sizeBytes);
  let at = 0;
  for (const { database, words } of commands) {
    at = writeVarint(packed, words.length, writeVarint(packed, database, at));
    for (const word of words)
      at = typeof word === "string" ? writeText(packed, word, at) : writeSized(packed, word, at);
  }
  return packed;
}

function writeText(target: Buffer, text: string, offset: number): number {
  let at = writeVarint(target, text.length, offset);
  for (let i = 0; i < text.length; i++) target[at++] = text.charCodeAt(i);
  return at;
}

/** The words are views of `packed`. Throws `corrupt`, or `too-large` for more words than a request may have. */
export function* unpackCommands(packed: Buffer): Generator<UnpackedCommand> {
  let words = 0;
  for (const reader = new ByteReader(packed); !reader.atEnd;) {
    const database = reader.varint();
    const count = reader.varint();
    words += count;
    if (count === 0) throw new KvStoreError("corrupt", "a command has no name");
    if (words > MAX_WORDS) throw new KvStoreError("too-large", `a batch has at most ${MAX_WORDS} words`);
    const name = reader.sized();
    const args = new Array<Buffer>(count - 1);
    for (let i = 0; i < args.length; i++) args[i] = reader.sized();
    yield { database, name, args };
  }
}
