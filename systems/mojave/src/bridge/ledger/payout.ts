/** Stores and loads payouts: the Bitcoin transactions that spend the bridge's coins. */
import { type Bytes, decodeRlp, encodeRlp, fromInteger, toInteger } from "@coracle/evm";
import { Address, type NETWORK, OutScript } from "@scure/btc-signer";
import { decodeLocator } from "../../bitcoin/follow.ts";
import { lastNumber, recordNames } from "../../records/names.ts";
import type { Records } from "../../records/records.ts";
import { coinAt, isUnspent, oldestOf, putCoin } from "./coins.ts";
import type { Draft } from "./draft.ts";

export interface Payout {
  /** The numbers of the withdrawals that it pays. A consolidation has none. */
  readonly numbers: readonly bigint[];
  /** The height of the rollup's block that contains the first of them. */
  readonly height: bigint;
  /** The signed transaction: the version that was confirmed, or else the newest. */
  readonly transaction: Bytes;
  /** The coins that it spends, as `ID:INDEX`. Earlier versions empty this when they abandon the payout. */
  readonly spends: readonly string[];
  /** In satoshis per virtual byte. */
  readonly feeRate: number;
}

export interface NamedPayout extends Payout {
  /** The name of its record. */
  readonly name: string;
}

/** Bitcoin's nodes relay every output of at least this amount, whatever its script. */
export const DUST = 546n;

/** How many payouts to read before yielding to the event loop. One may have thousands of inputs. */
export const PAYOUTS_AT_ONCE = 10;

/** Undefined if the text is not an address of this network. */
export function scriptOf(address: string, network: typeof NETWORK): Bytes | undefined {
  try {
    return OutScript.encode(Address(network).decode(address.trim()));
  } catch {
    return undefined;
  }
}

export const encodePayout = ({ numbers, height, transaction, spends, feeRate }: Payout): Bytes =>
  encodeRlp([
    numbers,
    height,
    transaction,
    spends.map((outpoint) => Buffer.from(outpoint)),
    Math.round(feeRate * 1000),
  ]);

export function decodePayout(bytes: Bytes): Payout {
  const [numbers, height, transaction, spends, feeRate] = decodeRlp(bytes) as [Bytes[], Bytes, Bytes, Bytes[], Bytes];
  return {
    numbers: numbers.map(toInteger),
    height: toInteger(height),
    transaction,
    spends: spends.map((outpoint) => Buffer.from(outpoint).toString()),
    feeRate: Number(toInteger(feeRate)) / 1000,
  };
}

export function payoutIn(records: Records, name: string): NamedPayout | undefined {
  const found = records.get(name);
  return found && { name, ...decodePayout(found) };
}

export const PENDING = recordNames.pending("");

/** The height of the last block of Bitcoin that the bridge has read. */
export function scannedHeight(records: Records): number {
  const locator = records.get(recordNames.bridgeLocator);
  return locator ? decodeLocator(locator)[0].height : 0;
}

export const markPending = (draft: Draft, name: string): void =>
  draft.set(recordNames.pending(name), fromInteger(BigInt(scannedHeight(draft))));

/** The Bitcoin height that the bridge had read when this payout became pending. Undefined if it is not pending. */
export function pendingSince(records: Records, name: string): number | undefined {
  const found = records.get(recordNames.pending(name));
  return found && Number(toInteger(found));
}

/** The payouts that lack confirmations, oldest first. There is more than one only after a deep reorganisation. */
export const pendingPayouts = (records: Records): readonly NamedPayout[] =>
  [...records.list(PENDING)].flatMap(([name]) => payoutIn(records, name.slice(PENDING.length)) ?? []);

/** The number of the last payout; 0 if there is none. */
export const lastPayout = (records: Records): bigint => lastNumber(records, "payout");

/**
 * Abandons a payout, so that another pays its withdrawals. Anybody may have kept its bytes, so one of its coins becomes
 * the anchor, which the next payout must spend.
 */
export function dropPayout(draft: Draft, name: string, spends: readonly string[]): void {
  draft.delete(name);
  draft.delete(recordNames.pending(name));
  const coins = spends.map((outpoint) => coinAt(draft, outpoint)).filter(isUnspent);
  if (coins.length > 0 && !coins.some(({ isAnchor }) => isAnchor))
    putCoin(draft, { ...oldestOf(coins), isAnchor: true });
}
