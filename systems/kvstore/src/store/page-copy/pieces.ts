/**
 * @format kvstore: A page copy, `data.kvpages`
 * The stream that copies the data to a new disk or a base backup.
 *
 *     stream = "KVPAGES" | version (8 bit) | piece*
 *     piece  = CRC-32 of the rest | number | payload length (32 bit each) | payload
 *
 * The version is 1. Piece 0 is a JSON header with the page size and LMDB's format. A copy in another LMDB format is
 * refused. The following pieces contain a new data file, starting at page 5. Each contains 256 KiB, except the file's
 * last piece. An empty piece ends the stream. Each checksum is seeded with the previous one, so pieces of two copies
 * can't be mixed.
 * @since 0.4.0: older commands report that the base backup has no `data.kvsnapshot`. Older members and agents are sent
 * a snapshot instead. Older members can open a `state/` built from a page copy.
 */
import { LMDB_FORMAT, PAGE_SIZES } from "@coracle/base/lmdb";
import type { Position } from "@coracle/lease-log";
import { crc32 } from "@node-rs/crc32";
import { ALL_TABLES, TABLE_NAMES, type TableSet } from "../lmdb/table-names.ts";
import { badSnapshot, otherVersion } from "../snapshot.ts";

/** The version of the stream, and the `snapshotFormat` of members that can install it. */
export const PAGES_FORMAT = 1;
/** Clients wait while a piece is made or checked, which takes a millisecond or two at this size. */
export const PIECE_BYTES = 256 * 1024;
const MAGIC = Buffer.of(...Buffer.from("KVPAGES"), PAGES_FORMAT);
const AT = { checksum: 0, number: 4, length: 8, payload: 12 } as const;

export interface CopyHeader {
  readonly lmdbFormat: number;
  readonly pageBytes: number;
  /** By the numbers in the pages. */
  readonly tables: readonly string[];
  readonly position: Position;
  /** These repeat rows that come too late for a reader of the stream. See `SnapshotHeader`. */
  readonly timeMs: number;
  readonly live: TableSet;
  readonly areas: readonly number[];
}

/** A snapshot of rows begins with the length of its header, and so with 0. */
export const isPageCopy = (firstByte: number | undefined): boolean => firstByte === MAGIC[0];

export class PieceWriter {
  readonly #ready: Buffer[] = [MAGIC];
  #piece = newPiece();
  #end: number = AT.payload;
  #number = 0;
  #checksum = 0;

  constructor(header: CopyHeader) {
    this.write(Buffer.from(JSON.stringify(header)));
    this.#endPiece();
  }

  readonly write = (bytes: Buffer): void => {
    for (let at = 0; at < bytes.length;) {
      const copied = bytes.copy(this.#piece, this.#end, at);
      at += copied;
      this.#end += copied;
      if (this.#end === this.#piece.length) this.#endPiece();
    }
  };

  end(): void {
    if (this.#end > AT.payload) this.#endPiece();
    this.#endPiece();
  }

  /** The whole pieces since the last call. */
  take(): readonly Buffer[] {
    return this.#ready.splice(0);
  }

  #endPiece(): void {
    const piece = this.#piece.subarray(0, this.#end);
    piece.writeUInt32BE(this.#number++, AT.number);
    piece.writeUInt32BE(piece.length - AT.payload, AT.length);
    this.#checksum = crc32(piece.subarray(AT.number), this.#checksum);
    piece.writeUInt32BE(this.#checksum, AT.checksum);
    this.#ready.push(piece);
    this.#piece = newPiece();
    this.#end = AT.payload;
  }
}

const newPiece = (): Buffer => Buffer.alloc(AT.payload + PIECE_BYTES);

/** Takes chunks of any size. Throws `bad-snapshot`. */
export class PieceReader {
  readonly #piece = newPiece();
  #awaited: "magic" | "prefix" | "payload" | "nothing" = "magic";
  #neededBytes = MAGIC.length;
  #end = 0;
  #number = 0;
  #checksum = 0;

  /** Yields the payloads that the chunk completes. Each is valid until the next. */
  *read(chunk: Uint8Array): Generator<Buffer> {
    for (let at = 0; at < chunk.length;) {
      if (this.#awaited === "nothing") throw badSnapshot("it goes on after its end");
      const part = chunk.subarray(at, at + this.#neededBytes - this.#end);
      this.#piece.set(part, this.#end);
      at += part.length;
      this.#end += part.length;
      while (this.#end === this.#neededBytes) {
        const payload = this.#advance(this.#piece.subarray(0, this.#end));
        if (payload?.length) yield payload;
      }
    }
  }

  end(): void {
    if (this.#awaited !== "nothing") throw badSnapshot("it is cut short");
  }

  #advance(bytes: Buffer): Buffer | undefined {
    if (this.#awaited === "prefix") {
      this.#awaited = "payload";
      this.#neededBytes += bytes.readUInt32BE(AT.length);
      if (this.#neededBytes > this.#piece.length) throw badSnapshot(`piece ${this.#number} has an impossible length`);
      return undefined;
    }
    if (this.#awaited === "magic" && !bytes.equals(MAGIC)) throw otherVersion();
    const payload = this.#awaited === "payload" ? this.#open(bytes) : undefined;
    this.#awaited = payload?.length === 0 ? "nothing" : "prefix";
    this.#neededBytes = AT.payload;
    this.#end = 0;
    return payload;
  }

  #open(piece: Buffer): Buffer {
    const number = this.#number++;
    if (piece.readUInt32BE(AT.number) !== number) throw badSnapshot(`piece ${number} is missing`);
    this.#checksum = crc32(piece.subarray(AT.number), this.#checksum);
    if (piece.readUInt32BE(AT.checksum) !== this.#checksum)
      throw badSnapshot(`the checksum of piece ${number} does not match: it was altered or damaged`);
    return piece.subarray(AT.payload);
  }
}

export function readHeader(json: Buffer): CopyHeader {
  try {
    const header = JSON.parse(json.toString()) as CopyHeader;
    const { lmdbFormat, pageBytes, tables, position, timeMs, live, areas } = header;
    const isKnown =
      lmdbFormat === LMDB_FORMAT &&
      PAGE_SIZES.includes(pageBytes) &&
      tables.includes(TABLE_NAMES.meta) &&
      tables.every((name) => ALL_TABLES.includes(name));
    if (isKnown && [position.epoch, position.index, timeMs, live, ...areas].every(Number.isInteger)) return header;
  } catch {
    // Malformed: throws below.
  }
  throw otherVersion();
}
