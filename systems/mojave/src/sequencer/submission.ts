/** Submits users' transactions to the replicated log, whichever sequencer leads. */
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
  toHex,
  toInteger,
} from "@coracle/evm";
import type { ReplicatedLog } from "@coracle/lease-log";
import { hasContract } from "../bridge/preconditions.ts";
import { WITHDRAWALS_ADDRESS } from "../bridge/withdrawals.ts";
import { codeOf, MojaveError, messageOf } from "../errors.ts";
import type { SubmitResult } from "../feed/source.ts";
import { recordNames } from "../records/names.ts";
import type { Records } from "../records/records.ts";
import { requireTip } from "../settlement/fees.ts";
import { encodeCommand } from "./command.ts";

/** The sender of each transaction, if it is already known. */
type Senders = readonly (Address | undefined)[];

export interface SubmissionOptions {
  readonly node: ChainNode;
  readonly records: Records;
  /** Replaces the cap on a transaction's gas with which the rollup began. 0 means none. */
  readonly maxTransactionGas?: number | undefined;
  readonly log: Pick<ReplicatedLog, "propose" | "status" | "refusal">;
  /**
   * Passes transactions to another sequencer, which accepts them only if it leads. Rejects with `not-leader` or
   * `unreachable`.
   */
  readonly forward: (leader: string, raw: readonly Bytes[]) => Promise<readonly SubmitResult[]>;
  /** How long a transaction may wait for a leader. Default: 20 s, which is longer than a Lease lasts. */
  readonly timeoutMs?: number | undefined;
}

const TIMEOUT_MS = 20_000;
const RETRY_MS = 50;
/** The most transactions that may wait for a leader. Further ones are refused. */
const MAX_WAITING = 10_000;
const TYPE_BLOB = 3;

export class Submission {
  readonly #options: SubmissionOptions;
  /** Transactions that are in this pool but not yet in the log. */
  readonly #coming = new Map<string, Promise<unknown>>();
  #waiting = 0;

  constructor(options: SubmissionOptions) {
    this.#options = options;
  }

  /**
   * Resolves once every in-sync sequencer has the transactions. A client that got no answer may send the same ones
   * again: a known transaction is not an error, and it gets into only one block. Rejects with `unreachable` if there is
   * no leader for too long.
   */
  async submit(raw: readonly Bytes[], senders: Senders = []): Promise<readonly SubmitResult[]> {
    if (this.#waiting + raw.length > MAX_WAITING)
      throw new MojaveError("unreachable", "Too many transactions are waiting for a leader. Try again later.");
    this.#waiting += raw.length;
    const { timeoutMs = TIMEOUT_MS } = this.#options;
    const end = performance.now() + timeoutMs;
    try {
      for (;;) {
        try {
          return await this.#once(raw, senders);
        } catch (error) {
          if (!isPassing(error) || performance.now() > end) throw error;
          await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
        }
      }
    } finally {
      this.#waiting -= raw.length;
    }
  }

  /** Accepts transactions if this sequencer leads. Rejects with `not-leader` otherwise. */
  async take(raw: readonly Bytes[], senders: Senders = []): Promise<readonly SubmitResult[]> {
    if (this.#options.log.status().role !== "primary")
      throw new MojaveError("not-leader", "This sequencer does not lead.");
    return Promise.all(raw.map((each, index) => this.#takeOne(each, senders[index])));
  }

  /** Only the leader checks this, so sequencers of any version and with any setting apply the same log. */
  readonly #admit = (transaction: Transaction): void => {
    const { gasLimit, to, value } = transaction;
    const { node, records, maxTransactionGas } = this.#options;
    const cap = BigInt(maxTransactionGas ?? toInteger(records.get(recordNames.maxTransactionGas) ?? EMPTY));
    if (cap > 0n && gasLimit > cap) throw new PoolError("GAS_LIMIT_TOO_HIGH", `cap ${cap}, tx ${gasLimit}`);
    if (to && value > 0n && areEqual(to, WITHDRAWALS_ADDRESS) && !hasContract(node.chain.state))
      throw new EvmError(
        "invalid-transaction",
        "This rollup has no contract for withdrawals: the coins would be lost.",
      );
    requireTip(records, transaction, node.poolHead.baseFee);
  };

  async #once(raw: readonly Bytes[], senders: Senders): Promise<readonly SubmitResult[]> {
    const { log, forward } = this.#options;
    const { role, primary } = log.status();
    if (role === "primary") return this.take(raw, senders);
    if (primary === undefined) throw new MojaveError("unreachable", "No sequencer leads now.");
    const submitted = await forward(primary, raw);
    for (const [index, each] of submitted.entries()) if ("hash" in each) this.#add(raw[index] as Bytes);
    return submitted;
  }

  async #takeOne(raw: Bytes, sender: Address | undefined): Promise<SubmitResult> {
    const { node, log } = this.#options;
    const hash = keccak256(raw);
    const name = toHex(hash);
    if (!node.pool.get(hash)) {
      if (node.chain.reader.position(hash)) return { hash };
      try {
        // Refuse blobs: this chain has no beacon chain that could store them.
        if (raw[0] === TYPE_BLOB) throw new PoolError("TYPE_NOT_SUPPORTED", "blob transactions are not accepted here");
        node.submit(raw, sender, this.#admit);
      } catch (error) {
        if (error instanceof PoolError || error instanceof EvmError)
          return { error: { code: -32000, message: error.message } };
        throw error;
      }
      this.#coming.set(name, log.propose(encodeCommand({ kind: "transactions", raw: [raw] })));
    }
    try {
      await this.#coming.get(name);
      return { hash };
    } catch (error) {
      // Remove the transaction from the pool. It will be sent to another leader, and if that one refuses it, it must
      // not get into a block here later.
      const transaction = node.pool.get(hash);
      if (transaction) node.pool.remove(transaction);
      throw new MojaveError("not-leader", messageOf(error), { cause: error });
    } finally {
      this.#coming.delete(name);
    }
  }

  /**
   * Adds an accepted transaction to this pool at once. The log would bring it a moment later, but its sender may
   * already ask for the next nonce.
   */
  #add(raw: Bytes): void {
    const { node } = this.#options;
    try {
      if (!node.chain.reader.position(keccak256(raw))) node.submit(raw);
    } catch (error) {
      if (!(error instanceof PoolError || error instanceof EvmError)) throw error;
    }
  }
}

const isPassing = (error: unknown): boolean => ["not-leader", "unreachable"].includes(codeOf(error) ?? "");
