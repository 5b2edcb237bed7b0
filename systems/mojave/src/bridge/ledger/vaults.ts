/**
 * A vault is an address at which the bridge keeps its coins: the sequencers' key, or a multisig of signers. At each
 * point of Bitcoin's chain exactly one vault takes deposits: the first, until a transaction (a "move") names the
 * next (`payout-tag.ts`). So Bitcoin alone says which it is, and only who can spend the coins can change it.
 */
import { areEqual, type Bytes } from "@coracle/evm";
import { recordNames, textIn } from "../../records/names.ts";
import type { Records } from "../../records/records.ts";
import type { Coin, CoinOrder } from "./coins.ts";
import type { Draft } from "./draft.ts";
import type { UnsignedTransaction } from "./plan.ts";

export interface Vault {
  readonly address: string;
  readonly script: Bytes;
  /** The size of an input that spends one of its coins, in virtual bytes. */
  readonly inputSize: number;
  /** Undefined if the sequencers' key spends the coins. */
  readonly quorum?: Quorum;
}

export interface Quorum {
  readonly threshold: number;
  /** X-only public keys in hex, in the order of the script. */
  readonly keys: readonly string[];
  readonly leaf: Bytes;
  readonly controlBlock: Bytes;
}

/** How the coins at a script are spent. */
export interface SpendInfo extends Pick<Vault, "script" | "quorum"> {
  /** What the sequencers' key is tweaked with, for an account's address without a quorum. */
  readonly tweak?: Bytes;
}

/** Where an unswept coin is: at a vault's address in this block, or at an account's address of the n-th vault. */
export type CoinSource =
  { readonly height: number } | { readonly vault: number; readonly account: string; readonly satoshis: string };

/** All that signers are told of a transaction. They plan it themselves. */
export interface SigningProposal {
  readonly kind: "payout" | "merge" | "move" | "child" | "forward" | "refund";
  /** The withdrawals that it pays, or the one for which it consolidates coins. */
  readonly numbers: readonly number[];
  /** The unswept coin that it spends, as `ID:INDEX`, or the txid of the deposit that it refunds. */
  readonly coin?: string;
  /** For a child that pays for a payout (`child-proposal.ts`). */
  readonly child?: string;
  readonly source?: CoinSource;
  readonly feeRate: number;
}

export interface Vaults {
  /** Oldest first. Coins are moved to the last one. */
  readonly list: readonly [Vault, ...Vault[]];
  /** Rejects with `refused` if too few signers sign. */
  sign(transaction: UnsignedTransaction, proposal: SigningProposal): Promise<Bytes>;
}

export interface VaultCoins {
  /** The unspent coins of all vaults. */
  readonly coins: readonly Coin[];
  /** The script of the vault that takes deposits. */
  readonly vaultScript: Bytes;
  /** The change output of the bridge's last transaction, as `ID:INDEX`. Undefined before the first. */
  readonly head: string | undefined;
}

export const vaultWith = (vaults: readonly Vault[], script: Bytes): Vault | undefined =>
  vaults.find((vault) => areEqual(vault.script, script));

/** `first` is the script with which the bridge began. */
export const isAt = (coin: Coin, script: Bytes, first: Bytes): boolean => areEqual(coin.script ?? first, script);

/** The scripts of the vaults after the first, oldest first. */
export const rotatedScripts = (records: Records): readonly Bytes[] =>
  Array.from(records.list("vault/"), ([, script]) => script);

/** The script that takes deposits now. `first` is the one with which the bridge began. */
export const activeScript = (records: Records, first: Bytes): Bytes => rotatedScripts(records).at(-1) ?? first;

/** Signers treat all withdrawals below this number as completed. The move from the sequencers' key names it. */
export const firstForSigners = (records: Records): bigint => BigInt(textIn(records, recordNames.firstForSigners) ?? 0);

export function lastChangeIn(records: Records): string | undefined {
  for (const [, head] of records.list("head/", { isReversed: true, limit: 1 })) return Buffer.from(head).toString();
  return undefined;
}

export function undoVaults(draft: Draft, height: number): void {
  // "~" sorts after all digits, so this lists the records above `height`.
  for (const kind of ["head", "vault"] as const)
    for (const [name] of [...draft.list(`${kind}/`, { after: `${recordNames[kind](BigInt(height))}~` })])
      draft.delete(name);
}

/** Whether spending these coins extends the bridge's chain of transactions, so that the change is the next head. */
export const extendsPayoutChain = (head: string | undefined, spent: readonly Coin[]): boolean =>
  head === undefined || spent.some(({ outpoint }) => outpoint === head);

const byName = (a: Coin, b: Coin): number => (a.outpoint < b.outpoint ? -1 : 1);
const largestFirst = (a: Coin, b: Coin): number => Number(b.satoshis - a.satoshis) || byName(a, b);
const isOlder = (a: Coin, b: Coin): boolean => (a.height - b.height || byName(a, b)) < 0;

export interface VaultCoinOrder extends CoinOrder {
  /** The coins that are still in earlier vaults, largest first. */
  readonly unmoved: readonly Coin[];
}

/**
 * The coin order that the leader and all signers use. First comes the head (the last change output), or the oldest coin
 * while there is none. So all transactions form one chain, and of two that spend the same head, at most one confirms.
 */
export function vaultCoinOrder({ coins, vaultScript, head }: VaultCoins, first: Bytes): VaultCoinOrder {
  const sorted = coins.toSorted(largestFirst);
  const isActive = (coin: Coin) => isAt(coin, vaultScript, first);
  const [current, unmoved] = [sorted.filter(isActive), sorted.filter((coin) => !isActive(coin))];
  const oldest = () => current.reduce((a, b) => (isOlder(b, a) ? b : a), current[0] as Coin);
  const anchor = head === undefined ? oldest() : current.find(({ outpoint }) => outpoint === head);
  if (!anchor) return { coins: [], required: 0, unmoved };
  return { coins: [anchor, ...current.filter((coin) => coin !== anchor)], required: 1, unmoved };
}
