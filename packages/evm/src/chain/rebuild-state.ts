/** Regenerates a pruned historical state by re-executing blocks, from genesis or from a checkpoint. */
import { createReadStream } from "node:fs";
import { decodeBlock } from "../block/block.ts";
import { hashHeader } from "../block/header.ts";
import { areEqual, EMPTY } from "../bytes/bytes.ts";
import { EvmError } from "../errors.ts";
import { asRlpBytes, asRlpList, decodeRlp } from "../rlp/decode.ts";
import type { StateRestorer } from "../state/restore.ts";
import { openStateStore, type StateStore } from "../state/store.ts";
import type { BlockId } from "../state/versions.ts";
import type { Hash } from "../types.ts";
import { COPY_NAME } from "./copy.ts";
import { Executor } from "./executor.ts";
import type { Genesis } from "./genesis.ts";
import { genesisState } from "./genesis-state.ts";
import { rlpItems } from "./import.ts";
import type { StoredChain } from "./reader.ts";

export interface RebuildOptions {
  /** A folder that only this function uses. It keeps the progress, from which a call for newer blocks continues. */
  readonly dir: string;
  readonly genesis: Genesis;
  /** A file of `writeCopy` with an earlier state, for a chain whose first blocks are pruned. */
  readonly checkpoint?: string | undefined;
}

/**
 * Loads the checkpoint's state into `dir`, unless `dir` already has a state between the checkpoint and `height`. The
 * checkpoint is verified: its block must be canonical, and its state must match that block's root.
 */
export async function beginAtCheckpoint(chain: StoredChain, height: bigint, { dir, checkpoint }: RebuildOptions) {
  if (checkpoint === undefined) return;
  const states = openStateStore({ dir, isTemporary: true, history: 1 });
  try {
    let restore: StateRestorer | undefined;
    for await (const item of rlpItems(createReadStream(checkpoint))) {
      // See copy.ts: an item of one part is a chunk of the state, and the first [block, receipts] is the newest block.
      const [first, second] = asRlpList(decodeRlp(item));
      if (first && !second) restore?.add(asRlpBytes(first));
      if (!second || restore || areEqual(asRlpBytes(first), COPY_NAME)) continue;
      const { header } = decodeBlock(asRlpBytes(first));
      const block = { number: header.number, hash: hashHeader(header) };
      const last = states.head?.block;
      if (last && last.number >= block.number && last.number <= height && isOnChain(chain, last)) return;
      if (block.number > height || !isOnChain(chain, block)) return;
      restore = states.restore(header.stateRoot, block);
    }
  } finally {
    await states.close();
  }
}

const isOnChain = (chain: StoredChain, { number, hash }: BlockId): boolean =>
  areEqual(chain.hashAt(number) ?? EMPTY, hash);

/**
 * Returns a store with the state after the block at this height. Executes all blocks again that this store has not
 * seen, beginning with the first. Throws `unknown-state` if a block is missing, or once `isStopped` returns true.
 */
export function rebuildState(
  chain: StoredChain,
  height: bigint,
  { dir, genesis, isStopped }: RebuildOptions & { readonly isStopped: () => boolean },
): StateStore {
  const states = openStateStore({ dir, isTemporary: true, history: 1 });
  const executor = new Executor(chain.forks);
  const hashAt = (number: bigint): Hash => {
    const hash = chain.hashAt(number);
    if (!hash || isStopped()) throw new EvmError("unknown-state", `The state after block ${height} was not rebuilt.`);
    return hash;
  };
  let last = states.head?.block;
  if (!last || last.number > height || !isOnChain(chain, last)) {
    states.clear();
    last = { number: 0n, hash: hashAt(0n) };
    genesisState(genesis, states).keep(states, last);
  }
  for (let number = last.number + 1n; number <= height; number++) {
    const hash = hashAt(number);
    const block = chain.block(hash);
    if (!block) throw new EvmError("unknown-state", `Block ${number} was pruned, so later states can't be rebuilt.`);
    const root = chain.stateRoot(block.header.parentHash) as Hash;
    const { state } = executor.check(block, { root, states, chain });
    states.keep(state, { number, hash });
  }
  return states;
}
