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
import { EvmError } from "../errors.ts";
import type { CheckedFile } from "../lmdb/file.ts";
import { encodeRlp } from "../rlp/encode.ts";
import { openDisk } from "../state/disk.ts";
import { type KeptState, StateStore } from "../state/store.ts";
import { snapshotVerifier } from "../state/verify-snapshot.ts";
import type { BlockId } from "../state/versions.ts";
import type { Bytes } from "../types.ts";
import { ChainStore } from "./store.ts";
import { verifiedBlocks } from "./verify-blocks.ts";

export const COPY_NAME = Buffer.from("coracle chain");
export const COPY_VERSION = 1n;

export interface CopyOptions {
  /** How many of the newest blocks to copy. Default: all. Contracts can ask for the hashes of the last 256. */
  readonly blocks?: number | undefined;
}

export interface ChainCopy {
  /** The newest block in the copy. */
  readonly newest: BlockId;
  readonly files: PinnedFiles;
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
    *items({ blocks = Number.POSITIVE_INFINITY } = {}) {
      yield encodeRlp([COPY_NAME, COPY_VERSION]);
      yield* blockItems(store, head, blocks);
      yield* stateItems(disk.file, states.snapshot(head.root), head);
      yield encodeRlp([]);
    },
    close: async () => void (await Promise.all([store.close(), states.close()])),
  };
}

function* blockItems(store: ChainStore, head: KeptState, count: number): Generator<Bytes> {
  let left = count;
  for (const { header, encodedHeader, body } of verifiedBlocks(store, head.block.hash)) {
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
