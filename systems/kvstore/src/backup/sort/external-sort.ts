/**
 * Sorts more rows than fit in memory: sorted runs go to a temporary file, and are merged as they are read. The merge
 * holds one block of each run. So long rows can't take part; they follow at the end, in the order in which they came.
 */
import { allocate, compareBytes } from "../../buffers.ts";
import { ByteReader, sizedLength, writeSized } from "../../store/encoding/bytes.ts";
import type { Row } from "../../store/keyspace.ts";
import { SortedRun } from "../../store/memtable/sorted-run.ts";
import type { ScratchFile } from "./scratch-file.ts";

export const MAX_SORTED_BYTES = 16 * 1024;
const RUN_BYTES = 32 * 1024 * 1024;
const BLOCK_BYTES = 32 * 1024;
/** The lengths before a row, and what the sort needs for it. */
const ROW_OVERHEAD_BYTES = 24;

type ReadBlock = () => Buffer;
type Scratch = Pick<ScratchFile, "append" | typeof Symbol.dispose>;

export class ExternalSort implements Disposable {
  /** Of all keys and values. */
  sizeBytes = 0;
  /** Set if there is no room for the file. The rows are then forgotten. */
  hasFailed = false;
  readonly #openFile: () => Scratch | undefined;
  readonly #maxRunBytes: number;
  readonly #runs: ReadBlock[][] = [];
  readonly #unsortedBlocks: ReadBlock[] = [];
  #file: Scratch | undefined;
  #run = new OpenRun();

  constructor(openFile: () => Scratch | undefined, maxRunBytes = RUN_BYTES) {
    this.#openFile = openFile;
    this.#maxRunBytes = maxRunBytes;
  }

  /** Only a row with a value of up to `MAX_SORTED_BYTES` may be sorted. Rows with equal keys keep their order. */
  add(row: Row, isSorted: boolean): void {
    if (this.hasFailed) return;
    this.sizeBytes += row.key.length + row.stored.length;
    this.#run.add(row, isSorted);
    if (this.#run.sizeBytes < this.#maxRunBytes) return;
    this.#file ??= this.#openFile();
    this.#closeRun((block) => this.#file?.append(block));
    if (this.hasFailed) this[Symbol.dispose]();
  }

  /** May be called several times, once all rows are added. */
  *rows(): Generator<Row> {
    if (this.#run.sizeBytes > 0) this.#closeRun((block) => () => block);
    yield* merge(this.#runs.map(rowsIn));
    yield* rowsIn(this.#unsortedBlocks);
  }

  #closeRun(store: (block: Buffer) => ReadBlock | undefined): void {
    const storeAll = (blocks: Iterable<Buffer>, into: ReadBlock[]): ReadBlock[] => {
      for (const block of blocks) {
        const read = store(block);
        if (read) into.push(read);
        else this.hasFailed = true;
      }
      return into;
    };
    this.#runs.push(storeAll(blocksOf(this.#run.rows.sorted()), []));
    storeAll(this.#run.unsortedBlocks, this.#unsortedBlocks);
    this.#run = new OpenRun();
  }

  [Symbol.dispose](): void {
    this.#file?.[Symbol.dispose]();
    this.#file = undefined;
  }
}

class OpenRun {
  sizeBytes = 0;
  readonly rows = new SortedRun();
  readonly unsortedBlocks: Buffer[] = [];

  add(row: Row, isSorted: boolean): void {
    this.sizeBytes += ROW_OVERHEAD_BYTES + row.key.length + row.stored.length;
    if (isSorted) this.rows.add(row);
    else this.unsortedBlocks.push(...blocksOf([row]));
  }
}

function* blocksOf(rows: Iterable<Row>): Generator<Buffer> {
  const batch: Row[] = [];
  let sizeBytes = 0;
  const close = (): Buffer => {
    const block = allocate(sizeBytes);
    let at = 0;
    for (const { key, stored } of batch.splice(0)) at = writeSized(block, stored, writeSized(block, key, at));
    sizeBytes = 0;
    return block;
  };
  for (const row of rows) {
    batch.push(row);
    sizeBytes += sizedLength(row.key) + sizedLength(row.stored);
    if (sizeBytes >= BLOCK_BYTES) yield close();
  }
  if (batch.length > 0) yield close();
}

function* rowsIn(blocks: readonly ReadBlock[]): Generator<Row, undefined> {
  for (const read of blocks)
    for (const reader = new ByteReader(read()); !reader.atEnd;) yield { key: reader.sized(), stored: reader.sized() };
}

/** Merges in pairs, so that a row takes part in as few comparisons as with a heap. */
function merge(runs: readonly Generator<Row, undefined>[]): Generator<Row, undefined> {
  if (runs.length <= 1) return runs[0] ?? rowsIn([]);
  const half = runs.length >> 1;
  return mergeTwo(merge(runs.slice(0, half)), merge(runs.slice(half)));
}

function* mergeTwo(earlier: Generator<Row, undefined>, later: Generator<Row, undefined>): Generator<Row, undefined> {
  let next = later.next().value;
  for (const row of earlier) {
    for (; next && compareBytes(next.key, row.key) < 0; next = later.next().value) yield next;
    yield row;
  }
  for (; next; next = later.next().value) yield next;
}
