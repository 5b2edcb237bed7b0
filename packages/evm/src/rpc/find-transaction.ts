import type { ChainReader, PoolAccess } from "../backend.ts";
import { type IndexedBlock, ifFullyIndexed, indexDecoded } from "../block/indexed.ts";
import type { Hash } from "../types.ts";

/** Returns a transaction of the canonical chain and its block. */
export function findMined(chain: ChainReader, hash: Hash) {
  const position = chain.position(hash);
  const block = position && indexedBlockOf(chain, position.block);
  const transaction = block?.transaction(position?.index ?? 0);
  return position && block && transaction ? { ...position, value: block, transaction } : undefined;
}

export function indexedBlockOf(chain: ChainReader, hash: Hash): IndexedBlock | undefined {
  const indexed = ifFullyIndexed(chain.indexedBlock?.(hash));
  if (indexed) return indexed;
  const block = chain.block(hash);
  return block && indexDecoded(block, chain.receipts(hash) ?? []);
}

/** Looks for a transaction on the chain, and then in the pool. */
export async function findTransaction(chain: ChainReader, pool: Pick<PoolAccess, "transaction">, hash: Hash) {
  const mined = findMined(chain, hash);
  const pooled = mined ? undefined : await pool.transaction(hash);
  // It may have been mined while the pool was asked.
  return pooled ? { transaction: pooled } : (mined ?? findMined(chain, hash));
}
