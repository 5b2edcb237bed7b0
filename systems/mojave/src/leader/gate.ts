/**
 * Keeps a leader from making blocks, deposit addresses and payouts until it knows that its disk is not behind Bitcoin.
 *
 * The gate is closed when the process starts, because only then can the disk have been swapped. It opens for good
 * - once the leader has read Bitcoin to its tip, for commitments and for takeovers;
 * - once a standby has followed a leader that makes blocks, so a failover waits for no Bitcoin node;
 * - if the rollup has never reached Bitcoin, and the node can't be read: manifests name one even where none runs.
 *   Not so while it `mayBeEmptied`;
 * - if the node can't be read after a forced restore, which gives up whatever Bitcoin has.
 *
 * So losing the Bitcoin node stops no running rollup. What the leader finds there stops it at any time, by a record
 * (`settlement/authority.ts`).
 */
import { recordNames, textIn } from "../records/names.ts";
import type { Records } from "../records/records.ts";
import { hasReachedBitcoin, orderIn, whyStopped } from "../records/stop.ts";

/** How long a rollup that has never reached Bitcoin waits for the node's first answer. */
const FIRST_ANSWER_MS = 5_000;
const WAITING =
  "this sequencer makes no block, deposit address, commitment or payout until it has read Bitcoin to its tip";

/** The refusal for users while a new leader's chain and records lack what earlier leaders have acknowledged. */
export const REPLAYING = "The new leader is still reading the log. Try again in a moment.";

export type Reading = "commitments" | "takeovers";

export interface GateOptions {
  /**
   * Whether the disk is empty although Bitcoin may have the rollup: the operator has supplied its key or its vault, and
   * credentials for the node. Default: false.
   */
  readonly mayBeEmptied?: () => boolean;
  /** The monotonic clock, in milliseconds. */
  readonly now?: () => number;
}

export class BitcoinGate {
  readonly #records: Records;
  readonly #hasBitcoin: boolean;
  readonly #mayBeEmptied: () => boolean;
  readonly #now: () => number;
  /** What the leader has yet to read, each with what has kept it from that. */
  readonly #unread = new Map<Reading, string | undefined>();
  #firstAskedAt: number | undefined;

  /** Without a Bitcoin node, the gate is open. */
  constructor(records: Records, hasBitcoin: boolean, options: GateOptions = {}) {
    const { mayBeEmptied = () => false, now = () => performance.now() } = options;
    this.#records = records;
    this.#hasBitcoin = hasBitcoin;
    this.#mayBeEmptied = mayBeEmptied;
    this.#now = now;
    if (hasBitcoin) this.#unread.set("commitments", undefined).set("takeovers", undefined);
  }

  get isOpen(): boolean {
    return this.#unread.size === 0;
  }

  open(): void {
    this.#unread.clear();
  }

  hasRead(reading: Reading): void {
    this.#unread.delete(reading);
  }

  cannotRead(reading: Reading, reason: string): void {
    if (this.#unread.has(reading)) this.#unread.set(reading, reason);
  }

  /** Without a Bitcoin node nothing is committed or paid, so a stop is not obeyed. It holds again once there is one. */
  whyStopped(): string | undefined {
    return this.#hasBitcoin ? whyStopped(this.#records) : textIn(this.#records, recordNames.replaced);
  }

  /** Why the leader must make nothing now, for its operator. Undefined if it may go on. Only a leader asks. */
  whyHeld(): string | undefined {
    return this.whyStopped() ?? this.#whyWaiting();
  }

  /** The same for users, who learn neither addresses nor commands. */
  refusal(): string | undefined {
    if (this.whyHeld() === undefined) return undefined;
    return (
      textIn(this.#records, recordNames.replaced) ??
      "The sequencers wait until their chain agrees with Bitcoin. Try again later."
    );
  }

  #whyWaiting(): string | undefined {
    if (this.isOpen) return undefined;
    this.#firstAskedAt ??= this.#now();
    const obstacle = [...this.#unread.values()].find(Boolean);
    const isSilent = obstacle !== undefined || this.#now() - this.#firstAskedAt > FIRST_ANSWER_MS;
    const order = orderIn(this.#records);
    const isForced = "openUntil" in order && Date.now() <= order.openUntil && this.#unread.get("commitments");
    if (!isForced && (!isSilent || hasReachedBitcoin(this.#records) || this.#mayBeEmptied()))
      return obstacle ? `${WAITING}. ${obstacle}` : WAITING;
    this.open();
    return undefined;
  }
}
