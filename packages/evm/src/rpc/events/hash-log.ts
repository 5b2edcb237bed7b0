/** A bounded buffer of block or transaction hashes, from which polled JSON-RPC filters read their changes. */
import type { Hash } from "../../types.ts";

/** The hash of a block or a pending transaction. */
export interface HashLogEntry {
  readonly hash: Hash;
  /** Whether the block has left the chain. */
  readonly isRemoved: boolean;
}

/** A list of events that all readers share. Each reader remembers its own position. */
export class HashLog {
  readonly #capacity: number;
  #items: HashLogEntry[] = [];
  /** The position of the oldest item that is still stored. */
  #first = 0;

  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  /** The position of the next item. */
  get end(): number {
    return this.#first + this.#items.length;
  }

  add(hashes: readonly Hash[], isRemoved = false): void {
    for (const hash of hashes) this.#items.push({ hash, isRemoved });
    // Drop a tenth at once, because the remaining items must be moved each time.
    if (this.#items.length > this.#capacity) this.dropBefore(this.end - Math.floor(this.#capacity * 0.9));
  }

  /** Returns the items from this position on. Undefined if some of them were already dropped. */
  since(position: number): readonly HashLogEntry[] | undefined {
    return position < this.#first ? undefined : this.#items.slice(position - this.#first);
  }

  dropBefore(position: number): void {
    const count = position - this.#first;
    if (count <= 0) return;
    this.#items = this.#items.slice(count);
    this.#first = position;
  }
}
