/**
 * Submits users' transactions to the replicated log. The leader checks them, adds them to its pool and proposes them. A
 * standby forwards them to the leader. Both retry while there is no leader.
 */

import { pause } from "@coracle/base/async";
import {
  type Address,
  areEqual,
  type Bytes,
  type ChainNode,
  EMPTY,
  EvmError,
  keccak256,
  PoolError,
  type Transaction,
  toInteger,
} from "@coracle/evm";
import type { ReplicatedLog } from "@coracle/lease-log";
import { hasContract } from "../bridge/withdrawals/preconditions.ts";
import { WITHDRAWALS_ADDRESS } from "../bridge/withdrawals/withdrawals.ts";
import { codeOf, MojaveError, messageOf } from "../errors.ts";
import type { SubmitResult } from "../feed/source.ts";
import { addAccepted } from "../feed/submit.ts";
import { type BitcoinGate, REPLAYING } from "../leader/gate.ts";
import { recordNames } from "../records/names.ts";
import type { Records } from "../records/records.ts";
import { requiredTip, requireTip } from "../settlement/fees.ts";
import { encodeCommand } from "./command.ts";
import { PoolUndo } from "./pool-undo.ts";

/** The sender of each transaction, if it is already known. */
type Senders = readonly (Address | undefined)[];

export interface SubmissionOptions {
  readonly node: ChainNode;
  readonly records: Records;
  readonly gate?: Pick<BitcoinGate, "refusal">;
  /** Replaces the cap on a transaction's gas with which the rollup began. 0 means none. */
  readonly maxTransactionGas?: number | undefined;
  readonly log: Pick<ReplicatedLog, "propose" | "status" | "refusal" | "isReplaying">;
  /** Passes transactions to the leader. Rejects with `not-leader` or `unreachable`. */
  readonly forward: (leader: string, raw: readonly Bytes[]) => Promise<readonly SubmitResult[]>;
}

/** How long a transaction may wait for a leader. It is longer than a Lease lasts. */
const TIMEOUT_MS = 20_000;
const RETRY_MS = 50;
/** Maximum number of transactions that may wait for a leader. Further ones are refused. */
const MAX_WAITING = 10_000;
/** The size of a log entry or forwarded request: about 150 transfers. A standby applies an entry without yielding. */
const GROUP_BYTES = 16 << 10;
const TYPE_BLOB = 3;

interface QueuedTransaction {
  readonly encoded: Bytes;
  readonly sender: Address | undefined;
  readonly resolve: (result: SubmitResult) => void;
  readonly reject: (error: unknown) => void;
}

export class Submission {
  readonly #options: SubmissionOptions;
  /** The pending log proposals of transactions that are already in this pool. */
  readonly #uncommitted = new Set<Promise<unknown>>();
  /** The transactions from `submitOne`, which the next microtask submits together. */
  readonly #queued: QueuedTransaction[] = [];
  readonly #poolUndo: PoolUndo;
  #waitingCount = 0;

  constructor(options: SubmissionOptions) {
    this.#options = options;
    this.#poolUndo = new PoolUndo(options.node);
  }

