/**
 * Estimates what restored content takes in a member's data file. For rows that follows from LMDB's layout. For the
 * collections of a dump it is rougher, since the members build their rows.
 */
import { wordOf } from "../buffers.ts";
import { bytesOf } from "../rdb/commands.ts";
import { firstExpiryIn } from "../store/encoding/value.ts";
import { ROW_BYTES, rowBytes } from "../store/memtable/size-counter.ts";
import type { Batch, BuildCommand } from "./content.ts";

export interface ContentSize {
  readonly hasKeys: boolean;
  /** What counts towards `maxmemory`. */
  readonly sizeBytes: number;
  readonly fileBytes: number;
}

const PAGE_BYTES = 4096;
const PAGE_HEADER_BYTES = 24;
/** LMDB's header and pointer, our prefix and checksum, and padding. An entry of the expiry index has about as much. */
const NODE_BYTES = 17;
/** A longer row has its value on pages of its own. */
const MAX_NODE_BYTES = (PAGE_BYTES - PAGE_HEADER_BYTES) / 2;
/** How full pages get if rows come in no order. In key order, they are filled. */
const RANDOM_FILL = 0.65;
/** For branch pages, and for those that a transaction copies. */
const MARGIN = 1.05;

function fileBytesOf(keyBytes: number, valueBytes: number, fill: number): number {
  const nodeBytes = NODE_BYTES + keyBytes + valueBytes;
  if (nodeBytes <= MAX_NODE_BYTES) return PAGE_BYTES / Math.floor((2 * MAX_NODE_BYTES) / nodeBytes) / fill;
  const pages = Math.ceil((PAGE_HEADER_BYTES + NODE_BYTES + valueBytes) / PAGE_BYTES);
  return pages * PAGE_BYTES + (2 * NODE_BYTES + keyBytes) / fill;
}

export async function measure(content: AsyncIterable<Batch>, isSorted: boolean): Promise<ContentSize> {
  const size = { hasKeys: false, sizeBytes: 0, fileBytes: 0 };
  const fill = isSorted ? 1 : RANDOM_FILL;
  let previous: BuildCommand | undefined;
  for await (const batch of content)
    if ("commands" in batch) {
      size.hasKeys ||= batch.keys > 0;
      size.sizeBytes += batch.keys * ROW_BYTES;
      for (const command of batch.commands) {
        if (batch.keys > 0) size.sizeBytes += bytesOf(command.words);
        size.fileBytes += fileBytesOfCommand(command, previous, fill);
        previous = command;
      }
    } else
      for (const { key, stored } of "rows" in batch ? batch.rows : batch.parts) {
        size.hasKeys ||= "rows" in batch;
        size.sizeBytes += rowBytes(key, stored.length);
        size.fileBytes += fileBytesOf(key.length, stored.length, fill);
        if (firstExpiryIn(stored) !== undefined) size.fileBytes += fileBytesOf(key.length, 0, RANDOM_FILL);
      }
  return { ...size, fileBytes: Math.ceil(size.fileBytes * MARGIN) };
}

/** The words of one element, and the rows that it has in a large collection. */
const ELEMENTS: Readonly<Record<string, { readonly words: number; readonly rows: number }>> = {
  HSET: { words: 2, rows: 1 },
  SADD: { words: 1, rows: 1 },
  ZADD: { words: 2, rows: 2 },
  HPEXPIREAT: { words: 1, rows: 1 },
  "RESTORE-PENDING": { words: 3, rows: 2 },
};
/** Up to these, every kind of collection is packed into the row of its key. */
const MAX_PACKED = { elements: 128, wordBytes: 64 };
/** The key of an element's row, without its name. */
const PART_KEY_BYTES = 13;
/** A list keeps its items in rows that may take a page, and fill half of it. Streams need less. */
const RUN_FACTOR = 2;

function fileBytesOfCommand(
  { database, words }: BuildCommand,
  previous: BuildCommand | undefined,
  fill: number,
): number {
  const [name, key, ...args] = words as [Buffer, Buffer, ...Buffer[]];
  if (args.length === 0) return 0;
  const isContinued = previous?.words[0]?.equals(name) && previous.words[1]?.equals(key);
  const element = ELEMENTS[wordOf(name)];
  const runBytes = bytesOf(args) + args.length;
  if (!element)
    return RUN_FACTOR * (isContinued ? NODE_BYTES + runBytes : fileBytesOf(PART_KEY_BYTES + key.length, runBytes, 1));
  const isSmall =
    args.length <= MAX_PACKED.elements * element.words && args.every(({ length }) => length <= MAX_PACKED.wordBytes);
  if (isSmall && !isContinued) return fileBytesOf(key.length, runBytes, database === 0 ? fill : RANDOM_FILL);
  let sum = fileBytesOf(key.length, NODE_BYTES, fill);
  for (let at = 0; at < args.length; at += element.words)
    sum += element.rows * fileBytesOf(PART_KEY_BYTES, bytesOf(args.slice(at, at + element.words)), RANDOM_FILL);
  return sum;
}
