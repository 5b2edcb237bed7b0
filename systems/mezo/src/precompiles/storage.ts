/**
 * Stores the data of precompiles in the slots of their own addresses. So it is part of the state's root, of snapshots
 * and of proofs, and is undone if a call fails. A slot's key is the Keccak hash of a name and keys, similar to
 * Solidity's mappings.
 */
import {
  type Address,
  areEqual,
  type Bytes,
  concat,
  fromHex,
  type Hash,
  type HostState,
  keccak256,
  type StateReader,
  toHex,
  toInteger,
  toWord,
} from "@coracle/evm";
import { MezoError } from "../errors.ts";

/** The slots of one address. Slots that were never written are 0. */
export interface Slots {
  read(slot: Hash): Hash;
  write(slot: Hash, word: Hash): void;
}

/** Accesses the slots while a block is executed. */
export const slotsIn = (state: HostState, address: Address): Slots => ({
  read: (slot) => state.storage(address, slot),
  write: (slot, word) => state.setStorage(address, slot, word),
});

/** Reads the slots after a block. */
export const slotsAfter = (state: StateReader, address: Address): Slots => ({
  read: (slot) => padded(state.storage(address, slot) ?? new Uint8Array()),
  write: () => {
    throw new MezoError("invalid", "A state that a block has left can't be written to.");
  },
});

/** Slots for a genesis. Writes are kept here and hide the values in `before`. */
export class NewSlots implements Slots {
  readonly #words = new Map<string, Hash>();
  readonly #before: Slots | undefined;

  constructor(before?: Slots) {
    this.#before = before;
  }

  get written(): readonly (readonly [slot: Hash, word: Hash])[] {
    return Array.from(this.#words, ([slot, word]) => [fromHex(slot), word]);
  }

  read(slot: Hash): Hash {
    return this.#words.get(toHex(slot)) ?? this.#before?.read(slot) ?? EMPTY_WORD;
  }

  write(slot: Hash, word: Hash): void {
    this.#words.set(toHex(slot), word);
  }
}

const WORD = 32;
const EMPTY_WORD = new Uint8Array(WORD);

/** Adds zeros before the bytes until there are 32. */
const padded = (bytes: Bytes): Hash => concat(new Uint8Array(WORD - bytes.length), bytes);

export const isEmpty = (word: Hash): boolean => areEqual(word, EMPTY_WORD);

/** A slot's key. Each of `keys` has at most 32 bytes. A name must always be used with the same number of keys. */
const slotOf = (name: string, ...keys: readonly Bytes[]): Hash =>
  keccak256(concat(padded(Buffer.from(name)), ...keys.map(padded)));

/** One slot, read and written as bytes or as a number. An address is its last 20 bytes. */
export class Word {
  readonly #slots: Slots;
  readonly #slot: Hash;

  constructor(slots: Slots, name: string, ...keys: readonly Bytes[]) {
    this.#slots = slots;
    this.#slot = slotOf(name, ...keys);
  }

  get bytes(): Hash {
    return this.#slots.read(this.#slot);
  }

  set bytes(value: Bytes) {
    this.#slots.write(this.#slot, padded(value));
  }

  get number(): bigint {
    return toInteger(this.bytes);
  }

  set number(value: bigint) {
    this.bytes = toWord(value);
  }

  get address(): Bytes {
    return this.bytes.slice(12);
  }
}

/** Bytes of any length. The first slot contains the length, and each further slot 32 bytes. */
export class Blob {
  readonly #slots: Slots;
  readonly #keys: readonly [name: string, ...keys: readonly Bytes[]];

  constructor(slots: Slots, name: string, ...keys: readonly Bytes[]) {
    this.#slots = slots;
    this.#keys = [name, ...keys];
  }

  get bytes(): Bytes {
    const size = Number(this.#wordAt(0).number);
    const parts = Array.from({ length: Math.ceil(size / WORD) }, (_, index) => this.#wordAt(index + 1).bytes);
    return concat(...parts).slice(0, size);
  }

  /** An empty value clears all slots. */
  set bytes(value: Bytes) {
    const before = Number(this.#wordAt(0).number);
    this.#wordAt(0).number = BigInt(value.length);
    for (let at = 0; at < Math.max(before, value.length); at += WORD) {
      const part = new Uint8Array(WORD);
      part.set(value.subarray(at, at + WORD));
      this.#wordAt(at / WORD + 1).bytes = part;
    }
  }

  #wordAt(index: number): Word {
    const [name, ...keys] = this.#keys;
    return new Word(this.#slots, name, ...keys, toWord(index));
  }
}

/**
 * A set of words, such as addresses, like OpenZeppelin's EnumerableSet: an array whose position 0 holds the size, and a
 * mapping from each word to its position. So adding and removing use a few slots, however large the set is.
 */
export class WordSet {
  readonly #slots: Slots;
  readonly #name: string;
  readonly #keys: readonly Bytes[];

  constructor(slots: Slots, name: string, ...keys: readonly Bytes[]) {
    this.#slots = slots;
    this.#name = name;
    this.#keys = keys;
  }

  get size(): number {
    return Number(this.#size.number);
  }

  has(word: Bytes): boolean {
    return !isEmpty(this.#positionOf(word).bytes);
  }

  /** Returns false if the word was already in the set. */
  add(word: Bytes): boolean {
    if (this.has(word)) return false;
    const size = this.size + 1;
    this.#size.number = BigInt(size);
    this.#itemAt(size).bytes = word;
    this.#positionOf(word).number = BigInt(size);
    return true;
  }

  /** Removes a word and moves the last one to its place. Returns false if the word was not in the set. */
  remove(word: Bytes): boolean {
    const position = Number(this.#positionOf(word).number);
    if (position === 0) return false;
    const { size } = this;
    const last = this.#itemAt(size).bytes;
    this.#itemAt(position).bytes = last;
    this.#positionOf(last).number = BigInt(position);
    this.#itemAt(size).number = 0n;
    this.#positionOf(word).number = 0n;
    this.#size.number = BigInt(size - 1);
    return true;
  }

  /** Returns all words. Their order has no meaning. */
  all(): readonly Hash[] {
    return Array.from({ length: this.size }, (_, index) => this.#itemAt(index + 1).bytes);
  }

  get #size(): Word {
    return this.#itemAt(0);
  }

  #itemAt(position: number): Word {
    return new Word(this.#slots, `${this.#name} at`, ...this.#keys, toWord(position));
  }

  #positionOf(word: Bytes): Word {
    return new Word(this.#slots, `${this.#name} place`, ...this.#keys, word);
  }
}
