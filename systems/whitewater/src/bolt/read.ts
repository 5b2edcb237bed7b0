/**
 * Reads a bbolt file of any length, page by page. It trusts nothing in the file: if a page is outside the file,
 * truncated, visited twice or out of order, reading ends with `corrupt`. The list of free pages is not needed.
 */
import { WhitewaterError } from "../errors.ts";
import {
  BUCKET_BYTES,
  BUCKET_ELEMENT,
  decodeMeta,
  ELEMENT_BYTES,
  HEADER_BYTES,
  kinds,
  META_BYTES,
  type Meta,
  readHeader,
  readNumber,
} from "./format.ts";

/** Returns fewer bytes only at the end of the file. The returned buffer must stay unchanged. */
export type ReadAt = (position: number, length: number) => Buffer;

export interface Entry {
  readonly key: Buffer;
  /** Empty if the key names a bucket. */
  readonly value: Buffer;
  readonly bucket: Bucket | undefined;
}

export interface Bucket {
  /** Yields the entries in order of the keys' bytes, each key once. Throws WhitewaterError `corrupt`. */
  entries(): Generator<Entry, void, void>;
}

/** Largest page that is read into memory at once. In etcd, a page is as long as the largest request. */
const MAX_PAGE_BYTES = 256 * 1024 * 1024;
/** How deep buckets may be nested. */
const MAX_DEPTH = 32;

const damaged = (why: string): WhitewaterError => new WhitewaterError("corrupt", `the database is damaged: ${why}`);

/** Returns the valid meta page with the newer transaction; undefined if this is not a bbolt file. */
export function readMeta(read: ReadAt): Meta | undefined {
  const first = decodeMeta(read(0, META_BYTES));
  // If the first meta page is torn, the page size is unknown, so look for the second at each possible one.
  // Powers of two, from 1 KiB to 16 MiB.
  const lengths = first === undefined ? Array.from({ length: 15 }, (_, power) => 1024 << power) : [first.pageBytes];
  for (const length of lengths) {
    const second = decodeMeta(read(length, META_BYTES));
    if (second?.pageBytes === length) return second.transaction > (first?.transaction ?? -1) ? second : first;
  }
  return first;
}

/** Returns the root bucket. Throws WhitewaterError `corrupt`. */
export function openBolt(read: ReadAt, sizeBytes: number): Bucket {
  const meta = readMeta(read);
  if (meta === undefined) throw damaged("it has no valid meta page");
  if (meta.pages * meta.pageBytes > sizeBytes) throw damaged("it is cut off");
  return new PagedBucket({ read, ...meta }, meta.root, 0);
}

interface File extends Meta {
  readonly read: ReadAt;
}

class PagedBucket implements Bucket {
  readonly #file: File;
  readonly #root: number;
  readonly #depth: number;

  constructor(file: File, root: number, depth: number) {
    this.#file = file;
    this.#root = root;
    this.#depth = depth;
  }

  *entries(): Generator<Entry, void, void> {
    /** Pages that still have to be read, the next one last. */
    const pendingPages = [this.#root];
    const order = new KeyOrderCheck();
    for (let pagesRead = 0; pendingPages.length > 0;) {
      const page = pageAt(this.#file, pendingPages.pop()!);
      pagesRead += page.pages;
      if (page.kind === kinds.branch)
        for (let index = page.count - 1; index >= 0; index--) pendingPages.push(childOf(page, index));
      // Every page is used only once. If there are more to read than the file has, some are used twice.
      if (pagesRead + pendingPages.length > this.#file.pages) throw damaged("pages are in it more than once");
      if (page.kind === kinds.leaf) yield* leafEntries(this.#file, page, order, this.#depth);
    }
  }
}

class InlineBucket implements Bucket {
  readonly #file: File;
  readonly #bytes: Buffer;
  readonly #depth: number;

  constructor(file: File, bytes: Buffer, depth: number) {
    this.#file = file;
    this.#bytes = bytes;
    this.#depth = depth;
  }

  *entries(): Generator<Entry, void, void> {
    if (this.#bytes.length < HEADER_BYTES) throw damaged("a bucket is cut off");
    const page = parse(this.#bytes);
    if (page.kind !== kinds.leaf) throw damaged("a small bucket is more than a leaf");
    yield* leafEntries(this.#file, page, new KeyOrderCheck(), this.#depth);
  }
}

class KeyOrderCheck {
  #last: Buffer | undefined;

  check(key: Buffer): void {
    if (this.#last !== undefined && this.#last.compare(key) >= 0) throw damaged("its keys are out of order");
    this.#last = key;
  }
}

interface Page {
  readonly kind: number;
  readonly count: number;
  readonly bytes: Buffer;
  /** How many pages of the file it covers. */
  readonly pages: number;
}

function pageAt({ read, pageBytes, pages }: File, number: number): Page {
  const outside = (): WhitewaterError => damaged(`page ${number} is not in the file`);
  // Pages 0 and 1 are the meta pages.
  if (number < 2 || number >= pages) throw outside();
  const first = read(number * pageBytes, pageBytes);
  if (first.length < pageBytes) throw outside();
  const { number: statedNumber, overflow } = readHeader(first);
  if (statedNumber !== number) throw damaged(`page ${number} says that it is page ${statedNumber}`);
  if (overflow === 0) return parse(first);
  const length = (overflow + 1) * pageBytes;
  if (number + overflow >= pages || length > MAX_PAGE_BYTES) throw damaged(`page ${number} is too long`);
  const bytes = read(number * pageBytes, length);
  if (bytes.length < length) throw outside();
  return parse(bytes);
}

function parse(bytes: Buffer): Page {
  const { kind, count, overflow } = readHeader(bytes);
  if (kind !== kinds.leaf && kind !== kinds.branch) throw damaged("a page is neither leaf nor branch");
  if (HEADER_BYTES + count * ELEMENT_BYTES > bytes.length) throw damaged("a page has more elements than fit in it");
  return { kind, count, bytes, pages: overflow + 1 };
}

const childOf = ({ bytes }: Page, index: number): number => readNumber(bytes, HEADER_BYTES + index * ELEMENT_BYTES + 8);

function* leafEntries(
  file: File,
  { bytes, count }: Page,
  order: KeyOrderCheck,
  depth: number,
): Generator<Entry, void, void> {
  for (let index = 0; index < count; index++) {
    const element = HEADER_BYTES + index * ELEMENT_BYTES;
    // A leaf element has four numbers of 32 bits: flags, offset of the key, length of the key, length of the value.
    const keyStart = element + bytes.readUInt32LE(element + 4);
    const keyEnd = keyStart + bytes.readUInt32LE(element + 8);
    const valueEnd = keyEnd + bytes.readUInt32LE(element + 12);
    if (valueEnd > bytes.length) throw damaged("a value is longer than its page");
    const key = bytes.subarray(keyStart, keyEnd);
    order.check(key);
    const value = bytes.subarray(keyEnd, valueEnd);
    if ((bytes.readUInt32LE(element) & BUCKET_ELEMENT) === 0) yield { key, value, bucket: undefined };
    else yield { key, value: value.subarray(0, 0), bucket: bucketIn(file, value, depth + 1) };
  }
}

function bucketIn(file: File, value: Buffer, depth: number): Bucket {
  if (value.length < BUCKET_BYTES) throw damaged("a bucket is cut off");
  if (depth > MAX_DEPTH) throw damaged("its buckets are nested too deep");
  const root = readNumber(value, 0);
  return root === 0 ? new InlineBucket(file, value.subarray(BUCKET_BYTES), depth) : new PagedBucket(file, root, depth);
}
