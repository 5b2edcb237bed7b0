/**
 * Checks scripts. The transactions of a block are checked in parallel on worker threads. A single small transaction is
 * checked in the calling thread, since using another would cost about as much as the check.
 */
import { availableParallelism } from "node:os";
import { hashText } from "../primitives/hash.ts";
import { type Transaction, type TxOutput, totalSize, txid } from "../primitives/transaction.ts";
import { consensusFlags } from "../script/flags.ts";
import type { ScriptError } from "../script/script-error.ts";
import { checkJobs, encodeBatch, type FailedInput, type ScriptJob } from "./script-batch.ts";
import { ScriptCache } from "./script-cache.ts";
import { ScriptPool } from "./script-pool.ts";

export interface VerifierOptions {
  /** The number of worker threads. Default: the number of cores. With 0, the calling thread checks everything. */
  readonly threads?: number;
  /** How many valid transactions to remember. Default: 100,000, which take about 12 MB. */
  readonly cacheEntries?: number;
}

/** A transaction and the outputs that it spends, in the order of its inputs. */
export interface SpendingTransaction {
  readonly tx: Transaction;
  readonly spent: readonly TxOutput[];
}

/** The first input whose script is invalid. */
export interface InvalidScript {
  readonly txid: Buffer;
  readonly input: number;
  readonly error: ScriptError;
}

export interface Verifier {
  /**
   * Resolves with undefined if all scripts are valid. Set `remember` for transactions of the mempool: they are then not
   * checked again when a block contains them.
   */
  verify(
    transactions: readonly SpendingTransaction[],
    options?: { readonly flags?: number; readonly remember?: boolean },
  ): Promise<InvalidScript | undefined>;
  /**
   * Checks one transaction synchronously in the calling thread. The mempool needs this, since its answer must match the
   * current tip.
   *
   * Call `verify` with `remember` first if the transaction exceeds `INLINE_BYTES`; this call then finds it in the
   * cache. Otherwise it could block the thread for a second.
   */
  verifyNow(
    transaction: SpendingTransaction,
    options?: { readonly flags?: number; readonly remember?: boolean },
  ): InvalidScript | undefined;
  /** Ends the threads. Idempotent. */
  close(): Promise<void>;
}

/** Up to this many bytes of transactions are checked in the calling thread: a few milliseconds at worst. */
export const INLINE_BYTES = 1000;
/**
 * The number of inputs in a batch. They take a few milliseconds, so that all threads finish at about the same time and
 * the cost of messages is negligible.
 */
const INPUTS_PER_BATCH = 64;
/**
 * One transaction is split into at most this many parts. Each part contains the whole transaction, since the signature
 * hashes cover all of it.
 */
const MAX_JOBS_PER_TRANSACTION = 8;

export function createVerifier(options: VerifierOptions = {}): Verifier {
  const threads = options.threads ?? availableParallelism();
  const cache = new ScriptCache(options.cacheEntries ?? 100_000);
  const pool = new ScriptPool(threads);
  return {
    async verify(transactions, { flags = consensusFlags, remember = false } = {}) {
      const unknown = transactions.filter(({ tx }) => !cache.has(tx, flags));
      const failed = await check(unknown, flags, threads > 0 ? pool : undefined);
      if (failed !== undefined) return toInvalidScript(unknown, failed);
      if (remember) for (const { tx } of unknown) cache.add(tx, flags);
      return undefined;
    },
    verifyNow(transaction, { flags = consensusFlags, remember = false } = {}) {
      if (cache.has(transaction.tx, flags)) return undefined;
      const failed = checkJobs(jobsOf([transaction]), flags);
      if (failed !== undefined) return toInvalidScript([transaction], failed);
      if (remember) cache.add(transaction.tx, flags);
      return undefined;
    },
    close: () => pool.close(),
  };
}

const toInvalidScript = (
  transactions: readonly SpendingTransaction[],
  { txIndex, input, error }: FailedInput,
): InvalidScript => ({
  txid: txid((transactions[txIndex] as SpendingTransaction).tx),
  input,
  error,
});

/** Says for people which script fails, and why. */
export const invalidScriptText = ({ txid: id, input, error }: InvalidScript): string =>
  `${error} in input ${input} of ${hashText(id)}`;

async function check(
  transactions: readonly SpendingTransaction[],
  flags: number,
  pool: ScriptPool | undefined,
): Promise<FailedInput | undefined> {
  const bytes = transactions.reduce((sum, { tx }) => sum + totalSize(tx), 0);
  if (pool === undefined || bytes <= INLINE_BYTES) return checkJobs(jobsOf(transactions), flags);
  let failed: FailedInput | undefined;
  const results = batchesOf(transactions).map(async (batch) => {
    // Once an input has failed, send empty batches: the remaining checks cannot change the result.
    const result = await pool.run(() => encodeBatch(failed === undefined ? batch : [], flags), batchBytes(batch));
    if (result !== undefined && (failed === undefined || isBefore(result, failed))) failed = result;
  });
  await allSettled(results);
  return failed;
}

/** Waits for all, then throws if one failed. So none of them is still running when the caller continues. */
async function allSettled(all: readonly Promise<void>[]): Promise<void> {
  const results = await Promise.allSettled(all);
  const rejected = results.find((result) => result.status === "rejected");
  if (rejected !== undefined) throw rejected.reason;
}

const isBefore = (a: FailedInput, b: FailedInput): boolean =>
  a.txIndex < b.txIndex || (a.txIndex === b.txIndex && a.input < b.input);

const batchBytes = (batch: readonly ScriptJob[]): number => batch.reduce((sum, { tx }) => sum + totalSize(tx), 0);

function* jobsOf(transactions: readonly SpendingTransaction[]): Generator<ScriptJob> {
  for (const [txIndex, { tx, spent }] of transactions.entries()) {
    const size = Math.max(INPUTS_PER_BATCH, Math.ceil(tx.inputs.length / MAX_JOBS_PER_TRANSACTION));
    for (let from = 0; from < tx.inputs.length; from += size) {
      yield { tx, spent, txIndex, fromInput: from, toInput: Math.min(from + size, tx.inputs.length) };
    }
  }
}

function batchesOf(transactions: readonly SpendingTransaction[]): ScriptJob[][] {
  const batches: ScriptJob[][] = [];
  let room = 0;
  for (const job of jobsOf(transactions)) {
    const inputs = job.toInput - job.fromInput;
    if (inputs > room) {
      batches.push([]);
      room = INPUTS_PER_BATCH;
    }
    (batches.at(-1) as ScriptJob[]).push(job);
    room -= inputs;
  }
  return batches;
}
