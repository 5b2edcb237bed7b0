/**
 * The storage of the AssetsBridge precompile, which mints BTC for deposits on Ethereum and burns it for withdrawals.
 * Both are numbered by sequence numbers. Amounts are in 1e-18 BTC. The slots' names are hashed into the state: keep
 * them.
 */

import { type Address, concat, toInteger, toWord } from "@coracle/evm";
import { type Slots, Word, WordSet } from "../storage.ts";
import { withdrawalPauseIn } from "../withdrawal-pause.ts";

/** BTC that is sent back to Ethereum. */
export interface Withdrawal {
  readonly sequence: bigint;
  readonly recipient: Address;
  readonly amount: bigint;
}

/**
 * @limit mezo: the period of the bridge's withdrawal limit (`setOutflowLimit`), in blocks | a new period begins, and
 * the full withdrawal limit is available again
 */
const WINDOW_BLOCKS = 25_000n;
/** More withdrawals than any chain can make within a second. */
export const SEQUENCES_PER_SECOND = 1_000_000n;
const ADDRESS_BYTES = 20;

export class BridgeState {
  /** The sequence number of the last minted deposit. */
  readonly lastDeposit: Word;
  readonly withdrawalCount: Word;
  /** A new withdrawal's sequence number is this plus the count. Set by the genesis and by `beginRevision`. */
  readonly sequenceOffset: Word;
  /** The last number of the chain id (2 in `mezo_31611-2`), which rises with each restore. 0 until `beginRevision`. */
  readonly revision: Word;
  /** The total amounts that were ever minted and withdrawn. Neither includes the coins of the genesis. */
  readonly minted: Word;
  readonly withdrawn: Word;
  /** Address of the tBTC contract on Ethereum. */
  readonly sourceToken: Word;
  /** Addresses on Ethereum to which nothing may be withdrawn. Those of the genesis, and the contract. */
  readonly refusedRecipients: WordSet;
  /** Sequence numbers that the pool's owner wants spent without a payout, and those that the owner has paid by hand. */
  readonly cancelled: WordSet;
  readonly settled: WordSet;
  readonly minWithdrawal: Word;
  readonly withdrawalLimit: Word;
  /** 1 while paused. */
  readonly depositsPaused: Word;
  readonly withdrawalsPaused: Word;
  readonly #slots: Slots;
  readonly #withdrawnInWindow: Word;
  readonly #window: Word;

  constructor(slots: Slots) {
    this.#slots = slots;
    this.lastDeposit = new Word(slots, "locked tip");
    this.withdrawalCount = new Word(slots, "unlocked tip");
    this.sequenceOffset = new Word(slots, "unlocked offset");
    this.revision = new Word(slots, "revision");
    this.minted = new Word(slots, "minted");
    this.withdrawn = new Word(slots, "burnt");
    this.sourceToken = new Word(slots, "source token");
    this.refusedRecipients = new WordSet(slots, "refused recipients");
    this.cancelled = new WordSet(slots, "cancelled");
    this.settled = new WordSet(slots, "settled");
    this.minWithdrawal = new Word(slots, "least out");
    this.withdrawalLimit = new Word(slots, "outflow limit");
    this.depositsPaused = new Word(slots, "in paused");
    this.withdrawalsPaused = withdrawalPauseIn(slots);
    this.#withdrawnInWindow = new Word(slots, "outflow");
    this.#window = new Word(slots, "outflow window");
  }

  /** Returns how much may still be withdrawn, and the height from which on the whole limit is available again. */
  capacity(height: bigint): { readonly left: bigint; readonly resetHeight: bigint } {
    const limit = this.withdrawalLimit.number;
    const used = this.#withdrawnInWindowAt(height);
    return { left: limit > used ? limit - used : 0n, resetHeight: (height / WINDOW_BLOCKS + 1n) * WINDOW_BLOCKS };
  }

  /**
   * Called once after a restore, to move all further withdrawals to unused sequence numbers. The chain has lost its
   * newest withdrawals, but the contract on Ethereum has paid them, and pays no sequence number twice. An offset
   * derived from `time`, in Unix seconds, is above all earlier sequence numbers, including the lost ones.
   */
  beginRevision(revision: bigint, time: bigint): void {
    this.revision.number = revision;
    this.sequenceOffset.number = time * SEQUENCES_PER_SECOND;
  }

  /** Returns the new withdrawal's sequence number. */
  recordWithdrawal(recipient: Address, amount: bigint, height: bigint): bigint {
    const index = this.withdrawalCount.number + 1n;
    const offset = this.sequenceOffset.number;
    const used = this.#withdrawnInWindowAt(height);
    this.#window.number = height / WINDOW_BLOCKS;
    this.#withdrawnInWindow.number = used + amount;
    this.withdrawalCount.number = index;
    // One slot holds the current offset (12 bytes) and the recipient (20), since a restore changes the offset.
    this.#recipient(index).bytes = concat(toWord(offset).subarray(ADDRESS_BYTES), recipient);
    this.#amount(index).number = amount;
    return offset + index;
  }

  /** Returns a withdrawal by its index among all withdrawals of this chain, from 1 on. */
  withdrawal(index: bigint): Withdrawal {
    const recipient = this.#recipient(index);
    const offset = toInteger(recipient.bytes.slice(0, -ADDRESS_BYTES));
    return { sequence: offset + index, recipient: recipient.address, amount: this.#amount(index).number };
  }

  find(sequence: bigint): Withdrawal | undefined {
    return this.withdrawals(sequence, sequence + 1n, 1)[0];
  }

  withdrawalsIn(set: WordSet): readonly Withdrawal[] {
    return set.all().flatMap((sequence) => this.find(toInteger(sequence)) ?? []);
  }

  /** Returns at most `limit` withdrawals with sequence numbers in [`first`, `end`). */
  withdrawals(first: bigint, end: bigint, limit: number): readonly Withdrawal[] {
    const from = this.indexOf(first);
    const length = Math.min(Number(this.indexOf(end) - from), limit);
    return Array.from({ length }, (_, index) => this.withdrawal(from + BigInt(index)));
  }

  /** Returns the index of the first withdrawal at or above `sequence`. Sequence numbers increase, but have gaps. */
  indexOf(sequence: bigint): bigint {
    let [low, high] = [1n, this.withdrawalCount.number + 1n];
    while (low < high) {
      const middle = (low + high) / 2n;
      if (this.withdrawal(middle).sequence < sequence) low = middle + 1n;
      else high = middle;
    }
    return low;
  }

  #withdrawnInWindowAt(height: bigint): bigint {
    return this.#window.number === height / WINDOW_BLOCKS ? this.#withdrawnInWindow.number : 0n;
  }

  #recipient(index: bigint): Word {
    return new Word(this.#slots, "unlocked for", toWord(index));
  }

  #amount(index: bigint): Word {
    return new Word(this.#slots, "unlocked amount", toWord(index));
  }
}
