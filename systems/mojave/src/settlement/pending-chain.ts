/**
 * Finds the recorded, unconfirmed commit and reveal transactions that continue the committer's chain of mined ones
 * (`ledger.ts`). Other recorded pairs are obsolete, and are signed again when they are next in the chain.
 */
import type { Outpoint } from "../bitcoin/block.ts";
import { recordNames } from "../records/names.ts";
import type { CommitRevealPair } from "./commit-reveal.ts";
import type { Commitment } from "./commitment.ts";
import { type Coin, type CommitterLedger, heightOf, isSameOutpoint, usableCoins } from "./ledger.ts";
import { advance, type CommitmentProgress, NO_PROGRESS, progressOf } from "./progress.ts";
import { type Envelope, type SignedTransaction, type SpendableOutput, type Wallet, walletAt } from "./sign.ts";

/** The output that the next transaction spends. `commitScript` is set if it belongs to a commit. */
export interface ChainEnd extends SpendableOutput, CommitmentProgress {}

/** What a commit and its reveal publish. */
export interface Inscription extends Envelope {
  readonly commitment: Commitment;
}

export interface SignedInscription {
  readonly inscription: Inscription;
  readonly pair: CommitRevealPair;
}

export interface PendingInscription extends SignedInscription {
  /** The output that the pair continues from. Undefined if it spends only other coins. */
  readonly from: ChainEnd | undefined;
  /** The transactions of the pair that are not in a block. */
  readonly waiting: readonly SignedTransaction[];
}

export interface PendingChain {
  readonly entries: readonly PendingInscription[];
  readonly end: ChainEnd | undefined;
  /** Whether further recorded pairs exceed the mempool's ancestor limit. That happens after a reorganisation. */
  readonly hasMore: boolean;
}

/** Bitcoin Core accepts chains of up to 25 unconfirmed transactions and 101,000 virtual bytes. */
const MAX_WAITING = 24;
export const MAX_WAITING_SIZE = 101_000;

/** Whether nodes accept one more pair of this many virtual bytes. */
export function hasRoom({ entries }: Pick<PendingChain, "entries">, size: number): boolean {
  const waiting = entries.flatMap((entry) => entry.waiting);
  return waiting.length + 2 <= MAX_WAITING && sizeOf(waiting) + size <= MAX_WAITING_SIZE;
}

export const sizeOf = (transactions: readonly SignedTransaction[]): number =>
  transactions.reduce((sum, { size }) => sum + size, 0);

/** The names of the records that may have the next pair. Recording one of them deletes the other. */
export const namesAfter = ({ batch, spanReveals = 0 }: CommitmentProgress = NO_PROGRESS) => ({
  single: recordNames.commitment(batch + 1n),
  span: recordNames.spanReveal(BigInt(spanReveals + 1)),
});

/** `recordedAfter` returns what those records have. */
export function pendingChainOf(
  ledger: CommitterLedger,
  recordedAfter: (end: ChainEnd | undefined) => readonly SignedInscription[],
  wallet: Wallet,
): PendingChain {
  const entries: PendingInscription[] = [];
  for (let end = endOf(ledger, wallet); ;) {
    const [entry]: readonly PendingInscription[] = recordedAfter(end).flatMap((recorded) => {
      const waiting = unconfirmedOf(recorded.pair, end, ledger);
      return waiting ? [{ ...recorded, from: end, waiting }] : [];
    });
    if (!entry) return { entries, end, hasMore: false };
    if (entries.length > 0 && !hasRoom({ entries }, sizeOf(entry.waiting))) return { entries, end, hasMore: true };
    entries.push(entry);
    const { id: txid, value } = entry.pair.reveal;
    end = { txid, index: 0, value, ...advance(end ?? NO_PROGRESS, entry.inscription.commitment, () => true) };
  }
}

function endOf({ minedTransactions }: CommitterLedger, wallet: Wallet): ChainEnd | undefined {
  const last = minedTransactions.at(-1);
  if (!last) return undefined;
  const { txid, value, script, leaf } = last;
  const isCommit = !Buffer.from(script).equals(walletAt(wallet, last.generation).script);
  return { txid, index: 0, value, ...progressOf(last), ...(isCommit && { commitScript: script, leaf }) };
}

/** Undefined if the pair does not continue from this end. */
function unconfirmedOf(
  { commit, reveal }: CommitRevealPair,
  end: ChainEnd | undefined,
  { coins }: CommitterLedger,
): readonly SignedTransaction[] | undefined {
  const unspent = (input: Outpoint) => coins.find((coin) => !coin.spentAt && isSameOutpoint(coin, input));
  // The sums differ if a coin is gone, or if release 0.1.0, which assumes one input, has bumped a reveal with more.
  const isFundedBy = ({ value }: { readonly value: bigint }) =>
    reveal.inputs.slice(1).reduce((sum, input) => sum + (unspent(input)?.value ?? 0n), value) ===
    reveal.value + reveal.fee;
  if (end?.commitScript && spendsFirst(reveal, end)) return isFundedBy(end) ? [reveal] : undefined;
  if (!commit || (end && !spendsFirst(commit, end))) return undefined;
  if (!spendsFirst(reveal, { txid: commit.id, index: 0 })) return undefined;
  const others = commit.inputs.slice(end ? 1 : 0);
  return others.every(unspent) && isFundedBy(commit) ? [commit, reveal] : undefined;
}

/** Whether the transaction's first input spends this output. */
const spendsFirst = ({ inputs: [first] }: SignedTransaction, end: Outpoint): boolean =>
  first !== undefined && isSameOutpoint(first, end);

/** The number of blocks after which a mined coin can be spent. */
const MATURITY = 100;

export const isSpendable = (ledger: CommitterLedger, coin: Coin, confirmations = ledger.confirmations): boolean =>
  heightOf(ledger) - coin.height + 1 >= Math.max(confirmations, coin.isCoinbase ? MATURITY : 1);

/** The mined coins that can be spent after this point of the commitment chain, and that these transactions leave. */
export function freeCoins(
  ledger: CommitterLedger,
  after: CommitmentProgress | undefined,
  unconfirmed: readonly SignedTransaction[],
): readonly Coin[] {
  const inputs = unconfirmed.flatMap((transaction) => transaction.inputs);
  return usableCoins(ledger, after).filter(
    (coin) => !coin.spentAt && isSpendable(ledger, coin, 1) && !inputs.some((input) => isSameOutpoint(input, coin)),
  );
}
