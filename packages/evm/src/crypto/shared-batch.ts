/** A work queue of signatures in shared memory, from which several threads recover signers. */
import { fromInteger, padStart, toInteger } from "../bytes/integers.ts";
import type { Address, Hash } from "../types.ts";
import { recoverAddress, type Signature } from "./signature.ts";

export interface SignedHash {
  readonly hash: Hash;
  readonly signature: Signature;
}

const states = { pending: 0, recovered: 1, invalid: 2 } as const;

/** Byte offsets in an item. The result must not overwrite the input: two threads may work on the same item. */
const offsets = { hash: 0, r: 32, s: 64, parity: 96, address: 97 } as const;
const ITEM_BYTES = 117;

/**
 * Threads claim signatures with an atomic counter. The caller never waits for a stalled thread: `results` redoes any
 * signature that was claimed but not finished.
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
      batch.#items.set(hash, start + offsets.hash);
      batch.#items.set(padStart(fromInteger(signature.r), 32), start + offsets.r);
      batch.#items.set(padStart(fromInteger(signature.s), 32), start + offsets.s);
      batch.#items[start + offsets.parity] = signature.yParity;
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

  /** Returns the signers in order; undefined for an invalid signature. */
  results(): readonly (Address | undefined)[] {
    return Array.from({ length: this.length }, (_, index) => {
      if (Atomics.load(this.#states, index) === states.pending) this.#recover(index);
      const start = index * ITEM_BYTES + offsets.address;
      return this.#states[index] === states.recovered ? this.#items.slice(start, start + 20) : undefined;
    });
  }

  #recover(index: number): void {
    const start = index * ITEM_BYTES;
    const part = (from: number) => this.#items.slice(start + from, start + from + 32);
    const signature = {
      r: toInteger(part(offsets.r)),
      s: toInteger(part(offsets.s)),
      yParity: this.#items[start + offsets.parity]!,
    };
    const address = recoverAddress(part(offsets.hash), signature);
    if (address) this.#items.set(address, start + offsets.address);
    Atomics.store(this.#states, index, address ? states.recovered : states.invalid);
  }
}
