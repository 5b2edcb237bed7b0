/**
 * Brings rows into the page cache before they are read through a map without readahead, which would wait for the disk
 * once for each page. Here a large value takes one system call, and so does a run of adjacent leaves.
 */
import { DataFile } from "./data-file.ts";
import { int64At, NODE, NODE_FLAGS, OVERFLOW, PAGE, type Tree, treeAt } from "./layout.ts";
import { currentVersion } from "./meta.ts";
import { childOf, keyOf, nodeAt, valueStart } from "./tree-page.ts";

/** More than any real tree has, so that a damaged one can't lead in circles. */
const MAX_DEPTH = 16;
const MAX_READ_BYTES = 256 * 1024;

let leaves: Buffer | undefined;
let discarded: Buffer | undefined;

/**
 * Reads the row with the key `start` (or else the one before it), and those that follow until `budgetBytes` are read.
 * Returns how many bytes that were. It is only a hint, so errors are left for the real read to find.
 */
export function readAhead(dir: string, table: string, start: Buffer, budgetBytes: number): number {
  let file: DataFile | undefined;
  try {
    file = new DataFile(dir);
    const { main, pageBytes } = currentVersion(file);
    const reader = new PageReader(file, pageBytes);
    const name = Buffer.from(`${table}\0`);
    const [record] = reader.rows(main, name);
    if (!record || !keyOf(...record).equals(name)) return 0;
    for (const [leaf, node] of reader.rows(treeAt(record[0], valueStart(...record)), start)) {
      if (leaf.readUInt16LE(node + NODE.flags) === NODE_FLAGS.overflow) reader.readLargeValue(leaf, node);
      if (reader.readBytes >= budgetBytes) break;
    }
    return reader.readBytes;
  } catch {
    return 0;
  } finally {
    file?.close();
  }
}

class PageReader {
  readBytes = 0;
  readonly #file: DataFile;
  readonly #pageBytes: number;
  /** The pages that were read with the last leaf. */
  #run: Buffer = Buffer.alloc(0);
  #runPosition = 0;

  constructor(file: DataFile, pageBytes: number) {
    this.#file = file;
    this.#pageBytes = pageBytes;
  }

  *rows({ root, depth }: Pick<Tree, "root" | "depth">, start?: Buffer): Generator<[leaf: Buffer, node: number]> {
    if (depth === 0 || depth > MAX_DEPTH) return;
    const position = root * this.#pageBytes;
    const page = depth === 1 ? this.#leafAt(position) : this.#read(Buffer.alloc(this.#pageBytes), position);
    const count = page.readUInt16LE(PAGE.lower) >> 1;
    if (count === 0) throw this.#file.damaged(`page ${root} is empty`);
    const first = start ? lastIndexUpTo(page, count, start) : 0;
    for (let index = first; index < count; index++) {
      const node = nodeAt(page, index);
      if (depth === 1) yield [page, node];
      else yield* this.rows({ root: childOf(page, node), depth: depth - 1 }, index === first ? start : undefined);
    }
  }

  readLargeValue(leaf: Buffer, node: number): void {
    const from = int64At(leaf, valueStart(leaf, node) + OVERFLOW.first) * this.#pageBytes;
    const to = from + PAGE.header + leaf.readUInt32LE(node + NODE.valueBytes);
    discarded ??= Buffer.alloc(MAX_READ_BYTES);
    for (let at = from; at < to; at += MAX_READ_BYTES) this.#read(discarded.subarray(0, to - at), at);
  }

  /** While leaves follow each other in the file, each read is four times as long as the last. */
  #leafAt(position: number): Buffer {
    const offset = position - this.#runPosition;
    if (offset < 0 || offset >= this.#run.length) {
      const length =
        offset === this.#run.length
          ? Math.min(4 * offset, MAX_READ_BYTES, this.#file.sizeBytes - position)
          : this.#pageBytes;
      leaves ??= Buffer.alloc(MAX_READ_BYTES);
      this.#run = this.#file.read(leaves.subarray(0, length), position);
      this.#runPosition = position;
    }
    this.readBytes += this.#pageBytes;
    const start = position - this.#runPosition;
    return this.#run.subarray(start, start + this.#pageBytes);
  }

  #read(target: Buffer, position: number): Buffer {
    this.readBytes += target.length;
    return this.#file.read(target, position);
  }
}

/** The last node whose key is at most `key`, or else the first. */
function lastIndexUpTo(page: Buffer, count: number, key: Buffer): number {
  let [low, high] = [0, count - 1];
  while (low < high) {
    const middle = (low + high + 1) >> 1;
    if (keyOf(page, nodeAt(page, middle)).compare(key) <= 0) low = middle;
    else high = middle - 1;
  }
  return low;
}
