/** Counts what a memtable's changes add to the keys beneath it, and looks up each changed key only once. */
import { copyOf } from "../../buffers.ts";
import { chargeSteps, checkClock } from "../meter.ts";
import type { Presence } from "./layer.ts";
import type { RowLog } from "./row-log.ts";

/** The cost (meter.ts) of finding out whether a changed key is new. */
const PEEK_STEPS = 3;
const UNTIMED_PEEKS = 128;

export class KeyDelta {
  /** Negative if the changes remove more keys than they add. Exact after `catchUp`. */
  size = 0;
  /** How many of the replaced keys had an expiry. */
  replacedExpiring = 0;
  /** The changed keys that were not looked up yet. */
  readonly #pending: Uint8Array[] = [];

  constructor(rows: RowLog) {
    rows.forEachRow((key, stored) => {
      this.#pending.push(key);
      if (stored) this.size++;
    });
  }

  get pendingCount(): number {
    return this.#pending.length;
  }

  /** `wasPresent` is undefined for a key's first change. */
  changed(key: Uint8Array, wasPresent: boolean | undefined, isPresent: boolean): void {
    if (wasPresent === undefined) this.#pending.push(copyOf(key));
    this.size += Number(isPresent) - Number(wasPresent === true);
  }

  /** `peek` returns what is beneath. If this is interrupted, the next call goes on. */
  catchUp(peek: (key: Uint8Array) => Presence): void {
    // In advance, so that many lookups move to another thread before any has waited for the disk here.
    chargeSteps(this.#pending.length * PEEK_STEPS);
    for (let key = this.#pending.at(-1); key; key = this.#pending.at(-1)) {
      if (this.#pending.length % UNTIMED_PEEKS === 0) checkClock();
      const lower = peek(key);
      this.#pending.pop();
      if (lower === "absent") continue;
      this.size--;
      if (lower.expiresAt !== undefined) this.replacedExpiring++;
    }
  }
}
