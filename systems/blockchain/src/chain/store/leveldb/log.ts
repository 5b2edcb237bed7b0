/** Reads the records of LevelDB's logs and manifests (doc/log_format.md). Unlike LevelDB, it skips nothing. */
import type { Pace } from "@coracle/base/integrity";
import { maskedCrc32c } from "./crc32c.ts";

const BLOCK_BYTES = 32_768;
/** Checksum (4 bytes), length (2) and type (1). */
const HEADER_BYTES = 7;
const TYPES = { full: 1, first: 2, middle: 3, last: 4 } as const;

export interface LogEnd {
  /** Where the last of the whole records ends. */
  readonly intactBytes: number;
  /** Whether something else follows than a record that the end of the file cuts short, or zeros. */
  readonly isCorrupt: boolean;
}

/** Calls `onRecord` for each record up to the first that is not intact. */
export async function readLog(log: Buffer, onRecord: (record: Buffer) => void, pace: Pace): Promise<LogEnd> {
  const fragments: Buffer[] = [];
  let intactBytes = 0;
  for (let at = 0; at + HEADER_BYTES <= log.length;) {
    const end = at + HEADER_BYTES + log.readUInt16LE(at + 4);
    if (end > log.length) break;
    const type = log[at + 6];
    const isInOrder = (type === TYPES.full || type === TYPES.first) === (fragments.length === 0);
    if (!isInOrder || maskedCrc32c(log.subarray(at + 6, end)) !== log.readUInt32LE(at))
      return { intactBytes, isCorrupt: log.subarray(end - 1).some((byte) => byte !== 0) };
    fragments.push(log.subarray(at + HEADER_BYTES, end));
    if (type === TYPES.full || type === TYPES.last) {
      onRecord(Buffer.concat(fragments.splice(0)));
      intactBytes = end;
    }
    const leftInBlock = BLOCK_BYTES - (end % BLOCK_BYTES);
    at = leftInBlock < HEADER_BYTES ? end + leftInBlock : end;
    await pace();
  }
  return { intactBytes, isCorrupt: false };
}
