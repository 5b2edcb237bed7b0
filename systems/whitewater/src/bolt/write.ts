/**
 * Writes a bbolt file from front to back. The meta pages at the front point to the root page at the end, so the content
 * is read twice: first only to measure it, then to write it. A page is written once it is full. For each bucket, only
 * one open page per level of its tree is in memory.
 */
import { WhitewaterError } from "../errors.ts";
import {
  BUCKET_BYTES,
  BUCKET_ELEMENT,
  ELEMENT_BYTES,
  encodeMeta,
  HEADER_BYTES,
  kinds,
  writeHeader,
  writeNumber,
} from "./format.ts";

/** An entry of a bucket. Entries must be in order of the keys' bytes, each key once, and no key may be empty. */
export type BucketItem = KeyValueItem | NestedBucket;

export interface KeyValueItem {
  readonly key: Uint8Array;
  readonly valueBytes: number;
  /** Called once, when the page with this entry is written. */
  value(): Uint8Array;
}

export interface NestedBucket {
  readonly key: Uint8Array;
  /** Must yield the same items each time. */
  items(): Iterable<BucketItem>;
}

export const pair = (key: Uint8Array, value: Uint8Array): KeyValueItem => ({
  key,
  valueBytes: value.length,
  value: () => value,
});

const PAGE_BYTES = 4096;
const FREELIST_PAGE = 2;
const FIRST_PAGE = 3;
/** A bucket that needs no more than this is stored inside the leaf that names it. */
const MAX_INLINE_BYTES = PAGE_BYTES / 4;
/** Maximum unused fraction of a page. Without it, values of half a page would double the file's size. */
const MAX_EMPTY = 1 / 8;
/** bbolt expects at least two children in each branch. */
const MIN_CHILDREN = 2;

/** Yields the file's pages. While measuring, it yields empty buffers, so that the caller can let other work run. */
export function* boltFile(items: () => Iterable<BucketItem>): Generator<Buffer, void, void> {
  let pages = FIRST_PAGE;
  let root = 0;
  for (const page of layOut(items())) {
    root = page.number;
    pages = page.number + page.pages;
    yield Buffer.alloc(0);
  }
  const meta = { pageBytes: PAGE_BYTES, root, freelist: FREELIST_PAGE, pages };
  yield encodeMeta(0, { ...meta, transaction: 2 });
  yield encodeMeta(1, { ...meta, transaction: 1 });
  const freelist = Buffer.alloc(PAGE_BYTES);
  writeHeader(freelist, { number: FREELIST_PAGE, kind: kinds.freelist, count: 0, overflow: 0 });
  yield freelist;
  for (const page of layOut(items())) yield encode(page, page.pages * PAGE_BYTES);
}

/** An element of a leaf or, if it has `page`, of a branch. */
interface Element extends KeyValueItem {
  readonly page?: number;
  readonly isBucket?: boolean;
}

interface Page {
  readonly number: number;
  readonly pages: number;
  readonly kind: number;
  readonly elements: readonly Element[];
}

/** Yields all pages. The root bucket begins at the last one. */
function* layOut(items: Iterable<BucketItem>): Generator<Page, void, void> {
  let nextPage = FIRST_PAGE;
  const allocate = (elements: readonly Element[], level: number): Page => {
    const number = nextPage;
    const pages = Math.ceil(sizeOf(elements) / PAGE_BYTES);
    nextPage += pages;
    return { number, pages, kind: level === 0 ? kinds.leaf : kinds.branch, elements };
  };

  function* add(levels: PageFiller[], level: number, element: Element): Generator<Page, void, void> {
    levels[level] ??= new PageFiller();
    const fullPage = levels[level].add(element);
    if (fullPage === undefined) return;
    const page = allocate(fullPage, level);
    yield page;
    yield* add(levels, level + 1, branchElementFor(page));
  }

  function* addItems(content: Iterable<BucketItem>): Generator<Page, PageFiller[], void> {
    const levels = [new PageFiller()];
    for (const item of content) yield* add(levels, 0, "items" in item ? yield* layOutNestedBucket(item) : item);
    return levels;
  }

  /** Yields the remaining pages of a bucket, and returns the page where the bucket begins. */
  function* finishBucket(levels: PageFiller[]): Generator<Page, number, void> {
    for (let level = 0; ; level++) {
      const remainingPages = levels[level]!.remainingPages();
      for (const elements of remainingPages) {
        const page = allocate(elements, level);
        yield page;
        if (remainingPages.length === 1 && levels.length === level + 1) return page.number;
        yield* add(levels, level + 1, branchElementFor(page));
      }
    }
  }

  function* layOutNestedBucket({ key, items: content }: NestedBucket): Generator<Page, Element, void> {
    const levels = yield* addItems(content());
    const [elements = [], ...others] = levels[0]!.remainingPages();
    const isOnePage = levels.length === 1 && others.length === 0;
    if (isOnePage && sizeOf(elements) <= MAX_INLINE_BYTES && !elements.some(({ isBucket }) => isBucket === true))
      return inline(key, elements);
    const value = Buffer.alloc(BUCKET_BYTES);
    writeNumber(value, yield* finishBucket(levels), 0);
    return { ...pair(key, value), isBucket: true };
  }

  yield* finishBucket(yield* addItems(items));
}

