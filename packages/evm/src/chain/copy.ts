/**
 * A chain as a stream, for nodes that join late and for backups. It consists of RLP lists, one after the other:
 *
 *     ["coracle chain", version]
 *     [block, receipts]    newest first: each block names the hash of the next one in the stream
 *     [[header]]           likewise, for the blocks of which a pruned chain has only the headers
 *     [chunk]              the state after the newest block, see ../state/snapshot.ts
 *     []                   the end, for receivers whose pipe stays open
 *
 * A receiver that knows the newest block's hash can check each item as it arrives; `verify-copy.ts` does so.
 */

import { join } from "node:path";
import { dataFileBytes } from "@coracle/base/lmdb";
import type { PinnedFiles } from "@coracle/base/readers";
import { decodeHeader } from "../block/header.ts";
import { EvmError } from "../errors.ts";
import type { CheckedFile } from "../lmdb/file.ts";
import { encodeRlp } from "../rlp/encode.ts";
import { openDisk } from "../state/disk.ts";
import { type KeptState, StateStore } from "../state/store.ts";
import { snapshotVerifier } from "../state/verify-snapshot.ts";
import type { BlockId } from "../state/versions.ts";
import type { Bytes, Hash } from "../types.ts";
import { ChainStore } from "./store.ts";
import { verifiedBlocks } from "./verify-blocks.ts";

export const COPY_NAME = Buffer.from("coracle chain");
export const COPY_VERSION = 1n;
/** Sender and receiver each check a chunk of the state in one step. This is about 1,000 slots, or 50 ms. */
const STATE_CHUNK_BYTES = 64 << 10;
/** With `releasesState`: one chunk is read ahead for so many blocks, and up to 32 MiB wait in memory. */
const BLOCKS_PER_CHUNK = 16;
const MAX_CHUNKS_AHEAD = 512;

export interface CopyOptions {
  /** How many of the newest blocks to copy. Default: all. Contracts can ask for the hashes of the last 256. */
  readonly blocks?: number | undefined;
  /** Leaves out the whole blocks up to this height, which must be below the newest. `completeCopy` puts them back. */
  readonly after?: number | undefined;
  /**
   * Reads the state between the first blocks, and releases its pages. Otherwise its file grows with each new block for
   * as long as the old ones take. `items` must not be called again then.
   */
  readonly releasesState?: boolean | undefined;
}

export interface ChainCopy {
  /** The newest block in the copy. */
  readonly newest: BlockId;
  readonly files: PinnedFiles;
  readonly genesis: Hash;
  /** The height of the first whole block after the genesis. */
  oldest(): number;
  hashAt(height: number): Hash | undefined;
  /** A block's item, for `verifyCopiedBlock`: it is not checked here. Throws a DamageError if it is missing. */
  blockAt(height: number): Bytes;
  /** Makes the checks of a restore on each item, and throws a DamageError instead of yielding one that fails. */
  items(options?: CopyOptions): Generator<Bytes>;
  /** Until it is closed, the chain's files grow, because they can't reuse space that becomes free. */
  close(): Promise<void>;
}

/**
 * Opens a copy of a chain's folder as it is at this moment, while another thread or process continues to write. Throws
 * `corrupt` if no block has its state.
 */
