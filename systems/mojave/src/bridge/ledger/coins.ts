/** The bridge's UTXO set ("coins"), as of the last Bitcoin block with enough confirmations. */

import { type Bytes, decodeRlp, encodeRlp, toInteger } from "@coracle/evm";
import { recordNames } from "../../records/names.ts";
import type { Records } from "../../records/records.ts";
import { type Draft, PRESENT, walk, type YieldNow } from "./draft.ts";
import type { SpendInfo } from "./vaults.ts";

export interface Coin {
  /** `ID:INDEX` of the output on Bitcoin. */
  readonly outpoint: string;
  readonly satoshis: bigint;
  readonly height: number;
  readonly spentAt?: number | undefined;
  /** Whether the next payout must spend it. See `anchorsFirst`. */
  readonly isAnchor?: boolean;
  /** The script of its vault. Default: the one with which the bridge began. */
  readonly script?: Bytes;
  /** Only for the input of a forward or a refund, which may be at an account's address. Never stored. */
  readonly spendInfo?: SpendInfo;
}

/** No reorganisation has ever been this deep, so the records of coins that were spent earlier are deleted. */
export const FINAL_AFTER = 1_000;
const MAX_FORGOTTEN_AT_ONCE = 5_000;

export const COINS = recordNames.coin("");

export function decodeCoin(name: string, value: Bytes): Coin {
  const fields = decodeRlp(value) as Bytes[];
  const [satoshis, height, spentAt, isAnchor] = fields.slice(0, 4).map(toInteger);
  return {
    outpoint: name.slice(COINS.length),
    satoshis: satoshis as bigint,
    height: Number(height),
    spentAt: spentAt ? Number(spentAt) : undefined,
    isAnchor: Boolean(isAnchor),
    ...(fields[4] && { script: fields[4] }),
  };
}

export function coinAt(records: Records, outpoint: string): Coin | undefined {
  const name = recordNames.coin(outpoint);
  const found = records.get(name);
  return found && decodeCoin(name, found);
}

export const isUnspent = (coin: Coin | undefined): coin is Coin => coin !== undefined && coin.spentAt === undefined;

/** Adds or changes a coin. */
export function putCoin(draft: Draft, { outpoint, satoshis, height, spentAt, isAnchor, script }: Coin): void {
  removeCoin(draft, outpoint);
  const fields = [satoshis, height, spentAt ?? 0, isAnchor ? 1 : 0];
  draft.set(recordNames.coin(outpoint), encodeRlp(script ? [...fields, script] : fields));
  if (spentAt === undefined) draft.totals.held += satoshis;
  else draft.set(recordNames.spent(spentAt, outpoint), PRESENT);
}

export function removeCoin(draft: Draft, outpoint: string): void {
  const coin = coinAt(draft, outpoint);
  if (!coin) return;
  draft.delete(recordNames.coin(outpoint));
  if (coin.spentAt === undefined) draft.totals.held -= coin.satoshis;
  else draft.delete(recordNames.spent(coin.spentAt, outpoint));
}

/** Deletes the coins that were spent more than `FINAL_AFTER` blocks before this height. */
export function forgetSpent(draft: Draft, height: number): void {
  if (height <= FINAL_AFTER) return;
  const after = recordNames.spent(height - FINAL_AFTER, "");
  for (const [name] of [...draft.list("spent/", { after, isReversed: true, limit: MAX_FORGOTTEN_AT_ONCE })]) {
    const outpoint = name.slice(after.length);
    if (!isUnspent(coinAt(draft, outpoint))) removeCoin(draft, outpoint);
    draft.delete(name);
  }
}

const largestFirst = (a: Coin, b: Coin): number => (a.satoshis > b.satoshis ? -1 : a.satoshis < b.satoshis ? 1 : 0);

/** The unspent coins, largest first. Reads all of them without yielding to the event loop. */
export const coinsIn = (records: Records): readonly Coin[] =>
  Array.from(records.list(COINS), ([name, value]) => decodeCoin(name, value))
    .filter(isUnspent)
    .sort(largestFirst);

export async function unspentCoins(records: Records, yieldNow: YieldNow): Promise<readonly Coin[]> {
  const coins: Coin[] = [];
  await walk({ records, yieldNow }, COINS, (name, value) => {
    const coin = decodeCoin(name, value);
    if (isUnspent(coin)) coins.push(coin);
  });
  return coins;
}

/** Coins in the order in which a payout takes them. It must take the first `required`. */
export interface CoinOrder {
  readonly coins: readonly Coin[];
  readonly required: number;
}

/**
 * Orders the coins: first the anchors, which the next payout must spend, then the others by size. The anchor is the
 * previous payout's change, or the oldest coin for the first payout. So two payouts built on the same state of Bitcoin
 * conflict, and only one can be confirmed, even if a restore lost one or it was abandoned after a reorganisation.
 */
export async function anchorsFirst(records: Records, yieldNow: YieldNow): Promise<CoinOrder> {
  const anchors: Coin[] = [];
  const others: Coin[] = [];
  for (const coin of await unspentCoins(records, yieldNow)) (coin.isAnchor ? anchors : others).push(coin);
  if (anchors.length === 0 && others.length > 0) anchors.push(...others.splice(others.indexOf(oldestOf(others)), 1));
  return { coins: anchors.concat(others.sort(largestFirst)), required: anchors.length };
}

/**
 * An earlier version's payout spends the coin that was the largest at the time. To conflict with such a payout that a
 * restore has lost, this also requires the coins that were most recently the largest, up to `maxRequired` in all.
 */
export function withFormerLargest({ coins, required }: CoinOrder, maxRequired: number): CoinOrder {
  const [first, rest] = [coins.slice(0, required), [] as Coin[]];
  let height = Number.POSITIVE_INFINITY;
  for (const coin of coins.slice(required)) {
    (coin.height < height && first.length < maxRequired ? first : rest).push(coin);
    height = Math.min(height, coin.height);
  }
  return { coins: first.concat(rest), required: first.length };
}

/** The coin from the lowest block. */
export const oldestOf = (coins: readonly Coin[]): Coin => coins.reduce((a, b) => (b.height < a.height ? b : a));

export const sumOf = (amounts: readonly { readonly satoshis: bigint }[]): bigint =>
  amounts.reduce((sum, { satoshis }) => sum + satoshis, 0n);
