/**
 * All key versions that are not compacted yet, in revision order, stored in blocks. Watches that start in the past read
 * them, and snapshots copy them. Blocks are append-only; compaction replaces them instead of changing them, so that
 * readers are not disturbed.
 */
import { MAX_SHARED_BYTES } from "@coracle/base/slabs";
import { BYTES_PER_KEY, type Steps } from "./steps.ts";
import type { KeyVersion } from "./version.ts";

const BLOCK_LENGTH = 1024;
/** Bytes that are read at once for a watch that catches up. */
const MAX_BYTES = 4 * 1024 * 1024;
/** A block's values are defragmented once the freed space between them exceeds this fraction of their size. */
const MAX_GAP_RATIO = 1 / 8;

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
   * Returns revisions from `revision` to `lastRevision`: at most `limit` of them or 4 MiB, but always whole revisions.
   * Stops before a revision with more than `maxPerRevision` changes.
   */
  from(revision: number, lastRevision: number, limit: number, maxPerRevision = Number.POSITIVE_INFINITY): Changes {
    const versions: KeyVersion[] = [];
    let size = 0;
    for (let blockIndex = this.#blockOf(revision); blockIndex < this.#blocks.length; blockIndex++) {
      for (const version of this.#blocks[blockIndex]!) {
        if (version.modRevision < revision) continue;
        if (version.modRevision > lastRevision) return { versions, isComplete: true };
        const isFull = versions.length >= limit || size > MAX_BYTES;
        if (isFull && versions.at(-1)!.modRevision !== version.modRevision) return { versions, isComplete: false };
        if (version.sub >= maxPerRevision) return this.#stopBeforeLarge(version.modRevision, versions);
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
   * Drops revisions that nobody can see at `compactRevision`. Each step handles one block. `onDropped` is called for
   * each dropped revision, and `onMoved` for remaining ones whose values should be copied together.
   */
  *reclaim(
    compactRevision: number,
    onDropped: (version: KeyVersion) => void,
    onMoved: (version: KeyVersion) => void,
  ): Steps<void> {
    for (let blockIndex = 0; blockIndex < this.#blocks.length; blockIndex++) {
      const block = this.#blocks[blockIndex]!;
      if (block[0]!.modRevision > compactRevision) return;
      // Unlink older versions, so that they can be collected as garbage.
      for (const version of block) if (version.modRevision <= compactRevision) version.previous = undefined;
      const dead = block.filter((version) => version.isDeadAt(compactRevision));
      if (dead.length === 0) {
        yield block.length;
        continue;
      }
      for (const version of dead) onDropped(version);
      const kept = block.filter((version) => !version.isDeadAt(compactRevision));
      const gapBytes = (this.#gaps.get(block) ?? 0) + slabBytesOf(dead);
      const keptBytes = slabBytesOf(kept);
      const isSparse = gapBytes > keptBytes * MAX_GAP_RATIO;
      if (isSparse) for (const version of kept) if (version.length <= MAX_SHARED_BYTES) onMoved(version);
      blockIndex = this.#replace(blockIndex, kept, isSparse ? 0 : gapBytes);
      yield block.length + keptBytes / BYTES_PER_KEY;
    }
  }

  /** Replaces a block by `kept`, merged into the previous block if both fit. Returns the last finished index. */
  #replace(blockIndex: number, kept: KeyVersion[], gapBytes: number): number {
    const previousBlock = this.#blocks[blockIndex - 1];
    if (kept.length > 0 && (previousBlock === undefined || previousBlock.length + kept.length > BLOCK_LENGTH)) {
      this.#blocks[blockIndex] = kept;
      this.#gaps.set(kept, gapBytes);
      return blockIndex;
    }
    if (kept.length > 0 && previousBlock !== undefined) {
      const merged = [...previousBlock, ...kept];
      this.#blocks[blockIndex - 1] = merged;
      this.#gaps.set(merged, gapBytes + (this.#gaps.get(previousBlock) ?? 0));
    }
    this.#blocks.splice(blockIndex, 1);
    return blockIndex - 1;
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
  versions.reduce((sum, { length }) => sum + (length > MAX_SHARED_BYTES ? 0 : length), 0);
