/** Verifies the checksums in one of LevelDB's tables (doc/table_format.md): of its data, its filter and its indexes. */
import type { Pace } from "@coracle/base/integrity";
import { type Cursor, readVarint } from "../varint.ts";
import { maskedCrc32c } from "./crc32c.ts";

const FOOTER_BYTES = 48;
const MAGIC = Buffer.from("57fb808b247547db", "hex");
/** The kind of compression, and the checksum. */
const TRAILER_BYTES = 5;

interface BlockHandle {
  readonly offset: number;
  readonly size: number;
}

/** What is wrong with a table that was written without compression. Undefined if it is intact. */
export async function tableProblem(table: Buffer, pace: Pace): Promise<string | undefined> {
  if (!table.subarray(-MAGIC.length).equals(MAGIC)) return "it does not end as a table does";
  const footer = { offset: table.length - FOOTER_BYTES };
  for (const index of [readHandle(table, footer), readHandle(table, footer)]) {
    if (!isIntact(table, index)) return "block checksum mismatch in an index";
    for (const block of handlesIn(table.subarray(index.offset, index.offset + index.size))) {
      if (!isIntact(table, block)) return `block checksum mismatch at byte ${block.offset}`;
      await pace();
    }
  }
  return undefined;
}

const readHandle = (bytes: Buffer, cursor: Cursor): BlockHandle => ({
  offset: readVarint(bytes, cursor),
  size: readVarint(bytes, cursor),
});

function isIntact(table: Buffer, { offset, size }: BlockHandle): boolean {
  const end = offset + size + TRAILER_BYTES;
  return end <= table.length && maskedCrc32c(table.subarray(offset, end - 4)) === table.readUInt32LE(end - 4);
}

function* handlesIn(index: Buffer): Generator<BlockHandle> {
  const restartCount = index.readUInt32LE(index.length - 4);
  for (const cursor = { offset: 0 }; cursor.offset < index.length - 4 * (restartCount + 1);) {
    readVarint(index, cursor); // How much of its key the entry shares with the one before.
    const keyBytes = readVarint(index, cursor);
    readVarint(index, cursor); // The length of the handle.
    cursor.offset += keyBytes;
    yield readHandle(index, cursor);
  }
}
