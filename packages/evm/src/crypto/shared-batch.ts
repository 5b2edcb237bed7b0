/** A work queue of signatures in shared memory, from which several threads recover signers. */
import { fromInteger, padStart, toInteger } from "../bytes/integers.ts";
import type { Address, Hash } from "../types.ts";
import { recoverAddress, type Signature } from "./signature.ts";

export interface SignedHash {
  readonly hash: Hash;
  readonly signature: Signature;
}

const states = { open: 0, signed: 1, unsigned: 2 } as const;

/** The offsets within an item. The result has its own place, because two threads may work on the same signature. */
const at = { hash: 0, r: 32, s: 64, parity: 96, address: 97 } as const;
const ITEM_BYTES = 117;

/**
 * Signatures in memory that threads share. Each thread takes the next signature that no other has taken. No thread
 * waits for another that gets no processor time: what that one has taken but not finished is done again.
 */
export class SharedBatch {
  readonly buffer: SharedArrayBuffer;
  readonly #next: Int32Array;
  readonly #states: Int32Array;
  readonly #items: Uint8Array;

  constructor(buffer: SharedArrayBuffer, count: number) {
    this.buffer = buffer;
    this.#next = new Int32Array(buffer, 0, 1);
    this.#states = new Int32Array(buffer, 4, count);
    this.#items = new Uint8Array(buffer, 4 + 4 * count);
  }

  static of(signed: readonly SignedHash[]): SharedBatch {
    const batch = new SharedBatch(new SharedArrayBuffer(4 + (4 + ITEM_BYTES) * signed.length), signed.length);
    for (const [index, { hash, signature }] of signed.entries()) {
      const start = index * ITEM_BYTES;
      batch.#items.set(hash, start + at.hash);
      batch.#items.set(padStart(fromInteger(signature.r), 32), start + at.r);
      batch.#items.set(padStart(fromInteger(signature.s), 32), start + at.s);
      batch.#items[start + at.parity] = signature.yParity;
    }
    return batch;
  }

  get length(): number {
    return this.#states.length;
  }

  /** Recovers signers until no signature is left. */
  work(): void {
    for (;;) {
      const index = Atomics.add(this.#next, 0, 1);
      if (index >= this.length) return;
      this.#recover(index);
    }
  }

  /**
   * Returns the signers in order, or undefined if nobody can have signed. Recovers those that other threads have not
   * finished.
   */
  results(): readonly (Address | undefined)[] {
    return Array.from({ length: this.length }, (_, index) => {
      if (Atomics.load(this.#states, index) === states.open) this.#recover(index);
      const start = index * ITEM_BYTES + at.address;
      return this.#states[index] === states.signed ? this.#items.slice(start, start + 20) : undefined;
    });
  }

  #recover(index: number): void {
    const start = index * ITEM_BYTES;
    const part = (from: number) => this.#items.slice(start + from, start + from + 32);
    const signature = {
      r: toInteger(part(at.r)),
      s: toInteger(part(at.s)),
      yParity: this.#items[start + at.parity]!,
    };
    const address = recoverAddress(part(at.hash), signature);
    if (address) this.#items.set(address, start + at.address);
    Atomics.store(this.#states, index, address ? states.signed : states.unsigned);
  }
}
