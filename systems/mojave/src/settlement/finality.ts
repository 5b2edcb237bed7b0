/** What JSON-RPC's tags `safe` and `finalized` stand for: how far the rollup is on Bitcoin. */
import { areEqual, type Chain, EMPTY, type Hash } from "@coracle/evm";

export interface Finality {
  /** The height of the last block whose commitment is in a block of Bitcoin; 0 if there is none. */
  readonly safe: bigint;
  /** The same, with enough confirmations. */
  readonly finalized: bigint;
}

/** Sets the tags. A height above the chain's head stands for the head. */
export function markFinality(chain: Chain, finality: Finality): void {
  const hashAt = (height: bigint): Hash =>
    height > chain.head.number ? chain.headHash : (chain.reader.hashAt(height) ?? chain.genesisHash);
  const [safe, finalized] = [hashAt(finality.safe), hashAt(finality.finalized)];
  const known = chain.reader.heads();
  if (!areEqual(known.safe ?? EMPTY, safe) || !areEqual(known.finalized ?? EMPTY, finalized))
    chain.finalize(finalized, safe);
}

export function finalityOf({ reader }: Pick<Chain, "reader">): Finality {
  const heightOf = (hash: Hash | undefined): bigint => (hash && reader.header(hash)?.number) ?? 0n;
  const { safe, finalized } = reader.heads();
  return { safe: heightOf(safe), finalized: heightOf(finalized) };
}
