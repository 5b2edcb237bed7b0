/**
 * Delays the leader's answers to forwarded proposals that it has accepted, so that many share one packet. No caller
 * waits for them: a follower learns the outcome from the log.
 */

const MAX_COUNT = 32;
/** A follower keeps a request in memory until it is answered. */
const MAX_REQUEST_BYTES = 256 << 10;

export class Receipts {
  readonly #maxCount: number;
  readonly #delayed: (() => void)[] = [];
  #requestBytes = 0;

  /** Takes only a small share of `maxRequests`, the limit for unanswered requests on a connection. */
  constructor(maxRequests = Infinity) {
    this.#maxCount = Math.min(MAX_COUNT, maxRequests / 8);
  }

  add(requestBytes: number, answer: () => void): void {
    this.#delayed.push(answer);
    this.#requestBytes += requestBytes;
    if (this.#delayed.length >= this.#maxCount || this.#requestBytes >= MAX_REQUEST_BYTES) this.flush();
  }

  flush(): void {
    this.#requestBytes = 0;
    for (const answer of this.#delayed.splice(0)) answer();
  }
}
