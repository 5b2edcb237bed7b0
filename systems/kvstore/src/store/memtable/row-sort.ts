/**
 * Sorts the rows of a RowLog by key, with a most-significant-digit radix sort. It reads the keys where they are, and
 * each of their bytes about once. A comparison sort would read the long prefix that most keys share again and again.
 */
import { varintAt } from "../encoding/bytes.ts";
import { Views } from "../encoding/views.ts";
import { CHUNK_BITS, CHUNK_BYTES, type ChangedRow, keyStartIn, type RowList, valueSpanIn } from "./row-format.ts";

/** A digit is a key's byte plus 1, or 0 after its end. */
const DIGITS = 257;
/** Fewer rows than this are sorted by insertion. */
const MIN_RADIX_ROWS = 16;

/** The newest row of each key, in key order, as views. It sorts only as far as the rows are read. */
export function* newestRows({ parts: chunks, positions }: RowList): Generator<ChangedRow> {
  const views = chunks.map((chunk) => new Views(chunk));
  const sorter = new RowSorter(views, positions);
  for (let rank = 0; rank < sorter.count; rank++) {
    const position = sorter.at(rank);
    const chunk = views[position >>> CHUNK_BITS] as Views;
    const key = chunk.of(keyStart(chunk.bytes, position), keyLength(chunk.bytes, position));
    const value = valueSpanIn(chunk.bytes, position & (CHUNK_BYTES - 1), 0);
    yield { key, stored: value && chunk.of(value.start, value.end - value.start) };
  }
}

/** `rowsAfter` samples one row in so many. */
const SAMPLE_STRIDE = 64;
const FIRST_WINDOW_SAMPLES = 48;

/**
 * Like `newestRows` from after a key on, for a reader that stops after a few thousand rows. A sample tells about where
 * those end, so the others are only compared with that key.
 */
export function* rowsAfter({ parts, positions }: RowList, after: Buffer | undefined): Generator<ChangedRow> {
  const chunks = parts.map((chunk) => new Views(chunk).bytes);
  const between = (low: Buffer | undefined, high: Buffer | undefined, stride: number): Iterable<ChangedRow> => {
    const found: number[] = [];
    for (let i = 0; i < positions.length; i += stride) {
      const position = positions[i] as number;
      const chunk = chunks[position >>> CHUNK_BITS] as Buffer;
      if (!(high && isAfter(chunk, position, high)) && (!low || isAfter(chunk, position, low))) found.push(position);
    }
    return newestRows({ parts, positions: new Int32Array(found) });
  };
  let [low, samples, windowEnd] = [after, 0, FIRST_WINDOW_SAMPLES];
  for (const { key } of between(after, undefined, SAMPLE_STRIDE)) {
    if (++samples < windowEnd) continue;
    yield* between(low, key, 1);
    [low, windowEnd] = [key, 4 * windowEnd];
  }
  yield* between(low, undefined, 1);
}

function isAfter(chunk: Buffer, position: number, key: Buffer): boolean {
  const start = keyStart(chunk, position);
  const length = keyLength(chunk, position);
  const shared = Math.min(length, key.length);
  for (let i = 0; i < shared; i++)
    if (chunk[start + i] !== key[i]) return (chunk[start + i] as number) > (key[i] as number);
  return length > key.length;
}

/** The keys of the rows `from` (inclusive) to `to` (exclusive) agree in their first `depth` bytes. */
type Bucket = readonly [from: number, to: number, depth: number];

/** Rows with the same key keep the order of their positions. */
class RowSorter {
  readonly count: number;
  readonly #chunks: readonly Buffer[];
  readonly #positions: Int32Array;
  /** The lowest keys come last. */
  readonly #unsorted: Bucket[];
  readonly #scratch: Int32Array;
  readonly #offsets = new Int32Array(DIGITS);

  constructor(chunks: readonly Views[], positions: Int32Array) {
    this.#chunks = chunks.map(({ bytes }) => bytes);
    this.count = positions.length;
    // The sort is stable, so from this order on, every pass walks forward through memory.
    this.#positions = positions.toSorted();
    this.#unsorted = [[0, positions.length, 0]];
    this.#scratch = new Int32Array(positions.length);
  }

  /** The position of the row with this rank. Ranks must be asked for in ascending order. */
  at(rank: number): number {
    while ((this.#unsorted.at(-1)?.[0] ?? Number.POSITIVE_INFINITY) <= rank) {
      const [from, to, depth] = this.#unsorted.pop() as Bucket;
      if (to - from < MIN_RADIX_ROWS) this.#sortByInsertion(from, to, depth);
      else this.#split(from, to, this.#commonPrefixLength(from, to, depth));
    }
    return this.#positions[rank] as number;
  }

  #commonPrefixLength(from: number, to: number, depth: number): number {
    const first = this.#positions[from] as number;
    let length = CHUNK_BYTES;
    for (let i = from + 1; i < to && length > depth; i++)
      length = this.#firstDifference(first, this.#positions[i] as number, depth, length);
    return length;
  }

  /** Orders the rows by one digit, with a counting sort. */
  #split(from: number, to: number, depth: number): void {
    const positions = this.#positions;
    const offsets = this.#offsets.fill(0);
    for (let i = from; i < to; i++) (offsets[this.#digit(positions[i] as number, depth)] as number)++;
    for (let digit = DIGITS - 1, end = to; digit >= 0; digit--) {
      const start = end - (offsets[digit] as number);
      if (end - start > 1 && digit > 0) this.#unsorted.push([start, end, depth + 1]);
      offsets[digit] = start;
      end = start;
    }
    for (let i = from; i < to; i++) {
      const position = positions[i] as number;
      this.#scratch[(offsets[this.#digit(position, depth)] as number)++] = position;
    }
    positions.set(this.#scratch.subarray(from, to), from);
  }

  #sortByInsertion(from: number, to: number, depth: number): void {
    const positions = this.#positions;
    for (let next = from + 1; next < to; next++) {
      const position = positions[next] as number;
      let at = next;
      for (; at > from && this.#isBefore(position, positions[at - 1] as number, depth); at--)
        positions[at] = positions[at - 1] as number;
      positions[at] = position;
    }
  }

  #isBefore(first: number, second: number, depth: number): boolean {
    const index = this.#firstDifference(first, second, depth, CHUNK_BYTES);
    return this.#digit(first, index) < this.#digit(second, index);
  }

  /** The first index from `depth` on at which two rows' keys differ, or one ends; at most `limit`. */
  #firstDifference(first: number, second: number, depth: number, limit: number): number {
    const a = this.#chunks[first >>> CHUNK_BITS] as Buffer;
    const b = this.#chunks[second >>> CHUNK_BITS] as Buffer;
    const aAt = keyStart(a, first);
    const bAt = keyStart(b, second);
    const end = Math.min(limit, keyLength(a, first), keyLength(b, second));
    let index = depth;
    while (index < end && a[aAt + index] === b[bAt + index]) index++;
    return index;
  }

  #digit(position: number, depth: number): number {
    const chunk = this.#chunks[position >>> CHUNK_BITS] as Buffer;
    return depth < keyLength(chunk, position) ? (chunk[keyStart(chunk, position) + depth] as number) + 1 : 0;
  }
}

const keyLength = (chunk: Buffer, position: number): number => varintAt(chunk, position & (CHUNK_BYTES - 1));

const keyStart = (chunk: Buffer, position: number): number => keyStartIn(chunk, position & (CHUNK_BYTES - 1));
