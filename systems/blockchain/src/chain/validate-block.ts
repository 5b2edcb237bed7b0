/** Validates a block against the UTXO set, and returns the changes that it would make without applying them. */
import { type Rejection, rejection } from "../consensus/rejection.ts";
import type { Block } from "../primitives/block.ts";
import { isCoinbase, outPointKey, txid } from "../primitives/transaction.ts";
import { inSlices, TimeSlicer } from "../time-slices.ts";
import { type CoinChanges, type ConnectResult, coinsOf, connectChanges, neededCoins } from "./coins/changes.ts";
import type { CoinSet } from "./coins/coin-set.ts";
import type { Rules, Verdict } from "./rules.ts";
import type { Entry } from "./tree/entry.ts";
import type { Coin } from "./types.ts";

export interface ValidationContext {
  readonly coins: CoinSet;
  readonly rules: Rules;
}

/** A block whose coins were found. Its scripts may still be being checked. */
export interface ValidatedBlock extends ConnectResult {
  readonly verdict: Promise<Verdict>;
}

const NO_CHANGES: CoinChanges = new Map();

/**
 * Validates a block on `parent`, which is the tip, or a block that is being connected to it and makes `parentChanges`.
 * Returns a rejection if the block spends coins that do not exist. Must not be called while a batch is being written.
 */
export async function validateBlock(
  { coins, rules }: ValidationContext,
  block: Block,
  parent: Entry,
  parentChanges: CoinChanges = NO_CHANGES,
): Promise<ValidatedBlock | Rejection> {
  const height = parent.height + 1;
  const slicer = new TimeSlicer();
  const coinbaseKeys = coinbaseCoins(block, height);
  const known = await coinsAfter(coins, parentChanges, [...(await inSlices(neededCoins(block))), ...coinbaseKeys]);
  // BIP 30. Only a coinbase can repeat an id: the id of any other transaction covers the unique outputs that it spends.
  const repeated = coinbaseKeys.find((key) => known.has(key));
  if (repeated) return blame(coins, repeated, rejection("bad-txns-BIP30"));
  const connected = await inSlices(connectChanges(block, height, known));
  if ("missing" in connected)
    return blame(coins, outPointKey(connected.missing), rejection("bad-txns-inputs-missingorspent"));
  if (slicer.isOver) await slicer.next();
  return { ...connected, verdict: rules.checkInputs(block, parent, connected.spent) };
}

/** A block stays invalid for good, and its sender is punished. So first rule out that this node's disk is at fault. */
async function blame(coins: CoinSet, outpoint: string, verdict: Rejection): Promise<Rejection> {
  await coins.confirm(outpoint);
  return verdict;
}

/** The coins as they will be once the changes in `parentChanges` are made. */
async function coinsAfter(
  coins: CoinSet,
  parentChanges: CoinChanges,
  keys: readonly string[],
): Promise<ReadonlyMap<string, Coin>> {
  const known = await coins.load(parentChanges.size === 0 ? keys : keys.filter((key) => !parentChanges.has(key)));
  if (parentChanges.size === 0) return known;
  for (const key of keys) {
    const after = parentChanges.get(key)?.after;
    if (after) known.set(key, after);
  }
  return known;
}

function coinbaseCoins(block: Block, height: number): string[] {
  const coinbase = block.transactions[0];
  return coinbase && isCoinbase(coinbase) && txid(coinbase)
    ? [...coinsOf(coinbase, height, true)].map(([key]) => key)
    : [];
}
