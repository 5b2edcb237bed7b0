/**
 * Tracks the chain's withdrawals that are not known to be paid on Ethereum. Nothing is persisted: after a restart, all
 * earlier withdrawals are checked against Ethereum again, newest first and thousands at a time, alongside new ones.
 *
 * Invariant: each index up to `#lastIndex` is unchecked (up to `#unchecked`), in `#entries`, in `#deferred`, or paid.
 */
import type { Transfer } from "@coracle/bridge";
import { type Address, toHex } from "@coracle/evm";
import type { Withdrawal } from "../precompiles/assets-bridge/state.ts";
import { PAGE_SIZE, type PayoutStatus } from "./payout-report.ts";

/** The withdrawals on the chain. All of them are final. */
export interface Withdrawals {
  readonly count: bigint;
  /** Address of the tBTC contract, from the chain's genesis. */
  readonly token: Address;
  /** Returns a withdrawal by its index, from 1 to `count`. Sequence numbers increase with the index. */
  get(index: bigint): Withdrawal;
  /** Returns when it was made, in ISO 8601. If that is no longer known, a later time. */
  timeOf?(index: bigint): string | undefined;
  /** What the pool's owner has recorded on the chain; see `Cancellations`. */
  cancelled?(): readonly Withdrawal[];
  isSettled?(sequence: bigint): boolean;
}

export interface OpenWithdrawal {
  readonly index: bigint;
  readonly withdrawal: Withdrawal;
  /** Whether it predates this process. Most such withdrawals are paid, so they count as unpaid only once checked. */
  readonly isOld: boolean;
  status: PayoutStatus;
  since?: string | undefined;
}

/** How many old withdrawals are checked at once. */
const MAX_CHECKING = 10 * PAGE_SIZE;
const UNKNOWN: PayoutStatus = { state: "unknown", waitsFor: "the sidecar's check on Ethereum", needsSignature: false };
const PAID: PayoutStatus = { state: "paid", waitsFor: "", needsSignature: false };
const SPENT: PayoutStatus = {
  state: "unknown",
  waitsFor: "a log from the Ethereum node: its number is paid, and only the log tells to whom",
  needsSignature: false,
  isSpent: true,
};

/** Whether the contract has paid this sequence number, to a recipient that is not known yet. */
const isSpent = ({ status }: OpenWithdrawal): boolean => status.isSpent === true;
const isChecking = (entry: OpenWithdrawal): boolean =>
  entry.isOld && entry.status.state === "unknown" && !isSpent(entry);

export class OpenWithdrawals {
  readonly #chain: () => Withdrawals;
  readonly #isSettled: (withdrawal: Withdrawal) => boolean;
  readonly #entries = new Map<bigint, OpenWithdrawal>();
  /**
   * Indexes of withdrawals whose sequence numbers are paid ("spent"), queued to have their recipients checked in the
   * logs. A provider may have pruned those logs, so they must not keep older withdrawals from being checked.
   */
  readonly #deferred = new Set<bigint>();
  #lastIndex = 0n;
  #unchecked = 0n;

  /** `isSettled` says whether the operator has paid a withdrawal by hand. It then counts as paid. */
  constructor(chain: () => Withdrawals, isSettled: (withdrawal: Withdrawal) => boolean) {
    this.#chain = chain;
    this.#isSettled = isSettled;
    this.reset();
  }

  /** Marks all withdrawals as unchecked, as after a restart. */
  reset(): void {
    this.#entries.clear();
    this.#deferred.clear();
    this.#lastIndex = this.#chain().count;
    this.#unchecked = this.#lastIndex;
  }