  /**
   * Resolves once every in-sync sequencer has the transactions. A client that got no answer may send the same ones
   * again: a known transaction is not an error, and it gets into only one block. Rejects with `unreachable` if there is
   * no leader for too long.
   */
  async submit(raw: readonly Bytes[], senders: Senders = []): Promise<readonly SubmitResult[]> {
    if (this.#waitingCount + raw.length > MAX_WAITING)
      throw new MojaveError("unreachable", "Too many transactions are waiting for a leader. Try again later.");
    this.#waitingCount += raw.length;
    const deadline = performance.now() + TIMEOUT_MS;
    try {
      for (;;) {
        try {
          return await this.#trySubmit(raw, senders);
        } catch (error) {
          if (!isTransient(error) || performance.now() > deadline) throw error;
          await pause(RETRY_MS);
        }
      }
    } finally {
      this.#waitingCount -= raw.length;
    }
  }

  /** Like `submit`. Transactions that come together share an entry of the log, or a request to the leader. */
  submitOne(encoded: Bytes, sender: Address | undefined): Promise<SubmitResult> {
    if (this.#queued.length === 0) queueMicrotask(() => this.#submitQueued());
    return new Promise((resolve, reject) => this.#queued.push({ encoded, sender, resolve, reject }));
  }

  #submitQueued(): void {
    for (const group of inGroups(this.#queued.splice(0))) {
      const raw = group.map(({ encoded }) => encoded);
      const senders = group.map(({ sender }) => sender);
      this.submit(raw, senders).then(
        (results) => group.map(({ resolve }, index) => resolve(results[index] as SubmitResult)),
        (error: unknown) => group.map(({ reject }) => reject(error)),
      );
    }
  }

  /** Accepts transactions if this sequencer leads. Rejects with `not-leader` otherwise, and `unreachable` while it is held. */
  async take(raw: readonly Bytes[], senders: Senders = []): Promise<readonly SubmitResult[]> {
    if (this.#options.log.status().role !== "primary")
      throw new MojaveError("not-leader", "This sequencer does not lead.");
    // By an old chain, a valid transaction could be refused for good.
    if (this.#options.log.isReplaying()) throw new MojaveError("unreachable", REPLAYING);
    // A restore would drop what is accepted now. Senders are retried as if nobody led.
    const refusal = this.#options.gate?.refusal();
    if (refusal) throw new MojaveError("unreachable", refusal);
    const admit = this.#admissionCheck();
    const added: Transaction[] = [];
    let results: readonly SubmitResult[];
    let commits: readonly Promise<unknown>[];
    try {
      results = raw.map((each, index) => this.#addToPool(each, senders[index], admit, added));
    } finally {
      // Whatever happened, a transaction in the pool must be on its way into the log.
      commits = inGroups(added).map((group) => this.#replicate(group));
    }
    // A duplicate may be in any entry that is not committed yet, so then wait for all of them.
    const hasDuplicates = results.filter((result) => "hash" in result).length > added.length;
    await Promise.all(hasDuplicates ? this.#uncommitted : commits);
    return results;
  }

  /** The rollup's own checks. Only the leader runs them, so standbys of other versions or settings can't diverge. */
  #admissionCheck(): (transaction: Transaction) => void {
    const { node, records, maxTransactionGas } = this.#options;
    const cap = BigInt(maxTransactionGas ?? toInteger(records.get(recordNames.maxTransactionGas) ?? EMPTY));
    const minTip = requiredTip(records);
    return (transaction) => {
      const { gasLimit, to, value } = transaction;
      if (cap > 0n && gasLimit > cap) throw new PoolError("GAS_LIMIT_TOO_HIGH", `cap ${cap}, tx ${gasLimit}`);
      if (to && value > 0n && areEqual(to, WITHDRAWALS_ADDRESS) && !hasContract(node.chain.state))
        throw new EvmError(
          "invalid-transaction",
          "This rollup has no contract for withdrawals: the coins would be lost.",
        );
      requireTip(minTip, transaction, node.poolHead.baseFee);
    };
  }

  async #trySubmit(raw: readonly Bytes[], senders: Senders): Promise<readonly SubmitResult[]> {
    const { node, log, forward } = this.#options;
    const { role, primary } = log.status();
    if (role === "primary") return this.take(raw, senders);
    if (primary === undefined) throw new MojaveError("unreachable", "No sequencer leads now.");
    const submitted = await forward(primary, raw);
    for (const [index, each] of submitted.entries())
      if ("hash" in each) addAccepted(node, raw[index] as Bytes, senders[index]);
    return submitted;
  }

  /** Adds a new transaction to the pool and to `added`. */
  #addToPool(
    raw: Bytes,
    sender: Address | undefined,
    admit: (transaction: Transaction) => void,
    added: Transaction[],
  ): SubmitResult {
    const { node } = this.#options;
    // The pool refuses a known transaction anyway, so looking for it first pays only if that may save a recovery.
    const known = sender ? undefined : this.#ifKnown(raw);
    if (known) return known;
    try {
      // Refuse blobs: this chain has no beacon chain that could store them.
      if (raw[0] === TYPE_BLOB) throw new PoolError("TYPE_NOT_SUPPORTED", "blob transactions are not accepted here");
      const transaction = this.#poolUndo.track(() => node.submit(raw, sender, admit));
      added.push(transaction);
      return { hash: transaction.hash };
    } catch (error) {
      if (!(error instanceof PoolError || error instanceof EvmError)) throw error;
      return this.#ifKnown(raw) ?? { error: { code: -32000, message: error.message } };
    }
  }

  #ifKnown(raw: Bytes): SubmitResult | undefined {
    const { pool, chain } = this.#options.node;
    const hash = keccak256(raw);
    return pool.get(hash) || chain.reader.position(hash) ? { hash } : undefined;
  }

  /** Proposes transactions of the pool as one entry. Rejects with `not-leader`. */
  #replicate(transactions: readonly Transaction[]): Promise<unknown> {
    const { log } = this.#options;
    const raw = transactions.map(({ encoded }) => encoded);
    const senders = transactions.map(({ sender }) => sender);
    const commit = log.propose(encodeCommand({ kind: "transactions", raw, senders })).then(
      () => this.#poolUndo.commit(transactions),
      (error: unknown) => {
        // They will be sent to another leader, and if that one refuses them, they must not get into a block here later.
        this.#poolUndo.undo(transactions);
        throw new MojaveError("not-leader", messageOf(error), { cause: error });
      },
    );
    const forget = () => this.#uncommitted.delete(commit);
    this.#uncommitted.add(commit);
    commit.then(forget, forget);
    return commit;
  }
}

const isTransient = (error: unknown): boolean => ["not-leader", "unreachable"].includes(codeOf(error) ?? "");

function inGroups<T extends { readonly encoded: Bytes }>(transactions: readonly T[]): readonly (readonly T[])[] {
  const groups: T[][] = [];
  let bytes = GROUP_BYTES;
  for (const transaction of transactions) {
    if (bytes >= GROUP_BYTES) {
      groups.push([]);
      bytes = 0;
    }
    groups.at(-1)?.push(transaction);
    bytes += transaction.encoded.length;
  }
  return groups;
}
