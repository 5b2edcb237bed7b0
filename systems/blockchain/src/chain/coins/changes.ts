/** How a block changes the UTXO set, when it is connected and when it is disconnected. Pure. */
import type { Block } from "../../primitives/block.ts";
import { hashKey } from "../../primitives/hash.ts";
import { type OutPoint, outPointKey, type Transaction, type TxOutput, txid } from "../../primitives/transaction.ts";
import { isUnspendable } from "../../script/programs.ts";
import { eachSteps, ITEMS_PER_STEP, type Steps } from "../../time-slices.ts";
import type { Coin } from "../types.ts";

/** One coin before and after the block; undefined where it does not exist. */
export interface CoinChange {
  readonly before: Coin | undefined;
  readonly after: Coin | undefined;
}

export type CoinChanges = Map<string, CoinChange>;

/** Whether to yield after this transaction: after every `ITEMS_PER_STEP` transactions, and after each large one. */
export const shouldYieldAfter = (position: number, { inputs, outputs }: Transaction): boolean =>
  (position + 1) % ITEMS_PER_STEP === 0 || inputs.length + outputs.length > SMALL_TRANSACTION;
const SMALL_TRANSACTION = 16;

/** The coins that a block spends but does not create itself, as keys of `outPointKey`. */
export function* neededCoins(block: Block): Steps<string[]> {
  const blockTxids = new Set<string>();
  yield* eachSteps(block.transactions, (tx) => blockTxids.add(hashKey(txid(tx))));
  const needed: string[] = [];
  yield* eachSteps(block.transactions.slice(1), (tx) => {
    for (const { prevout } of tx.inputs) if (!blockTxids.has(hashKey(prevout.hash))) needed.push(outPointKey(prevout));
  });
  return needed;
}

/** The coins that a transaction creates. Scripts are copied, since a view would keep the whole block in memory. */
export function* coinsOf(tx: Transaction, height: number, isCoinbase: boolean): Generator<[string, Coin]> {
  const hash = txid(tx);
  for (const [index, output] of tx.outputs.entries()) {
    if (!isUnspendable(output.script)) yield [outPointKey({ hash, index }), coinOf(output, height, isCoinbase)];
  }
}

const coinOf = ({ value, script }: TxOutput, height: number, isCoinbase: boolean): Coin => ({
  value,
  script: Buffer.from(script),
  height,
  isCoinbase,
});

export interface ConnectResult {
  readonly changes: CoinChanges;
  /** For each transaction, what its inputs spend. */
  readonly spent: readonly (readonly Coin[])[];
}

/**
 * How connecting the block at `height` changes the coins, or the first outpoint that cannot be spent. `coinsBefore` are
 * the coins from before the block.
 */
export function* connectChanges(
  block: Block,
  height: number,
  coinsBefore: ReadonlyMap<string, Coin>,
): Steps<ConnectResult | { readonly missing: OutPoint }> {
  const changes: CoinChanges = new Map();
  const spent: Coin[][] = [];
  for (const [i, tx] of block.transactions.entries()) {
    const coins: Coin[] = [];
    for (const { prevout } of i === 0 ? [] : tx.inputs) {
      const coin = spend(changes, coinsBefore, outPointKey(prevout));
      if (!coin) return { missing: prevout };
      coins.push(coin);
    }
    spent.push(coins);
    create(changes, tx, height, i === 0);
    if (shouldYieldAfter(i, tx)) yield;
  }
  return { changes, spent };
}

/** Avoids the generator `coinsOf`, which takes twice as long. The coins are new: `validateBlock` checked BIP 30. */
function create(changes: CoinChanges, tx: Transaction, height: number, isCoinbase: boolean): void {
  const hash = txid(tx);
  for (let index = 0; index < tx.outputs.length; index++) {
    const output = tx.outputs[index] as TxOutput;
    if (isUnspendable(output.script)) continue;
    changes.set(outPointKey({ hash, index }), { before: undefined, after: coinOf(output, height, isCoinbase) });
  }
}

function spend(changes: CoinChanges, coinsBefore: ReadonlyMap<string, Coin>, key: string): Coin | undefined {
  const change = changes.get(key);
  const coin = change ? change.after : coinsBefore.get(key);
  if (!coin) return undefined;
  // A coin that is created and spent in the same block is never written to disk.
  if (change && !change.before) changes.delete(key);
  else changes.set(key, { before: coin, after: undefined });
  return coin;
}

/** Undoes a block: removes the coins it created and restores those it spent. */
export function* disconnectChanges(
  block: Block,
  height: number,
  spent: readonly (readonly Coin[])[],
): Steps<CoinChanges> {
  const changes: CoinChanges = new Map();
  for (let i = block.transactions.length - 1; i >= 0; i--) {
    const tx = block.transactions[i]!;
    for (const [key, before] of coinsOf(tx, height, i === 0)) {
      // A coin that was spent in the same block exists neither before nor after it.
      if (changes.get(key)) changes.delete(key);
      else changes.set(key, { before, after: undefined });
    }
    for (const [j, coin] of (spent[i] ?? []).entries()) {
      changes.set(outPointKey(tx.inputs[j]!.prevout), { before: undefined, after: coin });
    }
    if (shouldYieldAfter(i, tx)) yield;
  }
  return changes;
}
