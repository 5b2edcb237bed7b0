/** Spreads slow JSON-RPC methods over turns of the event loop, so that they can't starve fast ones. */
import { failed } from "./errors.ts";

/** How long slow methods may run in one turn of the event loop before the next one has to wait. */
const TURN_MS = 10;
/** With a full queue, methods run at once. That blocks the reading of further requests, as backpressure. */
const MAX_WAITING = 1_000;

/**
 * Once slow methods have used `TURN_MS` of a turn, further ones are queued and run one per turn. So a fast request
 * waits for one slow call, not for all of them.
 */
export class SlowCallQueue {
  readonly #now: () => number;
  /** Each returns false if its client has disconnected, so that there was nothing to do. */
  readonly #waiting: (() => boolean)[] = [];
  /** When this turn's time budget ends. Undefined if no method has run in this turn. */
  #turnEnd: number | undefined;

  constructor(now: () => number = () => performance.now()) {
    this.#now = now;
  }

  /** Returns or throws what `run` does, or a promise of it if it has to wait. */
  schedule(run: () => unknown, isGone = () => false): unknown {
    if (this.#turnEnd === undefined) {
      this.#turnEnd = this.#now() + TURN_MS;
      setImmediate(() => this.#runNext());
    }
    const isFree = this.#waiting.length === 0 && this.#now() <= this.#turnEnd;
    if (isFree || this.#waiting.length >= MAX_WAITING) return run();
    return new Promise((resolve, reject) => {
      this.#waiting.push(() => {
        const isNeeded = !isGone();
        try {
          if (!isNeeded) throw failed("the client has disconnected");
          resolve(run());
        } catch (error) {
          reject(error);
        }
        return isNeeded;
      });
    });
  }

  #runNext(): void {
    if (this.#waiting.length === 0) {
      this.#turnEnd = undefined;
      return;
    }
    setImmediate(() => this.#runNext());
    let hasRun = false;
    while (!hasRun && this.#waiting.length > 0) hasRun = this.#waiting.shift()!();
  }
}
