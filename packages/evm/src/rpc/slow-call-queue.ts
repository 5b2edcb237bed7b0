/** Spreads slow JSON-RPC methods over turns of the event loop, so that they can't starve fast ones. */
import { failed } from "./errors.ts";

/** How long slow methods may run in one turn of the event loop before the next one has to wait. */
const TURN_MS = 10;
/** Beyond this number, methods run at once, so that callers must wait until their requests are read. */
const MAX_WAITING = 1_000;

/**
 * Runs methods that may be slow. If some have already taken a while in this turn of the event loop, the others follow
 * one by one in later turns. So a payment or a small read waits for one slow call and not for those of all clients.
 */
export class SlowCallQueue {
  readonly #now: () => number;
  /** Each returns false if its client has disconnected, so that there was nothing to do. */
  readonly #waiting: (() => boolean)[] = [];
  /** When this turn has taken long enough. Undefined if no method has run in it. */
  #end: number | undefined;

  constructor(now: () => number = () => performance.now()) {
    this.#now = now;
  }

  /** Returns or throws what `run` does, or a promise of it if it has to wait. */
  take(run: () => unknown, isGone = () => false): unknown {
    if (this.#end === undefined) {
      this.#end = this.#now() + TURN_MS;
      setImmediate(() => this.#runNext());
    }
    const isFree = this.#waiting.length === 0 && this.#now() <= this.#end;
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
      this.#end = undefined;
      return;
    }
    setImmediate(() => this.#runNext());
    let hasRun = false;
    while (!hasRun && this.#waiting.length > 0) hasRun = this.#waiting.shift()!();
  }
}
