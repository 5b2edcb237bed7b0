/**
 * bbolt's file format, version 2, in which etcd keeps its data: https://github.com/etcd-io/bbolt, `internal/common`.
 *
 * A file is a sequence of pages of equal length. A page that needs more room continues in the pages after it. The first
 * two pages are metas: of the valid ones, the one with the newer transaction names the page where the root bucket
 * begins. A bucket is a tree of branch and leaf pages, ordered by the keys' bytes. A leaf's value may be another
 * bucket. It is then stored as 16 bytes that name the bucket's first page; if that is page 0, the whole of a small
 * bucket follows right after them. All numbers are little-endian.
 */

/** A page header has the page's number, its kind, its element count, and its overflow page count. */
export const HEADER_BYTES = 16;
/** An element's header. In a branch: the key's place and the child page. In a leaf: kind, key's and value's place. */
export const ELEMENT_BYTES = 16;
/** Header of a bucket that is stored as a value: its first page, and a counter that etcd does not use. */
export const BUCKET_BYTES = 16;
export const kinds = { branch: 1, leaf: 2, meta: 4, freelist: 16 } as const;
/** Kind of a leaf element whose value is a bucket. */
export const BUCKET_ELEMENT = 1;

export interface Meta {
  readonly pageBytes: number;
  readonly root: number;
  readonly freelist: number;
  /** Number of pages in the file. */
  readonly pages: number;
  readonly transaction: number;
}

/** Bytes of a meta page that are used. */
export const META_BYTES = HEADER_BYTES + 64;
const MAGIC = 0xed0cdaed;
const VERSION = 2;
const SUMMED_BYTES = 56;
const MIN_PAGE = 1024;
const MAX_PAGE_BYTES = 16 * 1024 * 1024;

export function encodeMeta(number: 0 | 1, meta: Meta): Buffer {
  const page = Buffer.alloc(meta.pageBytes);
  writeHeader(page, { number, kind: kinds.meta, count: 0, overflow: 0 });
  const body = page.subarray(HEADER_BYTES, META_BYTES);
  body.writeUInt32LE(MAGIC, 0);
  body.writeUInt32LE(VERSION, 4);
  body.writeUInt32LE(meta.pageBytes, 8);
  writeNumber(body, meta.root, 16);
  writeNumber(body, meta.freelist, 32);
  writeNumber(body, meta.pages, 40);
  writeNumber(body, meta.transaction, 48);
  body.writeBigUInt64LE(checksumOf(body), SUMMED_BYTES);
  return page;
}

/** Returns undefined if `page` does not begin with a valid meta page. */
export function decodeMeta(page: Buffer): Meta | undefined {
  if (page.length < META_BYTES) return undefined;
  const body = page.subarray(HEADER_BYTES, META_BYTES);
  if (body.readUInt32LE(0) !== MAGIC || body.readUInt32LE(4) !== VERSION) return undefined;
  if (body.readBigUInt64LE(SUMMED_BYTES) !== checksumOf(body)) return undefined;
  const pageBytes = body.readUInt32LE(8);
  if (pageBytes < MIN_PAGE || pageBytes > MAX_PAGE_BYTES) return undefined;
  return {
    pageBytes,
    root: readNumber(body, 16),
    freelist: readNumber(body, 32),
    pages: readNumber(body, 40),
    transaction: readNumber(body, 48),
  };
}

export interface Header {
  readonly number: number;
  readonly kind: number;
  readonly count: number;
  readonly overflow: number;
}

export function writeHeader(page: Buffer, { number, kind, count, overflow }: Header): void {
  writeNumber(page, number, 0);
  page.writeUInt16LE(kind, 8);
  page.writeUInt16LE(count, 10);
  page.writeUInt32LE(overflow, 12);
}

export const readHeader = (page: Buffer): Header => ({
  number: readNumber(page, 0),
  kind: page.readUInt16LE(8),
  count: page.readUInt16LE(10),
  overflow: page.readUInt32LE(12),
});

const TWO_POW_32 = 2 ** 32;

export function writeNumber(into: Buffer, value: number, at: number): void {
  into.writeUInt32LE(value % TWO_POW_32, at);
  into.writeUInt32LE(Math.floor(value / TWO_POW_32), at + 4);
}

/** Reads a number of 64 bits. It is rounded above 2^53, but no page number is that large. */
export const readNumber = (from: Buffer, at: number): number =>
  from.readUInt32LE(at) + from.readUInt32LE(at + 4) * TWO_POW_32;

/** The 64-bit FNV-1a checksum. */
function checksumOf(body: Buffer): bigint {
  let sum = 0xcbf29ce484222325n;
  for (const byte of body.subarray(0, SUMMED_BYTES)) sum = BigInt.asUintN(64, (sum ^ BigInt(byte)) * 0x100000001b3n);
  return sum;
}
