/**
 * Reports how far the rollup's batches are recorded on Bitcoin, from the records that every sequencer has. The
 * "committer" is the Bitcoin account that pays for this; its ledger lists its coins and mined transactions.
 */
import { areEqual, type Bytes } from "@coracle/evm";
import { batchOf } from "../batch/batch.ts";
import { lastProven } from "../batch/proof.ts";
import type { Bitcoin } from "../bitcoin/client.ts";
import { newestKey } from "../leader/rotation.ts";
import { lastNumber, recordNames, textIn } from "../records/names.ts";
import type { Records } from "../records/records.ts";
import { decodePair } from "./commit-reveal.ts";
import { committerWallet } from "./committer.ts";
import type { Finality } from "./finality.ts";
import {
  type Coin,
  type CommitterLedger,
  decodeLedger,
  heightOf,
  type MinedTransaction,
  usableCoins,
} from "./ledger.ts";
import { freeCoins } from "./pending-chain.ts";
import type { SignedTransaction } from "./sign.ts";

export interface SettlementStatus {
  /** Bitcoin's height when the committer last checked; 0 if it never has. */
  readonly bitcoinHeight: number;
  /** The numbers of the last batch with a proof, the last in a Bitcoin block, and the last with all confirmations. */
  readonly proven: number;
  readonly committed: number;
  readonly settled: number;
  /** In BTC, for all commitments so far. */
  readonly feesBtc: number;
  /** The coins that remain for more commitments. */
  readonly balanceBtc: number;
  /** What prevents the committer from committing. */
  readonly problem?: string;
}

const SATOSHIS_PER_BTC = 1e8;
const ATTEMPTS = 3;

/** A sequencer that prunes asks for the ledger with every block. It has up to 400 transactions, and seldom changes. */
let lastDecoded: { readonly bytes: Bytes; readonly ledger: CommitterLedger } | undefined;

export function recordedLedger(records: Records): CommitterLedger | undefined {
  const recorded = records.get(recordNames.settlement);
  if (!recorded) return undefined;
  if (!lastDecoded || !areEqual(lastDecoded.bytes, recorded)) {
    const bytes = Uint8Array.from(recorded);
    lastDecoded = { bytes, ledger: decodeLedger(bytes) };
  }
  return lastDecoded.ledger;
}

const lastSettledBatch = (ledger: CommitterLedger): bigint =>
  ledger.minedTransactions.findLast(({ height }) => heightOf(ledger) - height + 1 >= ledger.confirmations)?.batch ?? 0n;

/** The height of the last rollup block whose commitment has enough confirmations. Undefined if there is none. */
export function settledHeight(records: Records): bigint | undefined {
  const ledger = recordedLedger(records);
  return ledger && batchOf(records, lastSettledBatch(ledger))?.last;
}

export function recordedFinality(records: Records): Finality {
  const ledger = recordedLedger(records);
  const heightAfter = (batch = 0n): bigint => batchOf(records, batch)?.last ?? 0n;
  return {
    safe: heightAfter(ledger?.minedTransactions.at(-1)?.batch),
    finalized: heightAfter(ledger && lastSettledBatch(ledger)),
  };
}

export function settlementStatus(records: Records): SettlementStatus {
  const ledger = recordedLedger(records);
  const problem = textIn(records, recordNames.settlementProblem);
  const end = ledger?.minedTransactions.at(-1);
  const coins = ledger ? usableCoins(ledger, end).filter(({ spentAt }) => !spentAt) : [];
  return {
    bitcoinHeight: ledger ? heightOf(ledger) : 0,
    proven: Number(lastProven(records)),
    committed: Number(end?.batch ?? 0n),
    settled: ledger ? Number(lastSettledBatch(ledger)) : 0,
    feesBtc: Number(end?.fees ?? 0n) / SATOSHIS_PER_BTC,
    balanceBtc: Number(coins.reduce((sum, { value }) => sum + value, end?.value ?? 0n)) / SATOSHIS_PER_BTC,
    ...(problem && { problem }),
  };
}

/** The address to which coins for more commitments can be sent. */
export function committerAddress(records: Records): string | undefined {
  const chain = recordedLedger(records)?.chain;
  const key = newestKey(records);
  return chain && key && committerWallet(key, chain).address;
}

/** The last batch that is in a block of Bitcoin, or that has an unconfirmed single-batch commitment. */
export const lastCommitted = (records: Records): number =>
  Math.max(
    Number(lastNumber(records, "commitment")),
    Number(recordedLedger(records)?.minedTransactions.at(-1)?.batch ?? 0n),
  );

/** The transactions that the committer has signed since this mined one. */
function signedAfter(records: Records, last: MinedTransaction): readonly SignedTransaction[] {
  // `commitment/` has the transactions for single batches, `post/` those for spans of consecutive batches.
  const pairs = [
    ...records.list("commitment/", { after: recordNames.commitment(last.batch) }),
    ...records.list("post/", { after: recordNames.spanReveal(BigInt(last.spanReveals ?? 0)) }),
  ].map(([, value]) => decodePair(value));
  return pairs.flatMap(({ commit, reveal }) => (commit ? [commit, reveal] : [reveal]));
}

/** The ids of the committer's last mined transaction, and of those that it has signed since. */
function newestTransactions(records: Records): readonly string[] {
  const last = recordedLedger(records)?.minedTransactions.at(-1);
  return last ? [last.txid, ...signedAfter(records, last).map(({ id }) => id)] : [];
}

/** The committer's coins that no commitment spends: its reserve, and recent top-ups. */
export function spareCoins(records: Records): readonly Coin[] {
  const ledger = recordedLedger(records);
  const last = ledger?.minedTransactions.at(-1);
  return ledger && last ? freeCoins(ledger, last, signedAfter(records, last)) : [];
}

/**
 * Each transaction of the committer spends the first output of the one before. So if one of those that the records have is
 * unspent, in blocks and in the mempool, there is no later one. After a restore, the ledger may take hours to show that.
 */
export async function knowsLastCommitment(records: Records, bitcoin: Pick<Bitcoin, "isSpent">): Promise<boolean> {
  // The committer may send a further transaction while the node is asked.
  for (let attempt = 0; attempt < ATTEMPTS; attempt++)
    for (const txid of newestTransactions(records)) if (!(await bitcoin.isSpent({ txid, index: 0 }))) return true;
  return false;
}
