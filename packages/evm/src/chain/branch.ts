/** Reorgs: switches the canonical chain to another branch of stored blocks. */
import type { Block } from "../block/block.ts";
import type { Header } from "../block/header.ts";
import { areEqual } from "../bytes/bytes.ts";
import type { Hash } from "../types.ts";
import type { StoredChain } from "./reader.ts";
import type { ChainWriter } from "./store.ts";

export interface BranchChange {
  /** Newest first. */
  readonly disconnected: readonly Hash[];
  /** Oldest first. */
  readonly connected: readonly Hash[];
}

/**
 * Makes `target` the last canonical block instead of `head`. Usually `target` is an ancestor of `head`. After a
 * development chain has loaded a dump, the two may have no common ancestor.
 */
export function switchBranch(chain: StoredChain, writer: ChainWriter, head: Header, target: Hash): BranchChange {
  const connected: Hash[] = [];
  let [hash, common] = [target, chain.header(target)];
  while (common && !isCanonical(chain, common.number, hash)) {
    connected.push(hash);
    hash = common.parentHash;
    common = chain.header(hash);
  }
  connected.reverse();
  const disconnected = [...canonicalAbove(chain, common?.number ?? -1n, head.number)];
  for (const each of disconnected) setCanonical(chain, writer, each, false);
  for (const each of connected) setCanonical(chain, writer, each, true);
  const [first] = connected;
  if (!common && first) writer.mark("oldest", chain.header(first)?.number === 0n ? undefined : first);
  return { disconnected, connected };
}

function isCanonical(chain: StoredChain, number: bigint, hash: Hash): boolean {
  const canonical = chain.hashAt(number);
  return canonical !== undefined && areEqual(canonical, hash);
}

function* canonicalAbove(chain: StoredChain, floor: bigint, head: bigint): Generator<Hash> {
  for (let number = head; number > floor; number--) {
    const hash = chain.hashAt(number);
    if (!hash) return;
    yield hash;
  }
}

function setCanonical(chain: StoredChain, writer: ChainWriter, hash: Hash, isOnChain: boolean): void {
  const { header, transactions } = chain.block(hash) as Block;
  writer.canonical(header.number, isOnChain ? hash : undefined);
  for (const [index, transaction] of transactions.entries())
    writer.position(transaction.hash, isOnChain ? { block: hash, index } : undefined);
}
