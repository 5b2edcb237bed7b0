/** Recovers one segment: finds where each record starts, and whether what follows the last good one may be cut. */
import { RECORD_HEADER_BYTES, readHeader, verifyRecord } from "./record.ts";

/** A segment's sparse index has an entry about this often. Reads start at the nearest one and scan forward. */
export const INDEX_INTERVAL_BYTES = 16_384;

/** Where record `index` starts in its segment. */
export interface IndexEntry {
  readonly index: number;
  readonly offset: number;
}

export interface Scan {
  /** The index after that of the last good record. */
  readonly nextIndex: number;
  /** The offset where the last good record ends. */
  readonly end: number;
  readonly sparseIndex: IndexEntry[];
  /**
   * `clean`: only zeros follow. `torn`: nothing shows that the rest was ever acknowledged. `corrupt`: an acknowledged
   * record is unreadable. Damage to the very last batch looks like a torn write, because no later record proves that
   * the batch was durable. The mark in durable-end.ts tells them apart.
   */
  readonly tail: "clean" | "torn" | "corrupt";
}

/** Reads the records of a segment. The first one has index `firstIndex` and starts at offset `start`. */
export function scanSegment(buffer: Buffer, start: number, firstIndex: number): Scan {
  const sparseIndex: IndexEntry[] = [];
  let offset = start;
  let index = firstIndex;
  for (let header = verifyRecord(buffer, offset, index); header; header = verifyRecord(buffer, offset, index)) {
    if (offset - (sparseIndex.at(-1)?.offset ?? -INDEX_INTERVAL_BYTES) >= INDEX_INTERVAL_BYTES)
      sparseIndex.push({ index, offset });
    offset += RECORD_HEADER_BYTES + header.length;
    index += 1;
  }
  return { nextIndex: index, end: offset, sparseIndex, tail: classifyTail(buffer, offset, index) };
}

function classifyTail(buffer: Buffer, offset: number, badIndex: number): Scan["tail"] {
  if (isZero(buffer.subarray(offset))) return "clean";
  return acknowledgedLater(buffer, offset + 1, badIndex) ? "corrupt" : "torn";
}

/** Whether all bytes are zero, as in space that was allocated ahead of the records. */
const isZero = (bytes: Buffer): boolean => bytes.every((byte) => byte === 0);

/** Whether a readable record after offset `from` says that record `badIndex` was durable before it was written. */
function acknowledgedLater(buffer: Buffer, from: number, badIndex: number): boolean {
  // First check whether the index in the header is possible at all, which is cheap to do at every byte. Only then
  // compute the checksum.
  const highest = badIndex + Math.ceil((buffer.length - from) / RECORD_HEADER_BYTES) + 1;
  for (let offset = from; offset + RECORD_HEADER_BYTES <= buffer.length; offset++) {
    const header = readHeader(buffer, offset);
    if (!header || header.index <= badIndex || header.index > highest) continue;
    if (header.index - header.undurable > badIndex && verifyRecord(buffer, offset, header.index)) return true;
  }
  return false;
}
