/**
 * All key versions that are not compacted yet, in revision order, stored in blocks. Watches that start in the past read
 * them, and snapshots copy them. Blocks are append-only; compaction replaces them instead of changing them, so that
 * readers are not disturbed.
 */
import { MAX_SHARED } from "./slabs.ts";
import { BYTES_PER_KEY, type Steps } from "./steps.ts";
import type { KeyVersion } from "./version.ts";

const BLOCK_LENGTH = 1024;
/** Bytes that are read at once for a watch that catches up. */
const MAX_BYTES = 4 * 1024 * 1024;
/** A block's values are defragmented once the freed space between them exceeds this fraction of their size. */
const MAX_GAPS = 1 / 8;

export type Block = readonly KeyVersion[];

export interface Changes {
  readonly versions: readonly KeyVersion[];
  /** Whether there are no more. */
  readonly isComplete: boolean;
  /** If the next revision has too many changes for `versions`: its number, and the blocks that hold them. */
  readonly large?: { readonly revision: number; readonly blocks: readonly Block[] };
}

export class History {
  #blocks: KeyVersion[][] = [];
  /** For each block, the bytes that dropped values have left unused in its slabs (shared value buffers). */
  readonly #gaps = new WeakMap<Block, number>();

  push(version: KeyVersion): void {
    const last = this.#blocks.at(-1);
    if (last === undefined || last.length >= BLOCK_LENGTH) this.#blocks.push([version]);
    else last.push(version);
  }

  get last(): KeyVersion | undefined {
    return this.#blocks.at(-1)?.at(-1);
  }

  /** The present blocks. Only the last one may still grow. */
  capture(): readonly Block[] {
    return this.#blocks.slice();
  }

  /**
   * Returns revisions from `revision` to `last`: at most `limit` of them or 4 MiB, but always whole revisions.
   * Stops before a revision with more than `maxOfRevision` changes.
   */
  from(revision: number, last: number, limit: number, maxOfRevision = Number.POSITIVE_INFINITY): Changes {
    const versions: KeyVersion[] = [];
    let size = 0;
    for (let at = this.#blockOf(revision); at < this.#blocks.length; at++) {
      for (const version of this.#blocks[at]!) {
        if (version.modRevision < revision) continue;
        if (version.modRevision > last) return { versions, isComplete: true };
        const isFull = versions.length >= limit || size > MAX_BYTES;
        if (isFull && versions.at(-1)!.modRevision !== version.modRevision) return { versions, isComplete: false };
        if (version.sub >= maxOfRevision) return this.#stopBeforeLarge(version.modRevision, versions);
        versions.push(version);
        size += version.sizeBytes;
      }
    }
    return { versions, isComplete: true };
  }

  #stopBeforeLarge(revision: number, versions: readonly KeyVersion[]): Changes {
    const blocks = this.#blocks.slice(this.#blockOf(revision), this.#blockOf(revision + 1) + 1);
    const earlier = versions.filter(({ modRevision }) => modRevision < revision);
    return { versions: earlier, isComplete: false, large: { revision, blocks } };
  }

  /**
   * Drops revisions that nobody can see at `compactRevision`. Each step handles one block. `dropped` is called for each
   * dropped revision, and `moved` for remaining ones whose values should be copied together.
   */
  *reclaim(
    compactRevision: number,
    dropped: (version: KeyVersion) => void,
    moved: (version: KeyVersion) => void,
  ): Steps<void> {
    for (let at = 0; at < this.#blocks.length; at++) {
      const block = this.#blocks[at]!;
      if (block[0]!.modRevision > compactRevision) return;
      for (const version of block) if (version.modRevision <= compactRevision) version.previous = undefined;
      const dead = block.filter((version) => version.isDeadAt(compactRevision));
      if (dead.length === 0) {
        yield block.length;
        continue;
      }
      for (const version of dead) dropped(version);
      const kept = block.filter((version) => !version.isDeadAt(compactRevision));
      const gaps = (this.#gaps.get(block) ?? 0) + slabBytesOf(dead);
      const keptBytes = slabBytesOf(kept);
      const isSparse = gaps > keptBytes * MAX_GAPS;
      if (isSparse) for (const version of kept) if (version.length <= MAX_SHARED) moved(version);
      at = this.#replace(at, kept, isSparse ? 0 : gaps);
      yield block.length + keptBytes / BYTES_PER_KEY;
    }
  }

  /**
   * Merges the remaining revisions into the block before, if both fit into one. Returns the position of the last block
   * that is done.
   */
  #replace(at: number, kept: KeyVersion[], gaps: number): number {
    const before = this.#blocks[at - 1];
    if (kept.length > 0 && (before === undefined || before.length + kept.length > BLOCK_LENGTH)) {
      this.#blocks[at] = kept;
      this.#gaps.set(kept, gaps);
      return at;
    }
    if (kept.length > 0 && before !== undefined) {
      const merged = [...before, ...kept];
      this.#blocks[at - 1] = merged;
      this.#gaps.set(merged, gaps + (this.#gaps.get(before) ?? 0));
    }
    this.#blocks.splice(at, 1);
    return at - 1;
  }

  /** The last block that begins before `revision`, because a revision's changes may span blocks. */
  #blockOf(revision: number): number {
    let low = 0;
    let high = this.#blocks.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#blocks[middle]![0]!.modRevision < revision) low = middle + 1;
      else high = middle;
    }
    return Math.max(0, low - 1);
  }
}

const slabBytesOf = (versions: Block): number =>
  versions.reduce((sum, { length }) => sum + (length > MAX_SHARED ? 0 : length), 0);
