/**
 * Bounds the rows that transactions collect for their answers. One transaction may ask for all keys thousands of times,
 * and every member performs it. Answers are not part of the state, so leaving one out changes nothing in the store.
 */
import type { KeyValue } from "../proto/kv.ts";
import { STEP_KEYS } from "./steps.ts";

/** Memory per key-value pair (row). Short results hold copies of the pairs, long ones references into the store. */
const COPY_BYTES = 200;
const REFERENCE_BYTES = 12;
const MIN_BYTES = 16 * 1024 * 1024;

export class RowAllowance {
  #leftBytes: number;

  /** Enough to read all keys twice. */
  constructor(keys: number) {
    this.#leftBytes = MIN_BYTES + 2 * keys * REFERENCE_BYTES;
  }

  /** Returns false if the rows don't fit. A single row always fits. */
  tryCharge({ length }: readonly KeyValue[]): boolean {
    if (length <= 1) return true;
    const bytes = length * (length > STEP_KEYS ? REFERENCE_BYTES : COPY_BYTES);
    if (bytes > this.#leftBytes) return false;
    this.#leftBytes -= bytes;
    return true;
  }
}
