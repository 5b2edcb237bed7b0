/** Reads the end of a log that is too damaged to open. */
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { readDurableEnd } from "./durable-end.ts";
import { RECORD_HEADER_BYTES, readHeader, verifyRecord } from "./record.ts";

/**
 * The records of the newest segment that follow its last damage, oldest first. Empty unless they are known to reach to
 * the end of the log. Changes nothing.
 */
export async function readIntactTail(dir: string): Promise<Buffer[]> {
  const name = (await readdir(dir))
    .filter((each) => each.endsWith(".wal"))
    .sort()
    .at(-1);
  const durableIndex = await readDurableEnd(dir);
  if (name === undefined || durableIndex === 0) return [];
  const bytes = await readFile(join(dir, name));
  const maxIndex = Number.parseInt(name, 16) + bytes.length / RECORD_HEADER_BYTES;
  let records: Buffer[] = [];
  let last = { index: 0, end: 0 };
  for (let offset = 0; offset < bytes.length;) {
    // The index is checked first, because that is cheap to do at every byte.
    const index = readHeader(bytes, offset)?.index ?? 0;
    const header = index > last.index && index <= maxIndex && verifyRecord(bytes, offset, index);
    if (!header) {
      offset++;
      continue;
    }
    if (index !== last.index + 1) records = [];
    last = { index, end: offset + RECORD_HEADER_BYTES + header.length };
    records.push(bytes.subarray(offset + RECORD_HEADER_BYTES, last.end));
    offset = last.end;
  }
  return last.index >= durableIndex && bytes.subarray(last.end).every((byte) => byte === 0) ? records : [];
}
