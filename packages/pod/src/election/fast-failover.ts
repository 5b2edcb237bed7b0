/**
 * Fast failover: takes over the Lease of an unresponsive holder before it expires. `EarlyRules` decide whether that is
 * safe; this file only makes it fast. Calls time out early and are retried with exponential backoff, so that an API
 * server which is merely slow gets enough time in the end.
 */
import type { EarlyRules, LeaseRecord } from "./types.ts";

const FIRST_CALL_TIMEOUT_MS = 500;
const FIRST_PAUSE_MS = 25;
const MAX_DOUBLINGS = 8;

export class FastFailover {
  readonly #podName: string;
  #rules: EarlyRules | undefined;
  #failures = 0;

  constructor(podName: string) {
    this.#podName = podName;
  }

  enable(rules: EarlyRules): void {
    this.#rules = rules;
  }

  succeeded(): void {
    this.#failures = 0;
  }

  failed(): void {
    this.#failures = Math.min(this.#failures + 1, MAX_DOUBLINGS);
  }

  /**
   * Whether another pod holds the Lease and may be replaced now. Not for a holder with this pod's own name: the others
   * can't tell the two apart, so its Lease must end first.
   */
  mayTake(record: LeaseRecord | undefined): boolean {
    if (!this.#rules || record?.holder === undefined || record.holder === this.#podName) return false;
    return this.#rules.mayTake(record);
  }

  /** Whether no other pod can have taken the Lease early in the last `sinceMs`. */
  isUndisputed(sinceMs: number): boolean {
    return this.#rules?.isUndisputed(sinceMs) ?? true;
  }

  callTimeoutMs(record: LeaseRecord | undefined, ordinaryMs: number): number {
    return this.mayTake(record) ? Math.min(ordinaryMs, FIRST_CALL_TIMEOUT_MS * 2 ** this.#failures) : ordinaryMs;
  }

  pauseMs(record: LeaseRecord | undefined, ordinaryMs: number): number {
    return this.mayTake(record) ? Math.min(ordinaryMs, FIRST_PAUSE_MS * 2 ** this.#failures) : ordinaryMs;
  }
}
