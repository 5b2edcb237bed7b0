/**
 * Remembers where walks have passed many tombstones and no row, so that later ones can jump. A queue that deletes its
 * oldest entries would otherwise pass all deletions since the last flush at each read.
 *
 * Invariant: neither the overlay nor anything beneath it shows a row within a gap. The overlay reports each row that it
 * gets, and the rows beneath it don't change.
 */
import { compareBytes } from "../../buffers.ts";
import { countWhile } from "./sorted-ids.ts";

/** A jump costs a seek in each layer, about as much as passing this many tombstones. */
const MIN_GAP_TOMBSTONES = 8;
const MAX_GAPS = 4096;

/** Both keys belong to it. */
interface Gap {
  readonly low: Buffer;
  readonly high: Buffer;
}

export class Gaps {
  /** Changes whenever a row may have appeared. A walk that began before may have missed it, and must add no gap. */
  version = 0;
  /** Ascending, and disjoint. */
  #gaps: Gap[] = [];

  get isEmpty(): boolean {
    return this.#gaps.length === 0;
  }

  around(key: Uint8Array): Gap | undefined {
    const gap = this.isEmpty ? undefined : this.#gaps[this.#countBelow(key)];
    return gap && compareBytes(gap.low, key) <= 0 ? gap : undefined;
  }

  /** Takes the two ends in any order, and joins the gaps that they touch. */
  add(one: Buffer, other: Buffer): void {
    const [from, to] = compareBytes(one, other) <= 0 ? [one, other] : [other, one];
    // A short key would keep the whole pool that it lies in.
    const low = this.around(from)?.low ?? Buffer.from(new Uint8Array(from).buffer);
    const high = this.around(to)?.high ?? Buffer.from(new Uint8Array(to).buffer);
    const first = this.#countBelow(low);
    const joined = countWhile(this.#gaps, (gap) => compareBytes(gap.low, high) <= 0) - first;
    if (joined > 0 || this.#gaps.length < MAX_GAPS) this.#gaps.splice(first, joined, { low, high });
  }

  /** Call this when the key gets a row. */
  fill(key: Uint8Array): void {
    this.version++;
    if (this.around(key)) this.#gaps.splice(this.#countBelow(key), 1);
  }

  clear(): void {
    this.version++;
    this.#gaps = [];
  }

  #countBelow(key: Uint8Array): number {
    return countWhile(this.#gaps, ({ high }) => compareBytes(high, key) < 0);
  }
}

/** The tombstones that a walk has passed since its last row. */
export class TombstoneRun {
  readonly #gaps: Gaps;
  readonly #version: number;
  #first: Buffer | undefined;
  #last: Buffer | undefined;
  #count = 0;

  constructor(gaps: Gaps) {
    this.#gaps = gaps;
    this.#version = gaps.version;
  }

  /** If the tombstone lies in a gap, returns the key after which the walk goes on. */
  pass(key: Buffer, direction: 1 | -1): Buffer | undefined {
    const gap = this.#gaps.version === this.#version ? this.#gaps.around(key) : undefined;
    const gapEnd = direction > 0 ? gap?.high : gap?.low;
    if (this.#count++ === 0) this.#first = key;
    this.#last = gapEnd ?? key;
    return gapEnd;
  }

  /** Call this at each row, and at the end of the range. */
  end(): void {
    if (this.#count >= MIN_GAP_TOMBSTONES && this.#gaps.version === this.#version)
      this.#gaps.add(this.#first as Buffer, this.#last as Buffer);
    this.#count = 0;
  }
}