  /** The number of old withdrawals of which it is not known yet whether they are paid. */
  get unchecked(): number {
    return Number(this.#unchecked) + [...this.#entries.values()].filter(isChecking).length;
  }

  /** How many withdrawals have a paid number whose recipient has not been verified yet. */
  get unverifiedRecipients(): number {
    return this.#deferred.size + [...this.#entries.values()].filter(isSpent).length;
  }

  /** Returns the withdrawals that are known to be unpaid, oldest first. */
  unpaid(): readonly OpenWithdrawal[] {
    this.#syncWithChain();
    return this.#sorted().filter((entry) => !isChecking(entry) && !isSpent(entry));
  }

  /** Returns the withdrawals to ask the sidecar about, oldest first. */
  due(): readonly OpenWithdrawal[] {
    const { get } = this.#syncWithChain();
    let room = MAX_CHECKING - [...this.#entries.values()].filter(isChecking).length;
    for (; room > 0 && this.#unchecked > 0n; room--) {
      const index = this.#unchecked--;
      this.#add({ index, withdrawal: get(index), isOld: true, status: UNKNOWN });
    }
    this.#limitSpent(get);
    return this.#sorted();
  }

  setStatus(entry: OpenWithdrawal, status: PayoutStatus): void {
    // The owner's word ends no withdrawal that the contract would pay.
    const isSettled = status.state === "stuck" && this.#chain().isSettled?.(entry.withdrawal.sequence);
    if (status.state === "paid" || isSettled) this.#entries.delete(entry.index);
    else if (status.isSpent) entry.status = SPENT;
    else if (status.state !== "unknown") entry.status = status;
    // Keep the last known state: a restarted sidecar reports `unknown` at first.
    else entry.status = { ...entry.status, needsSignature: status.needsSignature };
  }

  /** Whether the contract refuses it, or app.toml lists it. */
  isStuck(withdrawal: Withdrawal): boolean {
    return this.#isSettled(withdrawal) || this.transfer(withdrawal.sequence)?.state === "stuck";
  }

  transfer(sequence: bigint): Transfer | undefined {
    const chain = this.#syncWithChain();
    const index = indexOf(chain, sequence);
    if (index === undefined) return undefined;
    const withdrawal = chain.get(index);
    const isUnchecked = index <= this.#unchecked && !this.#isSettled(withdrawal);
    const status = isUnchecked ? UNKNOWN : this.#deferred.has(index) ? SPENT : PAID;
    const entry = this.#entries.get(index) ?? { index, withdrawal, isOld: true, status };
    entry.since ??= chain.timeOf?.(index);
    return transferOf(entry);
  }

  #syncWithChain(): Withdrawals {
    const chain = this.#chain();
    // The node has jumped to a snapshot.
    if (chain.count < this.#lastIndex || chain.count > this.#lastIndex + BigInt(MAX_CHECKING)) this.reset();
    while (this.#lastIndex < chain.count) {
      const index = ++this.#lastIndex;
      const status = { ...UNKNOWN, needsSignature: true };
      this.#add({ index, withdrawal: chain.get(index), isOld: false, status });
    }
    return chain;
  }

  #add(entry: OpenWithdrawal): void {
    if (!this.#isSettled(entry.withdrawal)) this.#entries.set(entry.index, entry);
  }

  /** Defers the spent entries beyond `MAX_CHECKING`. Keeps the newest, whose logs most likely still exist. */
  #limitSpent(get: Withdrawals["get"]): void {
    const spent = this.#sorted().filter(isSpent);
    for (const { index } of spent.slice(0, -MAX_CHECKING).reverse()) {
      this.#entries.delete(index);
      this.#deferred.add(index);
    }
    let room = MAX_CHECKING - spent.length;
    for (const index of this.#deferred) {
      if (room-- <= 0) return;
      this.#deferred.delete(index);
      this.#add({ index, withdrawal: get(index), isOld: true, status: SPENT });
    }
  }

  #sorted(): readonly OpenWithdrawal[] {
    return [...this.#entries.values()].sort((a, b) => Number(a.index - b.index));
  }
}

function indexOf({ count, get }: Withdrawals, sequence: bigint): bigint | undefined {
  for (let [low, high] = [1n, count]; low <= high;) {
    const middle = (low + high) / 2n;
    const found = get(middle).sequence;
    if (found === sequence) return middle;
    if (found < sequence) low = middle + 1n;
    else high = middle - 1n;
  }
  return undefined;
}

const transferOf = ({ withdrawal, status: { state, waitsFor }, since }: OpenWithdrawal): Transfer => ({
  id: String(withdrawal.sequence),
  direction: "withdrawal",
  state: state === "unknown" ? "waiting" : state,
  amount: String(withdrawal.amount),
  to: toHex(withdrawal.recipient),
  ...(waitsFor && { waitsFor }),
  ...(since && { since }),
});