const branchElementFor = ({ number, elements }: Page): Element => ({
  ...pair(elements[0]!.key, new Uint8Array()),
  page: number,
});

const inline = (key: Uint8Array, elements: readonly Element[]): Element => {
  const page = encode({ number: 0, pages: 1, kind: kinds.leaf, elements }, sizeOf(elements));
  return { ...pair(key, Buffer.concat([Buffer.alloc(BUCKET_BYTES), page])), isBucket: true };
};

const elementSize = ({ key, valueBytes }: Element): number => ELEMENT_BYTES + key.length + valueBytes;
const sizeOf = (elements: readonly Element[]): number =>
  elements.reduce((sum, element) => sum + elementSize(element), HEADER_BYTES);

/** Collects elements into pages. Holds a full page back until `MIN_CHILDREN` elements are left for the next. */
class PageFiller {
  #elements: Element[] = [];
  #bytes = HEADER_BYTES;
  /** How many of the elements fill a page; undefined until one is full. */
  #fullPageLength: number | undefined;

  /** Returns the elements of a full page once enough are left for another one. */
  add(element: Element): Element[] | undefined {
    const { length } = this.#elements;
    const size = elementSize(element);
    if (this.#fullPageLength === undefined && length >= MIN_CHILDREN && isFilled(this.#bytes, size)) {
      this.#fullPageLength = length;
      this.#bytes = HEADER_BYTES;
    }
    this.#bytes += size;
    this.#elements.push(element);
    if (this.#fullPageLength === undefined || this.#elements.length < this.#fullPageLength + MIN_CHILDREN)
      return undefined;
    const page = this.#elements.splice(0, this.#fullPageLength);
    this.#fullPageLength = undefined;
    return page;
  }

  /** Returns what is left at the end: the elements of one page, or of two pages with equal numbers. */
  remainingPages(): Element[][] {
    const elements = this.#elements;
    const full = this.#fullPageLength;
    const half = elements.length >>> 1;
    return full === undefined || half < MIN_CHILDREN ? [elements] : [elements.slice(0, half), elements.slice(half)];
  }
}

/** Whether `size` more bytes would need another page, while the present pages are nearly full. */
function isFilled(bytes: number, size: number): boolean {
  const room = Math.ceil(bytes / PAGE_BYTES) * PAGE_BYTES;
  return bytes + size > room && room - bytes <= room * MAX_EMPTY;
}

function encode({ number, pages, kind, elements }: Page, length: number): Buffer {
  const page = Buffer.alloc(length);
  writeHeader(page, { number, kind, count: elements.length, overflow: pages - 1 });
  let end = HEADER_BYTES + elements.length * ELEMENT_BYTES;
  for (const [at, element] of elements.entries()) {
    const start = HEADER_BYTES + at * ELEMENT_BYTES;
    const { key, valueBytes } = element;
    if (element.page === undefined) {
      page.writeUInt32LE(element.isBucket === true ? BUCKET_ELEMENT : 0, start);
      page.writeUInt32LE(end - start, start + 4);
      page.writeUInt32LE(key.length, start + 8);
      page.writeUInt32LE(valueBytes, start + 12);
    } else {
      page.writeUInt32LE(end - start, start);
      page.writeUInt32LE(key.length, start + 4);
      writeNumber(page, element.page, start + 8);
    }
    page.set(key, end);
    const value = element.value();
    if (value.length !== valueBytes) throw new WhitewaterError("internal", "a value is not as long as it was");
    page.set(value, end + key.length);
    end += key.length + valueBytes;
  }
  return page;
}
