/**
 * The withdrawals of the chain that are not known to be paid. Nothing is stored and nothing is assumed: after a start,
 * all earlier ones are compared with Ethereum again, the newest first and thousands at a time, while new ones go on.
 *
 * Invariant: each place up to `#taken` is unchecked (up to `#unchecked`), or in `#entries`, or paid.
 */
import type { Transfer } from "@coracle/bridge";
import { type Address, toHex } from "@coracle/evm";
import type { Withdrawal } from "./attestation.ts";
import { PAGE_SIZE, type PayoutStatus } from "./payout-report.ts";

/** The withdrawals on the chain. All of them are final. */
export interface Withdrawals {
  readonly count: bigint;
  /** Address of the tBTC contract, from the chain's genesis. */
  readonly token: Address;
  /** Returns a withdrawal by its place, from 1 to `count`. Their numbers rise. */
  get(place: bigint): Withdrawal;
  /** Returns when it was made, in ISO 8601. If that is no longer known, a later time. */
  timeOf?(place: bigint): string | undefined;
}

export interface OpenWithdrawal {
  readonly place: bigint;
  readonly withdrawal: Withdrawal;
  /** Whether it was made before the start. Most of these are paid, so they don't count until that is known. */
  readonly isOld: boolean;
  status: PayoutStatus;
  since?: string | undefined;
}

/** How many old withdrawals are checked at once. */
const MAX_CHECKING = 10 * PAGE_SIZE;
const UNKNOWN: PayoutStatus = { state: "unknown", waitsFor: "the sidecar's check on Ethereum", needsSignature: false };
const PAID: PayoutStatus = { state: "paid", waitsFor: "", needsSignature: false };

const isChecking = ({ isOld, status }: OpenWithdrawal): boolean => isOld && status.state === "unknown";

export class OpenWithdrawals {
  readonly #chain: () => Withdrawals;
  readonly #entries = new Map<bigint, OpenWithdrawal>();
  #taken = 0n;
  #unchecked = 0n;

  constructor(chain: () => Withdrawals) {
    this.#chain = chain;
    this.forget();
  }

  /** Begins again, as after a start. */
  forget(): void {
    this.#entries.clear();
    this.#taken = this.#chain().count;
    this.#unchecked = this.#taken;
  }

  /** The number of old withdrawals of which it is not known yet whether they are paid. */
  get unchecked(): number {
    return Number(this.#unchecked) + [...this.#entries.values()].filter(isChecking).length;
  }

  /** Returns those that have not ended, the oldest first. */
  unpaid(): readonly OpenWithdrawal[] {
    this.#follow();
    return this.#sorted().filter((entry) => !isChecking(entry));
  }

  /** Returns those to ask the sidecar about, the oldest first. */
  due(): readonly OpenWithdrawal[] {
    const { get } = this.#follow();
    let room = MAX_CHECKING - [...this.#entries.values()].filter(isChecking).length;
    for (; room > 0 && this.#unchecked > 0n; room--) {
      const place = this.#unchecked--;
      this.#entries.set(place, { place, withdrawal: get(place), isOld: true, status: UNKNOWN });
    }
    return this.#sorted();
  }

  note(entry: OpenWithdrawal, status: PayoutStatus): void {
    if (status.state === "paid") this.#entries.delete(entry.place);
    // A sidecar that has restarted knows less than it has told before.
    else if (status.state === "unknown") entry.status = { ...entry.status, needsSignature: status.needsSignature };
    else entry.status = status;
  }

  transfer(sequence: bigint): Transfer | undefined {
    const chain = this.#follow();
    const place = placeOf(chain, sequence);
    if (place === undefined) return undefined;
    const status = place <= this.#unchecked ? UNKNOWN : PAID;
    const entry = this.#entries.get(place) ?? { place, withdrawal: chain.get(place), isOld: true, status };
    entry.since ??= chain.timeOf?.(place);
    return transferOf(entry);
  }

  #follow(): Withdrawals {
    const chain = this.#chain();
    // The node has jumped to a snapshot.
    if (chain.count < this.#taken || chain.count > this.#taken + BigInt(MAX_CHECKING)) this.forget();
    while (this.#taken < chain.count) {
      const place = ++this.#taken;
      const status = { ...UNKNOWN, needsSignature: true };
      this.#entries.set(place, { place, withdrawal: chain.get(place), isOld: false, status });
    }
    return chain;
  }

  #sorted(): readonly OpenWithdrawal[] {
    return [...this.#entries.values()].sort((a, b) => Number(a.place - b.place));
  }
}

function placeOf({ count, get }: Withdrawals, sequence: bigint): bigint | undefined {
  for (let [low, high] = [1n, count]; low <= high; ) {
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
