/**
 * Encodes and decodes snapshots and backups. Each frame has a checksum, so that damage is found before the data is
 * used. "Parts" are the rows of large collections; "staged" rows belong to an unfinished restore (staged-restore.ts).
 *
 * @format kvstore: Backup files (`*.kvbackup`) and snapshots
 * Both are a series of frames:
 *
 *     frame = payload length (32 bit) | CRC-32 of the payload (32 bit) | payload
 *     payload = "H" magic, version, epoch, index, time (48 bit each)      first
 *             | "R" (key, stored value)*, each length-prefixed            any number
 *             | "P" the same, for rows of large collections               at least one if there are collections
 *             | "S" and "Q" as "R" and "P", of a restore that is under way
 *             | "E" number of rows (48 bit)                               last: without it the snapshot was cut short
 *
 * The header ends with optional items of length-prefixed JSON. From version 2 on, the first item is the database map,
 * which may be null in versions 3 and 4. In a snapshot for a replica, the state of restores follows. In a shard's
 * backup, null and the shard's slots follow.
 * @since preview 2: frames with the rows of collections. Older releases refuse such a backup.
 * @since 0.1.0: version 2 for `state/` formats 8 and 9, and version 3 for 10 and 11. A shard's header lists its slots.
 * Older releases refuse these versions.
 * @since 0.2.0: version 4 for `state/` formats 12 and 13. Older releases refuse it.
 */

import { crc32 } from "node:zlib";
import { allocate } from "../buffers.ts";
import { KvStoreError, UNKNOWN_FORMAT } from "../errors.ts";
import type { SnapshotSlots } from "../shards/types.ts";
import { ByteReader, sizedLength, writeSized } from "./encoding/bytes.ts";
import { isCollection } from "./encoding/value.ts";
import type { Row } from "./keyspace.ts";
import type { StagedRestoreState } from "./lmdb/restore-state.ts";

const MAGIC = Buffer.from("KVSTORE\x01");
const DATABASES_MAGIC = Buffer.from("KVSTORE\x02");
const SHARDS_MAGIC = Buffer.from("KVSTORE\x03");
const SPLIT_STRINGS_MAGIC = Buffer.from("KVSTORE\x04");
const PREFIX_BYTES = 8;
const TAG = { header: 0x48, rows: 0x52, parts: 0x50, staged: 0x53, stagedParts: 0x51, end: 0x45 } as const;
const ROWS_TAGS = new Map<number | undefined, keyof RowsOf>([
  [TAG.rows, "rows"],
  [TAG.parts, "parts"],
  [TAG.staged, "staged"],
  [TAG.stagedParts, "stagedParts"],
]);
/** A frame of rows is sent once it reaches this size. */
const FRAME_BYTES = 256 * 1024;
/** The longest frame that is accepted: one row with the largest value. */
export const MAX_FRAME_BYTES = 80 * 1024 * 1024;

export interface SnapshotHeader {
  readonly epoch: number;
  readonly index: number;
  /** The time of the last entry included. Expiry is judged by it. */
  readonly timeMs: number;
  /** The state of staged restores. Only in snapshots between members. */
  readonly replacement?: StagedRestoreState | undefined;
  /** Maps each database to its physical one (databases/directory.ts). Absent if only database 0 was used. */
  readonly areas?: readonly number[] | undefined;
  readonly hasShardsFormat?: boolean;
  readonly hasSplitStrings?: boolean;
  /** Only in the backup of a shard. It is the header's last JSON. */
  readonly slots?: SnapshotSlots | undefined;
}

/** A sentinel that ends the frame. A producer that skips many rows yields it, so that other work can run. */
export const PAUSE: Row = { key: Buffer.alloc(0), stored: Buffer.alloc(0) };

/** The keys and the parts of their collections. */
export interface SnapshotContent {
  readonly rows: Iterable<Row>;
  readonly parts: Iterable<Row>;
}

/** Yields one frame at a time, so that a slow reader also slows the scan of the rows. */
export function* encodeSnapshot(
  header: SnapshotHeader,
  { rows, parts }: SnapshotContent,
  staged: SnapshotContent = { rows: [], parts: [] },
): Generator<Buffer> {
  yield headerFrame(header);
  let count = 0;
  for (const [tag, partsTag, content] of [
    [TAG.rows, TAG.parts, { rows, parts }],
    [TAG.staged, TAG.stagedParts, staged],
  ] as const) {
    const detected = { hasCollections: false };
    count += yield* rowsFrames(tag, detectCollections(content.rows, detected));
    // Write this frame even without parts: programs that only know strings must refuse the snapshot, since they would
    // take collections for strings.
    if (detected.hasCollections) yield rowsFrame(partsTag, [], 0);
    count += yield* rowsFrames(partsTag, content.parts);
  }
  yield endFrame(count);
}

