/**
 * A segment of the log: "CLOG", the version, 1 if the body is encrypted, a SHA-256 of the key and all other bytes, and the
 * body. Each entry in the body is its time (float64), its length (uint32), both big-endian, and its data. Epoch and
 * indexes are in the key. Nothing is compressed, because the agent may share its cores with the members.
 */
import { decrypt, encrypt } from "../encryption.ts";
import type { LogEntry } from "../source.ts";
import type { SegmentName } from "./names.ts";
import { checksum, checkVersion, chunksOf, damaged, FORMAT_VERSION, readWhole, wrongChecksum } from "./objects.ts";

/** Segments have a few MiB, unless a single entry is larger. */
export const MAX_SEGMENT_BYTES = 2 ** 31;
export const ENTRY_HEADER_BYTES = 12;
const HEADER_BYTES = 6;
const BODY_OFFSET = HEADER_BYTES + 32;

export interface Segment extends SegmentName {
  readonly key: string;
  readonly epoch: number;
  readonly sizeBytes: number;
}

export async function encodeSegment(
  key: string,
  entries: readonly LogEntry[],
  recipients: readonly string[],
): Promise<Buffer> {
  const plain = Buffer.allocUnsafe(entries.reduce((sum, { data }) => sum + ENTRY_HEADER_BYTES + data.length, 0));
  let offset = 0;
  for (const { timeMs, data } of entries) {
    offset = plain.writeDoubleBE(timeMs, offset);
    offset = plain.writeUInt32BE(data.length, offset);
    plain.set(data, offset);
    offset += data.length;
  }
  const isEncrypted = recipients.length > 0 && entries.length > 0;
  const body = isEncrypted ? await readWhole(key, encrypt(recipients, chunksOf(plain)), MAX_SEGMENT_BYTES) : plain;
  const header = Buffer.from([...Buffer.from("CLOG"), FORMAT_VERSION, Number(isEncrypted)]);
  return Buffer.concat([header, checksum(key, header, body), body]);
}

/** The entries share one buffer. Rejects with `damaged` or `wrong-key`. */
export async function decodeSegment(
  segment: Segment,
  bytes: Buffer,
  identities: readonly string[],
): Promise<LogEntry[]> {
  const { key } = segment;
  const header = bytes.subarray(0, HEADER_BYTES);
  const body = bytes.subarray(BODY_OFFSET);
  if (!checksum(key, header, body).equals(bytes.subarray(HEADER_BYTES, BODY_OFFSET))) throw wrongChecksum(key);
  const [version, isEncrypted] = header.subarray(-2);
  checkVersion(key, version);
  const plain = isEncrypted ? await readWhole(key, decrypt(identities, chunksOf(body), key), body.length) : body;
  return decodeEntries(segment, plain);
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
