/** Tracks the EVM's stack at compile time, while a contract is translated to WebAssembly. */
import { type Emitter, type Limb, type Limbs, local } from "./emitter.ts";

/** A value on the stack. */
export class Word {
  /** Undefined if the value is only in memory. */
  limbs: Limbs | undefined;

  constructor(limbs?: Limbs) {
    this.limbs = limbs;
  }
}

/** By how many words a function may grow the stack. `local.base` is that far below it, so no offset is negative. */
export const MAX_GROWTH = 64;

/**
 * Works like a register allocator. Values stay in WebAssembly locals as long as possible. Each stack position also has
 * a slot in memory, where the interpreter and other functions expect its value. Positions count upwards from 0, which
 * is the top of the stack when the function starts.
 */
export class Stack {
  readonly #emit: Emitter;
  /** The position on top. */
  top = 0;
  /** How many values the function needs on the stack at its start, and how many it adds at most. */
  needed = 0;
  growth = 0;
  readonly #words = new Map<number, Word>();
  /** The word that each position's memory slot is known to hold. */
  readonly #wordInSlot = new Map<number, Word>();

  constructor(emit: Emitter) {
    this.#emit = emit;
  }

  /** Call this before each instruction, with the number of values that it pops and the stack's net growth. */
  prepare(takes: number, change: number): void {
    this.needed = Math.max(this.needed, takes - this.top);
    this.growth = Math.max(this.growth, this.top + change);
    if (this.#emit.isShortOfLocals) this.#emit.release(this.#usedLocals());
  }

  #usedLocals(): ReadonlySet<Limb> {
    const used = new Set<Limb>();
    for (const { limbs = [] } of this.#words.values()) for (const limb of limbs) used.add(limb);
    return used;
  }

  /** Returns the word at this depth, where 0 is the top. A word from before the function began starts in memory. */
  at(depth: number): Word {
    const index = this.top - depth;
    let word = this.#words.get(index);
    if (!word) {
      word = new Word();
      this.#words.set(index, word);
      this.#wordInSlot.set(index, word);
    }
    return word;
  }

  push(word: Word): void {
    this.#words.set(++this.top, word);
  }

  pop(): Limbs {
    const limbs = this.load(this.at(0));
    this.drop(1);
    return limbs;
  }

  drop(count: number): void {
    for (let i = 0; i < count; i++) {
      this.at(0); // Records that the slot holds a word, if this position was never used.
      this.#words.delete(this.top--);
    }
  }

  swap(depth: number): void {
    const [top, other] = [this.at(0), this.at(depth)];
    this.#words.set(this.top, other);
    this.#words.set(this.top - depth, top);
  }

  /** Returns the word's limbs. Reads them from memory if necessary. */
  load(word: Word): Limbs {
    if (word.limbs) return word.limbs;
    const slot = this.#slotOf(word);
    const limb = (index: number): number => {
      this.pushLimb(slot, index);
      return this.#emit.popToLocal();
    };
    word.limbs = [limb(0), limb(1), limb(2), limb(3)];
    return word.limbs;
  }

  /** Pushes one limb of the value in a memory slot onto WebAssembly's stack. */
  pushLimb(slot: number, index: number): void {
    this.#emit.get(local.base);
    this.#emit.loadI64(offsetOf(slot) + index * 8);
  }

  #slotOf(word: Word): number {
    for (const [index, slotWord] of this.#wordInSlot) if (slotWord === word) return index;
    throw new RangeError("a word of the stack was lost");
  }

  /** Writes the top `count` words to their memory slots, for an instruction that reads and changes them there. */
  spill(count: number): void {
    this.#spillFrom(this.top - count + 1);
    this.invalidate(count);
  }

  /** Call this before the memory slots of the top `count` positions are overwritten. */
  invalidate(count: number): void {
    for (let index = this.top; index > this.top - count; index--) {
      this.#saveBeforeOverwrite(index);
      this.#wordInSlot.delete(index);
    }
  }

  /** Pushes the value that an instruction has written to the memory slot above the top. */
  pushSpilled(): void {
    const word = new Word();
    this.push(word);
    this.#wordInSlot.set(this.top, word);
  }

  /** Loads into locals the words that `emitSpills` will need. Call it before a branch in which only one side writes. */
  loadUnspilled(from = Number.NEGATIVE_INFINITY): void {
    for (const [index, word] of this.#words) if (index >= from && this.#wordInSlot.get(index) !== word) this.load(word);
  }

  /**
   * Spills all words to their memory slots. Does not update `#wordInSlot`, because the other side of a branch continues
   * without these writes.
   */
  emitSpills(from = Number.NEGATIVE_INFINITY): void {
    for (const [slot, word] of this.#words) {
      if (slot < from || this.#wordInSlot.get(slot) === word) continue;
      for (const [index, limb] of (word.limbs as Limbs).entries()) {
        this.#emit.get(local.base);
        this.#emit.push(limb);
        this.#emit.storeI64(offsetOf(slot) + index * 8);
      }
    }
  }

  #spillFrom(from: number): void {
    this.loadUnspilled(from);
    for (const [index, word] of this.#words)
      if (index >= from && this.#wordInSlot.get(index) !== word) this.#saveBeforeOverwrite(index);
    this.emitSpills(from);
    for (const [index, word] of this.#words) if (index >= from) this.#wordInSlot.set(index, word);
  }

  /** Reads a word into locals if only this memory slot contains it and another position still needs it. */
  #saveBeforeOverwrite(slot: number): void {
    const slotWord = this.#wordInSlot.get(slot);
    if (!slotWord || slotWord.limbs) return;
    for (const [index, word] of this.#words) if (word === slotWord && index !== slot) return void this.load(slotWord);
  }

  /** Pushes the address of the top value on WebAssembly's stack. */
  pushPointer(): void {
    this.#emit.get(local.base);
    this.#emit.i32(offsetOf(this.top));
    this.#emit.code(0x6a); // i32.add
  }
}

const offsetOf = (index: number): number => (MAX_GROWTH - index) * 32;
