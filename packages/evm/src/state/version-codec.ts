/**
 * Encodes the list of retained states (versions, see versions.ts) as one row. Each entry is the sequence number, block
 * number, block hash and state root. An archive appends a trailer with the three fields of `Archive`. Releases without
 * archive support ignore the trailer and drop it when they write. That is intended: it disables an index that they have
 * not kept up to date.
 */
import type { Bytes } from "../types.ts";
import type { Archive } from "./archive.ts";
import type { Version } from "./versions.ts";

const VERSION_BYTES = 8 + 8 + 32 + 32;
const ARCHIVE_BYTES = 3 * 8;

export function encodeVersions(versions: readonly Version[], archive?: Archive): Bytes {
  const end = versions.length * VERSION_BYTES;
  const encoded = Buffer.alloc(archive ? end + ARCHIVE_BYTES : end);
  for (const [index, { sequence, block, root }] of versions.entries()) {
    const at = index * VERSION_BYTES;
    encoded.writeBigUInt64BE(BigInt(sequence), at);
    encoded.writeBigUInt64BE(block.number, at + 8);
    encoded.set(block.hash, at + 16);
    encoded.set(root, at + 48);
  }
  if (archive)
    for (const [index, value] of [archive.history, archive.oldest, archive.indexedAfter].entries())
      encoded.writeDoubleBE(value, end + 8 * index);
  return encoded;
}

export function decodeArchive(encoded: Bytes): Archive | undefined {
  if (encoded.length % VERSION_BYTES !== ARCHIVE_BYTES) return undefined;
  const buffer = Buffer.from(encoded.subarray(-ARCHIVE_BYTES));
  return { history: buffer.readDoubleBE(0), oldest: buffer.readDoubleBE(8), indexedAfter: buffer.readDoubleBE(16) };
}

export function decodeVersions(encoded: Bytes): readonly Version[] {
  const buffer = Buffer.from(encoded);
  return Array.from({ length: Math.floor(buffer.length / VERSION_BYTES) }, (_, index) => {
    const at = index * VERSION_BYTES;
    return {
      sequence: Number(buffer.readBigUInt64BE(at)),
      block: { number: buffer.readBigUInt64BE(at + 8), hash: new Uint8Array(buffer.subarray(at + 16, at + 48)) },
      root: new Uint8Array(buffer.subarray(at + 48, at + 80)),
    };
  });
}
