/** An entry of the header tree, like Bitcoin Core's `CBlockIndex`: a header with its height, work and status. */
import { workOf } from "../../consensus/target.ts";
import { type BlockHeader, blockHash } from "../../primitives/block.ts";
import { hashFromKey, hashKey } from "../../primitives/hash.ts";
import type { ChainEntry } from "../types.ts";

const withoutLowestBit = (n: number): number => n & (n - 1);

/**
 * The height that an entry's skip pointer leads to. With these pointers, about log2(height) * 2 steps reach any
 * ancestor, as in Bitcoin Core's skip list.
 */
const skipHeight = (height: number): number =>
  height < 2 ? 0 : height & 1 ? withoutLowestBit(withoutLowestBit(height - 1)) + 1 : withoutLowestBit(height);

const HAS_BLOCK = 1;
const IS_FAILED = 2;
const IS_INVALID = 4;
/** Sorts after every real arrival. It is the largest integer that V8 stores without allocating an object. */
const NOT_ARRIVED = 2 ** 31 - 1;

/** What follows from a header's ancestors. */
interface Position {
  readonly key: string;
  readonly height: number;
  readonly work: bigint;
  readonly maxTime: number;
}

function positionAfter(parent: Entry | undefined, header: BlockHeader): Position {
  // Reuse the parent's work if the target is the same, as it mostly is: BigInt division is the slowest step here.
  const grandparent = parent?.bits === header.bits ? parent.parent : undefined;
  const blockWork = parent && grandparent ? parent.work - grandparent.work : workOf(header.bits);
  return {
    key: hashKey(blockHash(header)),
    height: parent ? parent.height + 1 : 0,
    work: (parent?.work ?? 0n) + blockWork,
    maxTime: Math.max(parent?.maxTime ?? 0, header.time),
  };
}

/** Where an archived entry finds its ancestors. */
export interface Ancestors {
  at(height: number): Entry | undefined;
}

/**
 * A header in memory. It has what is needed of every header; merkle root and nonce stay on disk. A sync holds hundreds
 * of thousands, so each field counts: see `HEADER_BYTES`. Only the tree and the chain may change an entry.
 */
export class Entry implements ChainEntry {
  readonly key: string;
  readonly height: number;
  readonly version: number;
  /** Stored as a signed 32-bit integer, since V8 would allocate an object for a larger number. */
  readonly #time: number;
  readonly #maxTime: number;
  readonly #bits: number;
  readonly work: bigint;
  /** The parent; or the archive, since pointers to parents would keep the whole branch in memory. */
  #previous: Entry | Ancestors | undefined;
  #skip: Entry | undefined;
  #flags = 0;
  transactionCount = 0;
  chainTransactionCount = 0;
  childCount = 0;
  /** The order in which blocks became connectable here. Among blocks with equal work, the lowest number wins. */
  arrival = NOT_ARRIVED;

  constructor(header: BlockHeader, parent: Entry | undefined, position = positionAfter(parent, header)) {
    this.key = position.key;
    this.height = position.height;
    this.version = header.version;
    this.#time = header.time | 0;
    this.#maxTime = position.maxTime | 0;
    this.#bits = header.bits | 0;
    this.work = position.work;
    this.attach(parent);
    this.isInvalid = parent?.isInvalid ?? false;
  }

  get parent(): Entry | undefined {
    return this.#previous instanceof Entry ? this.#previous : this.#previous?.at(this.height - 1);
  }

  /** An archived entry is on the active branch, and so are all its ancestors. */
  get isArchived(): boolean {
    return this.#previous !== undefined && !(this.#previous instanceof Entry);
  }

  /** Points to its ancestors itself. This undoes `archive`. */
  attach(parent: Entry | undefined): void {
    this.#skip = parent?.ancestor(skipHeight(this.height));
    this.#previous = parent;
  }

  archive(ancestors: Ancestors): void {
    this.#previous = ancestors;
    this.#skip = undefined;
  }

  /** Creates a new buffer each time. The entry keeps a string, which takes a third of the memory. */
  get hash(): Buffer {
    return hashFromKey(this.key);
  }

  get time(): number {
    return this.#time >>> 0;
  }

  /** The latest time of this header and its ancestors. Unlike `time`, it never decreases along a branch. */
  get maxTime(): number {
    return this.#maxTime >>> 0;
  }

  get bits(): number {
    return this.#bits >>> 0;
  }

  get hasBlock(): boolean {
    return (this.#flags & HAS_BLOCK) !== 0;
  }

  set hasBlock(value: boolean) {
    this.#flags = withFlag(this.#flags, HAS_BLOCK, value);
  }

  /** This block itself was found invalid. */
  get isFailed(): boolean {
    return (this.#flags & IS_FAILED) !== 0;
  }

  set isFailed(value: boolean) {
    this.#flags = withFlag(this.#flags, IS_FAILED, value);
  }

  /** This block or one of its ancestors was found invalid. */
  get isInvalid(): boolean {
    return (this.#flags & IS_INVALID) !== 0;
  }

  set isInvalid(value: boolean) {
    this.#flags = withFlag(this.#flags, IS_INVALID, value);
  }

  /** The ancestor at this height, or the entry itself; undefined if the height is above its own. */
  ancestor(height: number): Entry | undefined {
    if (height < 0 || height > this.height) return undefined;
    let entry: Entry = this;
    while (entry.height > height) {
      const previous = entry.#previous;
      if (!(previous instanceof Entry)) return previous?.at(height);
      entry = shouldSkip(entry.height, height) ? (entry.#skip as Entry) : previous;
    }
    return entry;
  }
}

const withFlag = (flags: number, flag: number, isSet: boolean): number => (isSet ? flags | flag : flags & ~flag);

/**
 * Whether to follow the skip pointer on the way down to `height`: it must not lead below, and going to the parent and
 * skipping from there must not lead further.
 */
function shouldSkip(from: number, height: number): boolean {
  const skip = skipHeight(from);
  if (skip < height) return false;
  const next = skipHeight(from - 1);
  return skip === height || !(next < skip - 2 && next >= height);
}

/** Whether `a` is a better tip than `b`: it has more work, or equal work and became connectable earlier. */
export const isBetter = (a: Entry, b: Entry): boolean =>
  a.work > b.work || (a.work === b.work && a.arrival < b.arrival);

/** The last entry that both branches share. */
export function forkOf(a: Entry, b: Entry): Entry {
  let low = 0;
  let high = Math.min(a.height, b.height);
  while (low < high) {
    const middle = (low + high + 1) >> 1;
    if (a.ancestor(middle) === b.ancestor(middle)) low = middle;
    else high = middle - 1;
  }
  return a.ancestor(low) as Entry;
}
