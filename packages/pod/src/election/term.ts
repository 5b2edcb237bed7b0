/** One term of leadership, which lasts for as long as the Lease is renewed in time. */
import type { PodClock } from "../clock.ts";
import { ElectionError } from "../errors.ts";
import type { Term } from "./types.ts";

/**
 * A term that its election extends and ends. The timer only makes sure that the signal aborts in time. What counts is
 * the comparison with the monotonic clock, so a process that was stopped or starved finds its term over as soon as it
 * checks.
 */
export class LiveTerm implements Term {
  readonly epoch: number;
  readonly #clock: PodClock;
  readonly #onEnd: (reason: string) => void;
  readonly #controller = new AbortController();
  #validUntil: number;
  #cancelTimer: () => void = () => undefined;

  constructor(epoch: number, validUntil: number, clock: PodClock, onEnd: (reason: string) => void) {
    this.epoch = epoch;
    this.#validUntil = validUntil;
    this.#clock = clock;
    this.#onEnd = onEnd;
    this.#arm();
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  get validUntil(): number {
    return this.#validUntil;
  }

  isValid(): boolean {
    if (this.signal.aborted) return false;
    if (this.#clock.now() < this.#validUntil) return true;
    this.end("the renew deadline has passed");
    return false;
  }

  remainingMs(): number {
    return this.signal.aborted ? 0 : Math.max(0, this.#validUntil - this.#clock.now());
  }

  /** Extends the term if it is still valid. An answer that comes too late changes nothing. */
  extend(validUntil: number): void {
    if (this.isValid()) this.#validUntil = Math.max(this.#validUntil, validUntil);
  }

  end(reason: string): void {
    if (this.signal.aborted) return;
    this.#cancelTimer();
    this.#controller.abort(new ElectionError("not-leader", `epoch ${this.epoch} is over: ${reason}`));
    this.#onEnd(reason);
  }

  /** Sets the expiry timer. Renewals don't reset it: if the term is still valid when it fires, it is set again. */
  #arm(): void {
    this.#cancelTimer = this.#clock.after(Math.max(1, this.remainingMs()), () => {
      if (this.isValid()) this.#arm();
    });
  }
}
