/** The database operations that prune one block. */
import type { Block } from "../../primitives/block.ts";
import { type Transaction, txid } from "../../primitives/transaction.ts";
import { runToEnd } from "../../time-slices.ts";
import { type IndexOptions, ScriptHashCache, scriptDeltas } from "../blocks/index-rows.ts";
import type { Operation } from "../store/database.ts";
import { historyKey, keptTransactionKey, transactionKey } from "../store/keys.ts";
import { encodeKeptTransaction } from "../store/records.ts";
import type { Coin } from "../types.ts";

export interface PrunedBlock {
  readonly block: Block;
  readonly height: number;
  readonly spent: readonly (readonly Coin[])[];
}

/**
 * Removes a block of the active branch from the indexes, except for the transactions to keep. Those move to a table of
 * their own. Balances and coins of scripts do not change.
 */
export function* unindexRows(
  { block, height, spent }: PrunedBlock,
  indexes: IndexOptions,
  keeps: (tx: Transaction, spent: readonly Coin[]) => boolean,
): Generator<Operation> {
  const kept = new Set<number>();
  for (const [position, tx] of block.transactions.entries()) {
    const coins = spent[position] ?? [];
    if (indexes.transactions && keeps(tx, coins)) {
      kept.add(position);
      yield { type: "put", key: keptTransactionKey(txid(tx)), value: encodeKeptTransaction(tx, coins) };
    } else if (indexes.transactions) yield { type: "del", key: transactionKey(txid(tx)) };
  }
  if (!indexes.scripts) return;
  for (const { scriptHash, positions } of runToEnd(scriptDeltas(block, spent, new ScriptHashCache())).values())
    for (const position of positions)
      if (!kept.has(position)) yield { type: "del", key: historyKey(scriptHash, height, position) };
}
