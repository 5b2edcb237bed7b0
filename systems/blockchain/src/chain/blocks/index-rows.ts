/** The database entries that a block adds to the transaction and script indexes, or removes from them. */
import { type Block, HEADER_SIZE } from "../../primitives/block.ts";
import { compactSizeLength } from "../../primitives/bytes.ts";
import { hashKey } from "../../primitives/hash.ts";
import { totalSize, txid } from "../../primitives/transaction.ts";
import { isUnspendable } from "../../script/programs.ts";
import type { Steps } from "../../time-slices.ts";
import { type CoinChanges, shouldYieldAfter } from "../coins/changes.ts";
import type { Operation } from "../store/database.ts";
import { historyKey, scriptCoinKey, scriptIndexHash, summaryKey, transactionKey } from "../store/keys.ts";
import { decodeSummary, encodeSummary, encodeTxPosition } from "../store/records.ts";
import type { Coin, ScriptSummary } from "../types.ts";

/** The indexes to keep. All are on by default. */
export interface IndexOptions {
  /** From transaction id to block. Used by transaction pages, and by getrawtransaction without a block. */
  readonly transactions: boolean;
  /** From script to transactions, coins and balance. Used by address pages, and makes a wallet's rescan fast. */
  readonly scripts: boolean;
}

interface Delta {
  readonly scriptHash: Buffer;
  balance: number;
  received: number;
  coinCount: number;
  /** The positions in the block of the transactions that touch the script. */
  readonly positions: Set<number>;
}

/** For each script, how connecting the block changes it. */
export type ScriptDeltas = ReadonlyMap<string, Delta>;

/** Caches `scriptIndexHash`, the hash by which the indexes key a script, for the scripts of one block. */
export class ScriptHashCache {
  readonly #hashes = new Map<string, Buffer>();

  of(script: Buffer): Buffer {
    const text = hashKey(script);
    const known = this.#hashes.get(text);
    if (known) return known;
    const scriptHash = scriptIndexHash(script);
    this.#hashes.set(text, scriptHash);
    return scriptHash;
  }
}

export function* scriptDeltas(
  block: Block,
  spent: readonly (readonly Coin[])[],
  hashes: ScriptHashCache,
): Steps<ScriptDeltas> {
  const deltas = new Map<string, Delta>();
  const touch = (script: Buffer, position: number): Delta => {
    const scriptHash = hashes.of(script);
    const key = hashKey(scriptHash);
    const delta = deltas.get(key) ?? { scriptHash, balance: 0, received: 0, coinCount: 0, positions: new Set() };
    deltas.set(key, delta);
    delta.positions.add(position);
    return delta;
  };
  for (const [position, tx] of block.transactions.entries()) {
    for (const { script, value } of tx.outputs) {
      if (isUnspendable(script)) continue;
      const delta = touch(script, position);
      delta.balance += value;
      delta.received += value;
      delta.coinCount++;
    }
    for (const { script, value } of spent[position] ?? []) {
      const delta = touch(script, position);
      delta.balance -= value;
      delta.coinCount--;
    }
    if (shouldYieldAfter(position, tx)) yield;
  }
  return deltas;
}

export type Direction = "connect" | "disconnect";

export function* transactionRows(block: Block, height: number, direction: Direction): Generator<Operation> {
  let offset = HEADER_SIZE + compactSizeLength(block.transactions.length);
  for (const [position, tx] of block.transactions.entries()) {
    const key = transactionKey(txid(tx));
    yield direction === "connect"
      ? { type: "put", key, value: encodeTxPosition({ height, position, offset }) }
      : { type: "del", key };
    offset += totalSize(tx);
  }
}

/** `stored` holds the summaries as they are now, in the order of `deltas`. */
export function* scriptRows(
  block: Block,
  height: number,
  deltas: ScriptDeltas,
  stored: readonly (Buffer | undefined)[],
  direction: Direction,
): Generator<Operation> {
  const sign = direction === "connect" ? 1 : -1;
  let i = 0;
  for (const delta of deltas.values()) {
    yield summaryRow(delta, decodeSummary(stored[i++]), sign);
    for (const position of delta.positions) {
      const key = historyKey(delta.scriptHash, height, position);
      yield sign > 0 ? { type: "put", key, value: txid(block.transactions[position]!) } : { type: "del", key };
    }
  }
}

function summaryRow(delta: Delta, before: ScriptSummary, sign: 1 | -1): Operation {
  const key = summaryKey(delta.scriptHash);
  const after = {
    balance: before.balance + sign * delta.balance,
    received: before.received + sign * delta.received,
    coinCount: before.coinCount + sign * delta.coinCount,
    transactionCount: before.transactionCount + sign * delta.positions.size,
  };
  // Coins from a snapshot have no transactions here at first.
  return after.transactionCount === 0 && after.coinCount === 0
    ? { type: "del", key }
    : { type: "put", key, value: encodeSummary(after) };
}

const NOTHING = Buffer.alloc(0);

export function* scriptCoinRows(changes: CoinChanges, hashes: ScriptHashCache): Generator<Operation> {
  for (const [outpoint, { before, after }] of changes) {
    if (after) yield { type: "put", key: scriptCoinKey(hashes.of(after.script), outpoint), value: NOTHING };
    else if (before) yield { type: "del", key: scriptCoinKey(hashes.of(before.script), outpoint) };
  }
}