export function openCopy(dir: string): ChainCopy {
  const store = new ChainStore(join(dir, "blocks"), { isReadOnly: true, manualRefresh: true });
  const disk = openDisk({ dir: join(dir, "state"), readOnly: true, isFrozen: true });
  const states = new StateStore(disk, {});
  // A block's state is stored a moment before the block, so take the newest state whose block exists.
  const head = states.kept.findLast(({ block }) => store.has(block.hash));
  if (!head) throw new EvmError("corrupt", "No block of this chain has its state. Open it once: that repairs it.");
  return {
    newest: head.block,
    files: { dir, sizeBytes: () => dataFileBytes(join(dir, "blocks")) + dataFileBytes(join(dir, "state")) },
    genesis: store.mark("genesis") as Hash,
    oldest: () => oldestHeight(store, head.block),
    hashAt: (height) => store.hashAt(BigInt(height)),
    blockAt(height) {
      const item = bodyAt(store, height);
      if (!item) throw store.file.damaged("a block is missing");
      return encodeRlp(item);
    },
    *items({ blocks = Number.POSITIVE_INFINITY, after = 0, releasesState = false } = {}) {
      yield encodeRlp([COPY_NAME, COPY_VERSION]);
      const history = after > 0 ? itemsAround(store, head.block, after) : blockItems(store, head.block.hash, blocks);
      const state = stateItems(disk.file, states.snapshot(head.root, STATE_CHUNK_BYTES), head);
      yield* withState(history, state, releasesState ? () => states.refresh() : undefined);
      yield encodeRlp([]);
    },
    close: async () => void (await Promise.all([store.close(), states.close()])),
  };
}

/** The blocks, and then the state. With `release`, the state is read ahead, and that is called once it is whole. */
function* withState(blocks: Iterable<Bytes>, state: Generator<Bytes>, release?: () => void): Generator<Bytes> {
  const ahead: Bytes[] = [];
  let count = 0;
  try {
    for (const item of blocks) {
      yield item;
      if (!release || ++count % BLOCKS_PER_CHUNK !== 0 || ahead.length === MAX_CHUNKS_AHEAD) continue;
      const { done, value } = state.next();
      if (done) release();
      else ahead.push(value);
    }
    yield* ahead;
    yield* state;
  } finally {
    state.return(undefined);
  }
}

function bodyAt(store: ChainStore, height: number): [block: Bytes, receipts: Bytes] | undefined {
  const hash = store.hashAt(BigInt(height));
  const [block, receipts] = hash ? [store.read("block", hash), store.read("receipts", hash)] : [];
  return block && receipts && [block, receipts];
}

/** Searches, since the first releases set no mark in a chain that began with a snapshot. */
function oldestHeight(store: ChainStore, newest: BlockId): number {
  const genesis = decodeHeader(store.read("header", store.mark("genesis") as Hash) as Bytes);
  let [low, high] = [Number(genesis.number) + 1, Number(newest.number)];
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    if (bodyAt(store, middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}

/** The items of a whole copy before and after those of the blocks from the oldest up to `after`. */
function* itemsAround(store: ChainStore, newest: BlockId, after: number): Generator<Bytes> {
  const oldest = oldestHeight(store, newest);
  if (after < oldest) return yield* blockItems(store, newest.hash, Number.POSITIVE_INFINITY);
  if (after >= newest.number) throw new EvmError("unknown-state", `This chain has no block after ${after}.`);
  yield* blockItems(store, newest.hash, Number(newest.number) - after);
  const [, ...headers] = blockItems(store, store.hashAt(BigInt(oldest)) as Hash, Number.POSITIVE_INFINITY);
  yield* headers;
}

function* blockItems(store: ChainStore, newest: Hash, count: number): Generator<Bytes> {
  let left = count;
  for (const { header, encodedHeader, body } of verifiedBlocks(store, newest)) {
    yield encodeRlp(body ? [body.encoded, body.receipts] : [[encodedHeader]]);
    // Every node can create the first block from the genesis file.
    if (--left <= 0 || header.number <= 1n) return;
  }
}

function* stateItems(file: CheckedFile, chunks: Iterator<Bytes>, { root, block }: KeptState): Generator<Bytes> {
  const verifier = snapshotVerifier(root, block);
  try {
    while (!verifier.isComplete)
      yield file.verify("the state does not match its root", () => {
        const chunk: Bytes = chunks.next().value;
        verifier.add(chunk);
        return encodeRlp([chunk]);
      });
  } finally {
    chunks.return?.();
  }
}
