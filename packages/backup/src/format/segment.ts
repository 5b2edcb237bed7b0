/**
 * @format backups: A segment of the log
 * An envelope of the kind `CLOG`. Each entry in the body consists of a big-endian time (float64) and length (uint32),
 * followed by the system's command. Epoch and indexes are in the object's key. Nothing is compressed, because the agent
 * may share CPU cores with the members.
 */
import type { LogEntry } from "../source.ts";
import { unwrap, wrap } from "./envelope.ts";
import type { SegmentName } from "./names.ts";
import { damaged } from "./objects.ts";

/** Segments have a few MiB, unless a single entry is larger. */
export const MAX_SEGMENT_BYTES = 2 ** 31;
export const ENTRY_HEADER_BYTES = 12;

export interface Segment extends SegmentName {
  readonly key: string;
  readonly epoch: number;
  readonly sizeBytes: number;
}

/** The bodies of consecutive segments can be concatenated. */
export function encodeEntries(entries: readonly LogEntry[]): Buffer {
  const plain = Buffer.allocUnsafe(entries.reduce((sum, { data }) => sum + ENTRY_HEADER_BYTES + data.length, 0));
  let offset = 0;
  for (const { timeMs, data } of entries) {
    offset = plain.writeDoubleBE(timeMs, offset);
    offset = plain.writeUInt32BE(data.length, offset);
    plain.set(data, offset);
    offset += data.length;
  }
  return plain;
}

export const encodeSegment = async (key: string, body: Buffer, recipients: readonly string[]): Promise<Buffer> =>
  (await wrap("CLOG", body, recipients)).bytesAt(key);

/** The entries share one buffer. Rejects with `damaged` or `wrong-key`. */
export async function decodeSegment(
  segment: Segment,
  bytes: Buffer,
  identities: readonly string[],
): Promise<LogEntry[]> {
  return decodeEntries(segment, await unwrap(segment.key, bytes, identities));
}

function decodeEntries({ key, epoch, afterIndex, lastIndex }: Segment, body: Buffer): LogEntry[] {
  const entries: LogEntry[] = [];
  let offset = 0;
  for (let index = afterIndex + 1; index <= lastIndex; index++) {
    const start = offset + ENTRY_HEADER_BYTES;
    if (start > body.length) throw damaged(key, `it ends before entry ${index}`);
    const timeMs = body.readDoubleBE(offset);
    if (!Number.isFinite(timeMs)) throw damaged(key, `entry ${index} has no time`);
    offset = start + body.readUInt32BE(offset + 8);
    entries.push({ epoch, index, timeMs, data: body.subarray(start, offset) });
  }
  if (offset !== body.length) throw damaged(key, `it does not end with entry ${lastIndex}`);
  return entries;
}
