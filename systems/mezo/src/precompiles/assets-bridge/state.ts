/**
 * The state of the AssetsBridge precompile. Its methods and the node read it, and the genesis sets it. Amounts are in
 * 1e-18 BTC.
 */
import { type Address, concat, toInteger, toWord } from "@coracle/evm";
import { type Slots, Word, WordSet } from "../storage.ts";

/** BTC that is sent back to Ethereum. */
export interface Withdrawal {
  readonly sequence: bigint;
  /** 20 bytes. */
  readonly recipient: Address;
  /** In 1e-18 BTC. */
  readonly amount: bigint;
}

/** The number of blocks for which the withdrawal limit applies. Then it starts again. */
const WINDOW = 25_000n;
/** More withdrawals than any chain can make within a second. */
const NUMBERS_PER_SECOND = 1_000_000n;
const ADDRESS_BYTES = 20;

export class BridgeState {
  /** Number of the last lock on Ethereum that was minted on this chain. */
  readonly lockedTip: Word;
  /** How many withdrawals this chain has made. */
  readonly unlockedCount: Word;
  /** What is added to this count to get the number of a new withdrawal. 0 until `beginRevision`. */
  readonly unlockedOffset: Word;
  /** The last part of the chain's id, if `beginRevision` was called for it. */
  readonly revision: Word;
  /** The total amounts that were ever minted and withdrawn. Neither includes the coins of the genesis. */
  readonly minted: Word;
  readonly burnt: Word;
  /** Address of the tBTC contract on Ethereum. */
  readonly sourceToken: Word;
  /** Only the genesis sets them. */
  readonly refusedRecipients: WordSet;
  readonly minBridgeOutAmount: Word;
  readonly outflowLimit: Word;
  /** 1 while minting or withdrawals are paused. */
  readonly inPaused: Word;
  readonly outPaused: Word;
  readonly #slots: Slots;
  readonly #outflow: Word;
  readonly #window: Word;

  constructor(slots: Slots) {
    this.#slots = slots;
    this.lockedTip = new Word(slots, "locked tip");
    this.unlockedCount = new Word(slots, "unlocked tip");
    this.unlockedOffset = new Word(slots, "unlocked offset");
    this.revision = new Word(slots, "revision");
    this.minted = new Word(slots, "minted");
    this.burnt = new Word(slots, "burnt");
    this.sourceToken = new Word(slots, "source token");
    this.refusedRecipients = new WordSet(slots, "refused recipients");
    this.minBridgeOutAmount = new Word(slots, "least out");
    this.outflowLimit = new Word(slots, "outflow limit");
    this.inPaused = new Word(slots, "in paused");
    this.outPaused = new Word(slots, "out paused");
    this.#outflow = new Word(slots, "outflow");
    this.#window = new Word(slots, "outflow window");
  }

  /** Returns how much may still be withdrawn, and the height from which on the whole limit is available again. */
  capacity(height: bigint): { readonly left: bigint; readonly resetHeight: bigint } {
    const limit = this.outflowLimit.number;
    const gone = this.#outflowAt(height);
    return { left: limit > gone ? limit - gone : 0n, resetHeight: (height / WINDOW + 1n) * WINDOW };
  }

  /**
   * Gives all further withdrawals numbers that were never used. A restored chain has lost its newest withdrawals, but
   * the contract on Ethereum has paid them, and pays no number twice. The time, in seconds since 1970, makes the new
   * numbers higher than all earlier ones, including those that this chain does not know.
   */
  beginRevision(revision: bigint, time: bigint): void {
    this.revision.number = revision;
    this.unlockedOffset.number = time * NUMBERS_PER_SECOND;
  }

  /** Records a withdrawal and returns its number. */
  unlock(recipient: Address, amount: bigint, height: bigint): bigint {
    const index = this.unlockedCount.number + 1n;
    const offset = this.unlockedOffset.number;
    const gone = this.#outflowAt(height);
    this.#window.number = height / WINDOW;
    this.#outflow.number = gone + amount;
    this.unlockedCount.number = index;
    // The recipient leaves room for the offset, which later revisions change.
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

  /** Returns the withdrawals from number `first` to before `end`, at most `limit`. */
  withdrawals(first: bigint, end: bigint, limit: number): readonly Withdrawal[] {
    const from = this.indexOf(first);
    const length = Math.min(Number(this.indexOf(end) - from), limit);
    return Array.from({ length }, (_, index) => this.withdrawal(from + BigInt(index)));
  }

  /** Returns the index of the first withdrawal whose number is `sequence` or higher. Numbers rise, but have gaps. */
  indexOf(sequence: bigint): bigint {
    let [low, high] = [1n, this.unlockedCount.number + 1n];
    while (low < high) {
      const middle = (low + high) / 2n;
      if (this.withdrawal(middle).sequence < sequence) low = middle + 1n;
      else high = middle;
    }
    return low;
  }

  #outflowAt(height: bigint): bigint {
    return this.#window.number === height / WINDOW ? this.#outflow.number : 0n;
  }

  #recipient(index: bigint): Word {
    return new Word(this.#slots, "unlocked for", toWord(index));
  }

  #amount(index: bigint): Word {
    return new Word(this.#slots, "unlocked amount", toWord(index));
  }
}
