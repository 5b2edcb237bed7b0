/** The names of all records, and which part of the program writes each. */
import type { Records } from "./records.ts";

const DIGITS = 15;

/** Pads the number with zeros, so that sorting by name also sorts by number. */
const numbered =
  (kind: string) =>
  (number: bigint): string =>
    `${kind}/${String(number).padStart(DIGITS, "0")}`;

export const recordNames = {
  /** The sequencers' private key. The first leader creates it or reads it from its Secret. */
  key: "key",
  /** The cap on a transaction's gas, recorded with the key. Rollups that began before there was one lack it. */
  maxTransactionGas: "max-transaction-gas",
  /** Why an operator has paused the sequencer, in UTF-8. Exists only while it is paused. */
  pause: "pause",
  /** The leaders that could not do their work (`leader/fitness.ts`). */
  givenUp: "given-up",
  /** A block's signature, by its height (`leader/seal.ts`). Written together with the block. */
  seal: numbered("seal"),
  /** Coins that an account receives from Bitcoin or from the network's beginning (`bridge/credits.ts`). */
  credit: numbered("credit"),
  /** The name and the genesis hash of the rollup's chain of Bitcoin, in UTF-8 (`bitcoin/same-chain.ts`). */
  bitcoinChain: "bitcoin-chain",
  /** The address for deposits on Bitcoin, in UTF-8. This record and the next eight belong to the bridge. */
  bridgeAddress: "bridge-address",
  /** How far the bridge has read Bitcoin's blocks (`bitcoin/follow.ts`). */
  bridgeTrail: "bridge-trail",
  /** One of the bridge's coins on Bitcoin, by `ID:INDEX`. */
  coin: (outpoint: string) => `coin/${outpoint}`,
  /** The number of the credit for a deposit, by the id of its transaction on Bitcoin. */
  deposit: (id: string) => `deposit/${id}`,
  /** Withdrawals that are paid by one transaction on Bitcoin (`bridge/payout.ts`). Counted from 1. */
  payout: numbered("payout"),
  /** Exists while a payout, by its record's name, spends a coin that Bitcoin has undone. */
  undone: (payout: string) => `undone/${payout}`,
  /** What is wrong with withdrawals, in UTF-8. Exists only while there is such a problem. */
  bridgeProblem: "bridge-problem",
  /** A payment on Bitcoin that no payout explains, by `ID:INDEX` of its output (`bridge/advances.ts`). */
  advance: (outpoint: string) => `advance/${outpoint}`,
  /** The number of the next withdrawal to pay, and the height from which to search for it. */
  nextWithdrawal: "next-withdrawal",
  /** The number of the next credit that a block will pay out. Written together with the block. */
  nextCredit: "next-credit",
  /** A batch, counted from 1 (`batch/batch.ts`). Written by the batch producer. */
  batch: numbered("batch"),
  /** The height up to which an operator wants all blocks in batches, without waiting for their time. */
  batchWanted: "batch-wanted",
  /** A batch's proof, by the number of the batch. Written by the proof coordinator. */
  proof: numbered("proof"),
  /** The transaction that paid the committer's first coins, on a test chain of Bitcoin (`bitcoin/test-coins.ts`). */
  testCoins: "test-coins",
  /** A batch's transactions on Bitcoin, by the number of the batch. Written by the committer. */
  commitment: numbered("commitment"),
  /** What the committer has seen on Bitcoin (`settlement/ledger.ts`). */
  settlement: "settlement",
  /** What prevents the committer from committing, in UTF-8. Exists only while there is such a problem. */
  settlementProblem: "settlement-problem",
} as const;

/** The highest number among the records of this kind; 0 if there are none. */
export function lastNumber(records: Records, kind: "batch" | "proof" | "commitment"): number {
  for (const [name] of records.list(`${kind}/`, { isReversed: true, limit: 1 })) return Number(numberOf(name));
  return 0;
}

/** The number in a record's name. */
export const numberOf = (name: string): bigint => BigInt(name.slice(name.indexOf("/") + 1));
