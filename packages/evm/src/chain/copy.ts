/**
 * A chain as a stream, for nodes that join late and for backups. It consists of RLP lists, one after the other:
 *
 *     ["coracle chain", version]
 *     [block, receipts]    newest first: each block names the hash of the next one in the stream
 *     [[header]]           likewise, for the blocks of which a pruned chain has only the headers
 *     [chunk]              the state after the newest block, see ../state/snapshot.ts
 *     []                   the end, for receivers whose pipe stays open
 *
 * A receiver that knows the newest block's hash can check each item as it arrives; `restore.ts` does so.
 */
import { join } from "node:path";
import { decodeHeader } from "../block/header.ts";
import { EvmError } from "../errors.ts";
import { encodeRlp } from "../rlp/encode.ts";
import { type KeptState, openStateStore, type StateStore } from "../state/store.ts";
import type { BlockId } from "../state/versions.ts";
import type { Bytes } from "../types.ts";
import { ChainStore } from "./store.ts";

export const COPY_NAME = Buffer.from("coracle chain");
export const COPY_VERSION = 1n;

export interface CopyOptions {
  /** How many of the newest blocks to copy. Default: all. Contracts can ask for the hashes of the last 256. */
  readonly blocks?: number | undefined;
}

export interface ChainCopy {
  /** The newest block in the copy. */
  readonly newest: BlockId;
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
  const states = openStateStore({ dir: join(dir, "state"), readOnly: true, isFrozen: true });
  // A block's state is stored a moment before the block, so take the newest state whose block exists.
  const head = states.kept.findLast(({ block }) => store.has(block.hash));
  if (!head) throw new EvmError("corrupt", "No block of this chain has its state. Open it once: that repairs it.");
  return {
    newest: head.block,
    items: (options) => copyOf(store, states, head, options),
    close: async () => void (await Promise.all([store.close(), states.close()])),
  };
}

function* copyOf(
  store: ChainStore,
  states: StateStore,
  head: KeptState,
  { blocks = Number.POSITIVE_INFINITY }: CopyOptions = {},
): Generator<Bytes> {
  yield encodeRlp([COPY_NAME, COPY_VERSION]);
  let { hash } = head.block;
  for (let left = blocks; left > 0; left--) {
    const [block, receipts, header] = [
      store.read("block", hash),
      store.read("receipts", hash),
      store.read("header", hash),
    ];
    if (!header) break;
    yield encodeRlp(block && receipts ? [block, receipts] : [[header]]);
    const { number, parentHash } = decodeHeader(header);
    // Every node can create the first block from the genesis file.
    if (number <= 1n) break;
    hash = parentHash;
  }
  for (const chunk of states.snapshot(head.root)) yield encodeRlp([chunk]);
  yield encodeRlp([]);
}
