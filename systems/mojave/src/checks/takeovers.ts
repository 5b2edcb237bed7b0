/** The takeovers that a node has seen in Bitcoin's confirmed blocks. It needs them to accept the new key's blocks. */
import { type Address, type Bytes, decodeRlp, encodeRlp, toHex, toInteger } from "@coracle/evm";
import type { BitcoinBlock } from "../bitcoin/block.ts";
import type { Draft } from "../bridge/ledger/draft.ts";
import type { Successor } from "../leader/key-history.ts";
import type { Records } from "../records/records.ts";
import { takeoversIn, takesOver } from "../settlement/takeover.ts";
import { names } from "./accounting.ts";

/** Oldest first. `first` is the rollup's first account. */
export function namedSuccessors(store: Records, first: Address): readonly Successor[] {
  return Array.from(store.list(names.successors(toHex(first))), ([, value]) => {
    const [number, account, id] = decodeRlp(value) as [Bytes, Bytes, Bytes];
    return { number: Number(toInteger(number)), account, id };
  });
}

/** `vaultScript` took deposits before this block. The checker does not know the rollup's account, so it files by that. */
export function addTakeovers(draft: Draft, block: BitcoinBlock, chainId: bigint, vaultScript: Bytes): void {
  for (const takeover of takeoversIn(block, chainId)) {
    const { first, number, account, id } = takeover;
    const lastNumber = namedSuccessors(draft, first).at(-1)?.number ?? 0;
    if (takesOver(takeover, { first, vaultScript, lastNumber }))
      draft.set(names.successor(toHex(first), number), encodeRlp([number, account, id]));
  }
}
