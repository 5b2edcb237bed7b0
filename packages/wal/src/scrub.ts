/** Reads a segment file anew, by its name, and checks it while the log goes on. */
import { type FileHandle, open } from "node:fs/promises";
import { codeOf } from "@coracle/base";
import type { Pace } from "@coracle/base/integrity";
import { corrupt } from "./errors.ts";
import { RECORD_HEADER_BYTES, recordBytesAt, verifyRecord } from "./record.ts";
import { headerOf, type Segment } from "./segment.ts";

const WINDOW_BYTES = 256 << 10;

type Extent = Pick<Segment, "path" | "firstIndex" | "nextIndex" | "end">;

/** Where the last scrub had an I/O error. That may pass, so it is damage only if it happens again. */
const unreadable = new WeakSet<Extent>();

/** Checks the records that it has at the call. Rejects with `corrupt`, also if the log removes one of them meanwhile. */
export async function scrubSegment(segment: Extent, pace: Pace): Promise<void> {
  try {
    await checkRecords(segment, pace);
    unreadable.delete(segment);
  } catch (error) {
    if (codeOf(error) !== "EIO") throw error;
    if (unreadable.has(segment)) throw corrupt(segment.path, "the disk can't read it");
    unreadable.add(segment);
    throw error;
  }
}

async function checkRecords({ path, firstIndex, nextIndex, end }: Extent, pace: Pace): Promise<void> {
  const header = headerOf(firstIndex);
  if (!header.equals(await read(path, 0, Buffer.alloc(header.length)))) throw corrupt(path, "its header is wrong", 0);
  // A new buffer for each read would start a full garbage collection every few MiB.
  const reused = Buffer.alloc(Math.min(WINDOW_BYTES, end));
  let index = firstIndex;
  for (let offset = header.length; index < nextIndex; await pace(offset / end)) {
    let window = await read(path, offset, reused.subarray(0, end - offset));
    const firstBytes = window.length < RECORD_HEADER_BYTES ? 0 : recordBytesAt(window, 0);
    if (firstBytes > window.length && firstBytes <= end - offset)
      window = await read(path, offset, Buffer.alloc(firstBytes));
    let at = 0;
    for (; index < nextIndex && verifyRecord(window, at, index); index++) at += recordBytesAt(window, at);
    if (at === 0) throw corrupt(path, `record ${index} is unreadable`, offset);
    offset += at;
  }
}

/** Opens the file for each read: an open one would keep a dropped segment's space for as long as the scrubber pauses. */
async function read(path: string, offset: number, target: Buffer): Promise<Buffer> {
  let file: FileHandle | undefined;
  try {
    file = await open(path, "r");
    const { buffer, bytesRead } = await file.read(target, 0, target.length, offset);
    return buffer.subarray(0, bytesRead);
  } catch (error) {
    throw codeOf(error) === "ENOENT" ? corrupt(path, "the file is missing") : error;
  } finally {
    await file?.close();
  }
}
