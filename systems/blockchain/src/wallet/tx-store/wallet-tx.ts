/** A wallet's record of a transaction. It has only the fields needed later, since a miner's wallet has many. */
import type { Reward } from "../../chain/reward-types.ts";
import { hashKey } from "../../primitives/hash.ts";
import { isCoinbase, outPointKey, type Transaction, totalValue, txid, wtxid } from "../../primitives/transaction.ts";
import type { OwnedScript } from "../keys/key-pool.ts";

/** An output that pays us. */
export interface Credit {
  readonly vout: number;
  readonly value: number;
  readonly owner: OwnedScript;
}

/** An output that pays others. */
export interface Payout {
  readonly vout: number;
  readonly value: number;
  readonly script: Buffer;
}

export interface BlockPosition {
  readonly hash: Buffer;
  readonly height: number;
  readonly time: number;
  readonly index: number;
}

/** What a person or a fee bump recorded about a transaction. */
export interface TxNote {
  readonly comment?: string | undefined;
  /** Transaction ids, as text. */
  readonly replaces?: string | undefined;
  readonly replacedBy?: string | undefined;
}

export interface WalletTx {
  /** The `hashKey` of the transaction's id. */
  readonly key: string;
  readonly txid: Buffer;
  readonly isCoinbase: boolean;
  readonly credits: readonly Credit[];
  readonly payouts: readonly Payout[];
  /** The `outPointKey` of every input. Empty for a coinbase. */
  readonly inputs: readonly string[];
  /** The `hashKey` of each transaction that it spends from, without duplicates. */
  readonly parents: readonly string[];
  readonly outputValue: number;
  readonly replaceable: boolean;
  /** When it was first seen, in seconds since 1970. */
  readonly received: number;
  /** The `hashKey` of the transaction's id with its witnesses. */
  witnessKey: string;
  /** Kept while the transaction is in no block, since nobody else may have it. */
  transaction: Transaction | undefined;
  block: BlockPosition | undefined;
  inPool: boolean;
  abandoned: boolean;
  /** The heights, by `hashKey`, of blocks that double-spend one of its inputs. Undefined if none, as is usual. */
  conflicts: Map<string, number> | undefined;
  note: TxNote;
}

export interface OwnCoin {
  readonly outpoint: string;
  readonly wtx: WalletTx;
  readonly credit: Credit;
}

export type TxState = "confirmed" | "mempool" | "inactive" | "conflicted" | "abandoned";

/** How an event changed a transaction. Passed to listeners. */
export interface TxChange {
  readonly wtx: WalletTx;
  readonly kind: "payment" | "confirmed" | "unconfirmed" | "dropped";
}

/** BIP 125: a transaction is replaceable if any input has a lower sequence number than this. */
const FIRST_FINAL_SEQUENCE = 0xfffffffe;

/** Shared by all transactions whose lists are empty. */
const nothing: readonly never[] = [];
export const noNote: TxNote = {};

/** Whether a credit is change: it pays to a branch for change, and we paid for the transaction. */
export const isChange = ({ owner }: Credit, debit: number): boolean => debit > 0 && owner.branch.isChange;

/** The parent's key: the first 32 characters of an outpoint's key. */
export const parentOf = (outpoint: string): string => outpoint.slice(0, 32);

/**
 * Copies bytes into memory of their own. Data from a block is a view of the whole block, and `Buffer.from` uses a slab
 * of 8 KiB that other buffers share. Either would stay in memory as long as the transaction.
 */
export function copyBytes(bytes: Buffer): Buffer {
  const own = Buffer.allocUnsafeSlow(bytes.length);
  bytes.copy(own);
  return own;
}

export function walletTxOf(
  transaction: Transaction,
  ownerOf: (script: Buffer) => OwnedScript | undefined,
  received: number,
): WalletTx {
  const credits: Credit[] = [];
  const payouts: Payout[] = [];
  for (const [vout, { value, script }] of transaction.outputs.entries()) {
    const owner = ownerOf(script);
    if (owner) credits.push({ vout, value, owner });
    else payouts.push({ vout, value, script: copyBytes(script) });
  }
  const coinbase = isCoinbase(transaction);
  const inputs = coinbase ? nothing : transaction.inputs.map(({ prevout }) => outPointKey(prevout));
  const id = copyBytes(txid(transaction));
  return {
    key: hashKey(id),
    txid: id,
    isCoinbase: coinbase,
    credits,
    // A coinbase's outputs to others are not payments by us.
    payouts: coinbase ? nothing : payouts,
    inputs,
    parents: coinbase ? nothing : [...new Set(inputs.map(parentOf))],
    outputValue: totalValue(transaction.outputs),
    replaceable: transaction.inputs.some(({ sequence }) => sequence < FIRST_FINAL_SEQUENCE),
    received,
    witnessKey: hashKey(wtxid(transaction)),
    transaction: undefined,
    block: undefined,
    inPool: false,
    abandoned: false,
    conflicts: undefined,
    note: noNote,
  };
}

/** What `walletTxOf` and the confirmation would make of the reward's coinbase. */
export const rewardTxOf = (reward: Reward, owner: OwnedScript): WalletTx => ({
  key: hashKey(reward.txid),
  txid: reward.txid,
  isCoinbase: true,
  credits: [{ vout: reward.vout, value: reward.value, owner }],
  payouts: nothing,
  inputs: nothing,
  parents: nothing,
  outputValue: reward.value,
  replaceable: false,
  received: reward.blockTime,
  witnessKey: hashKey(reward.wtxid),
  transaction: undefined,
  block: { hash: reward.blockHash, height: reward.height, time: reward.blockTime, index: 0 },
  inPool: false,
  abandoned: false,
  conflicts: undefined,
  note: noNote,
});

export const outpointAt = ({ txid: hash }: WalletTx, index: number): string => outPointKey({ hash, index });