/** Like `encodeSnapshot`, for content that comes piece by piece. All rows of keys must come before the parts. */
export async function* encodeInPieces(
  header: SnapshotHeader,
  content: AsyncIterable<Pick<RowsOf, "rows"> | Pick<RowsOf, "parts">>,
): AsyncGenerator<Buffer> {
  yield headerFrame(header);
  const detected = { hasCollections: false };
  let count = 0;
  for await (const piece of content) {
    const [tag, rows] = "rows" in piece ? [TAG.rows, piece.rows] : [TAG.parts, piece.parts];
    for (const frame of rowsFrames(tag, tag === TAG.rows ? detectCollections(rows, detected) : rows)) yield frame;
    count += rows.length;
  }
  if (detected.hasCollections) yield rowsFrame(TAG.parts, [], 0);
  yield endFrame(count);
}

function* detectCollections(rows: Iterable<Row>, detected: { hasCollections: boolean }): Generator<Row> {
  for (const row of rows) {
    detected.hasCollections ||= isCollection(row.stored);
    yield row;
  }
}

/** Returns the number of rows. */
function* rowsFrames(tag: number, rows: Iterable<Row>): Generator<Buffer, number> {
  let count = 0;
  let batch: Row[] = [];
  let size = 0;
  for (const row of rows) {
    if (row !== PAUSE) {
      batch.push(row);
      count++;
      size += sizedLength(row.key) + sizedLength(row.stored);
      if (size < FRAME_BYTES) continue;
    }
    yield rowsFrame(tag, batch, size);
    batch = [];
    size = 0;
  }
  if (batch.length > 0) yield rowsFrame(tag, batch, size);
  return count;
}

function headerFrame({
  epoch,
  index,
  timeMs,
  replacement,
  areas: physicalDbs,
  hasShardsFormat,
  hasSplitStrings,
  slots,
}: SnapshotHeader): Buffer {
  const olderMagic = hasShardsFormat ? SHARDS_MAGIC : physicalDbs ? DATABASES_MAGIC : MAGIC;
  const magic = hasSplitStrings ? SPLIT_STRINGS_MAGIC : olderMagic;
  const items = [
    ...(magic === MAGIC ? [] : [physicalDbs ?? null]),
    ...(slots ? [null, slots] : replacement ? [replacement] : []),
  ];
  const jsonItems = items.map((value) => Buffer.from(JSON.stringify(value)));
  const frame = Buffer.alloc(
    PREFIX_BYTES + 1 + MAGIC.length + 3 * 6 + jsonItems.reduce((sum, text) => sum + sizedLength(text), 0),
  );
  frame[PREFIX_BYTES] = TAG.header;
  let at = PREFIX_BYTES + 1 + magic.copy(frame, PREFIX_BYTES + 1);
  for (const value of [epoch, index, timeMs]) at = frame.writeUIntBE(value, at, 6);
  for (const text of jsonItems) at = writeSized(frame, text, at);
  return finishFrame(frame);
}

function rowsFrame(tag: number, rows: readonly Row[], size: number): Buffer {
  const frame = allocate(PREFIX_BYTES + 1 + size);
  frame[PREFIX_BYTES] = tag;
  let at = PREFIX_BYTES + 1;
  for (const { key, stored } of rows) at = writeSized(frame, stored, writeSized(frame, key, at));
  return finishFrame(frame);
}

function endFrame(count: number): Buffer {
  const frame = Buffer.alloc(PREFIX_BYTES + 7);
  frame[PREFIX_BYTES] = TAG.end;
  frame.writeUIntBE(count, PREFIX_BYTES + 1, 6);
  return finishFrame(frame);
}

function finishFrame(frame: Buffer): Buffer {
  frame.writeUInt32BE(frame.length - PREFIX_BYTES, 0);
  frame.writeUInt32BE(crc32(frame.subarray(PREFIX_BYTES)), 4);
  return frame;
}

interface RowsOf {
  readonly rows: readonly Row[];
  readonly parts: readonly Row[];
  readonly staged: readonly Row[];
  readonly stagedParts: readonly Row[];
}

/** The header, or rows of one kind. */
export type SnapshotPart =
  { readonly header: SnapshotHeader } | { [Kind in keyof RowsOf]: Pick<RowsOf, Kind> }[keyof RowsOf];

/**
 * Reads a snapshot from chunks of any size: the header first, then rows. Ends normally only if the snapshot is
 * complete; otherwise rejects with `bad-snapshot`. Bytes after the end are refused too.
 */
