/** Executes a range of blocks on the state's tries, as both making and verifying an execution witness require. */
import type { Block } from "../block/block.ts";
import { type Header, hashHeader } from "../block/header.ts";
import { processBlock, repeatBlock } from "../block/process.ts";
import { EvmError } from "../errors.ts";
import type { Machine } from "../execute/machine.ts";
import type { ForkSchedule } from "../forks/schedule.ts";
import { applyChanges } from "../state/changes.ts";
import { readerOf } from "../state/reader.ts";
import { codeKey, hexOf, Overlay, type RowKey } from "../state/rows.ts";
import type { Bytes, Hash } from "../types.ts";
import { type StateTries, TrieStateReader } from "./walk.ts";

/** What the first block is based on. */
export interface PreState {
  readonly parent: Header;
  readonly tries: StateTries;
  code(hash: Hash): Bytes;
  /** Returns the hash of a block before the first one. */
  hashAt(number: bigint): Hash;
}

export interface RunOptions {
  readonly forks: ForkSchedule;
  readonly machine: Machine;
  readonly hasSystemTransactions?: boolean;
}

/**
 * Executes successive blocks. Returns the last header. Throws `invalid-block` if a block breaks a rule. Blocks that are
 * `trusted` come from this node's store, and get only the checks of `repeatBlock`.
 */
export function runBlocks(
  preState: PreState,
  blocks: Iterable<Block>,
  options: RunOptions,
  source: "trusted" | "untrusted" = "untrusted",
): Header {
  const { forks, hasSystemTransactions, machine } = options;
  const rows = new Map<RowKey, Bytes | undefined>();
  const view = new Overlay(new TrieStateReader(preState.tries), rows);
  const code = (hash: Hash) => rows.get(codeKey(hexOf(hash))) ?? preState.code(hash);
  const hashes = new Map<bigint, Hash>();
  let parent = preState.parent;
  for (const block of blocks) {
    const context = {
      machine,
      forks,
      hasSystemTransactions,
      state: { ...readerOf(view), code },
      hashAt: (number: bigint) => hashes.get(number) ?? preState.hashAt(number),
      // Not needed: only mined blocks name ommers.
      blockOf: () => undefined,
      draft: (changes: Parameters<typeof applyChanges>[2]) => applyChanges(view, parent.stateRoot, changes),
    };
    const { state } = unwrapStateErrors(() =>
      source === "trusted" ? repeatBlock(context, block) : processBlock(context, parent, block).state,
    );
    for (const [key, row] of state.rows) rows.set(key, row);
    parent = block.header;
    hashes.set(parent.number, hashHeader(parent));
  }
  return parent;
}

/** If data is missing in the pre-state, throws that error instead of blaming the block. */
function unwrapStateErrors<T>(work: () => T): T {
  try {
    return work();
  } catch (error) {
    const cause = error instanceof EvmError ? error.cause : undefined;
    throw cause instanceof EvmError && cause.code !== "invalid-transaction" ? cause : error;
  }
}