export async function* decodeSnapshot(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<SnapshotPart> {
  let count = 0;
  let state: "start" | "rows" | "ended" = "start";
  for await (const payload of payloads(chunks)) {
    const tag = payload[0];
    const kind = ROWS_TAGS.get(tag);
    if (state === "start" && tag === TAG.header) {
      state = "rows";
      yield { header: readHeader(payload) };
    } else if (state === "rows" && kind) {
      const rows = readRows(payload);
      count += rows.length;
      yield { [kind]: rows } as unknown as SnapshotPart;
    } else if (state === "rows" && tag === TAG.end) {
      state = "ended";
      checkCount(payload, count);
    } else throw badSnapshot("its parts are not in order");
  }
  if (state !== "ended") throw badSnapshot("it is cut short");
}

export const otherVersion = (): KvStoreError =>
  Object.assign(badSnapshot("it is not a snapshot of this version of kvstore"), { cause: UNKNOWN_FORMAT });

function readHeader(payload: Buffer): SnapshotHeader {
  const magic = payload.subarray(1, 1 + MAGIC.length);
  if (![MAGIC, DATABASES_MAGIC, SHARDS_MAGIC, SPLIT_STRINGS_MAGIC].some((known) => known.equals(magic)))
    throw otherVersion();
  const reader = new ByteReader(payload, 1 + MAGIC.length);
  const json = () => JSON.parse(reader.sized().toString());
  const start = { epoch: reader.uint48(), index: reader.uint48(), timeMs: reader.uint48() };
  const physicalDbs = magic.equals(MAGIC) ? null : json();
  const header = {
    ...start,
    ...(physicalDbs && { areas: physicalDbs }),
    ...(magic.equals(SHARDS_MAGIC) && { hasShardsFormat: true }),
    ...(magic.equals(SPLIT_STRINGS_MAGIC) && { hasShardsFormat: true, hasSplitStrings: true }),
  };
  if (reader.atEnd) return header;
  const replacement = json();
  return replacement ? { ...header, replacement } : { ...header, slots: json() };
}

function readRows(payload: Buffer): Row[] {
  const reader = new ByteReader(payload, 1);
  const rows: Row[] = [];
  while (!reader.atEnd) rows.push({ key: reader.sized(), stored: reader.sized() });
  return rows;
}

function checkCount(payload: Buffer, count: number): void {
  const expected = new ByteReader(payload, 1).uint48();
  if (expected !== count) throw badSnapshot(`it holds ${count} rows where ${expected} were written`);
}

async function* payloads(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Buffer> {
  let buffered: Buffer[] = [];
  let bufferedBytes = 0;
  let neededBytes = PREFIX_BYTES;
  let hasSeenFrame = false;
  for await (const chunk of chunks) {
    buffered.push(Buffer.from(chunk.buffer, chunk.byteOffset, chunk.byteLength));
    bufferedBytes += chunk.length;
    if (bufferedBytes < neededBytes) continue;
    let rest = buffered.length === 1 ? (buffered[0] as Buffer) : Buffer.concat(buffered, bufferedBytes);
    for (neededBytes = frameBytes(rest); rest.length >= neededBytes; neededBytes = frameBytes(rest)) {
      yield openFrame(rest.subarray(0, neededBytes));
      hasSeenFrame = true;
      rest = rest.subarray(neededBytes);
    }
    buffered = [rest];
    bufferedBytes = rest.length;
  }
  if (bufferedBytes > 0)
    throw badSnapshot(
      hasSeenFrame
        ? "it is cut short, or the length of a part is damaged"
        : "it is of another kind, or cut short before its first part",
    );
}

/** The length of the first frame, or of its prefix while that is incomplete. */
function frameBytes(bytes: Buffer): number {
  if (bytes.length < PREFIX_BYTES) return PREFIX_BYTES;
  const payloadBytes = bytes.readUInt32BE(0);
  if (payloadBytes === 0 || payloadBytes > MAX_FRAME_BYTES) throw badSnapshot("the length of a part is impossible");
  return PREFIX_BYTES + payloadBytes;
}

function openFrame(frame: Buffer): Buffer {
  const payload = frame.subarray(PREFIX_BYTES);
  if (crc32(payload) !== frame.readUInt32BE(4))
    throw badSnapshot("a checksum does not match: it was altered or damaged");
  return payload;
}

export const badSnapshot = (why: string): KvStoreError =>
  new KvStoreError("bad-snapshot", `The snapshot can't be used: ${why}. Take a new one, or use an older backup.`);
