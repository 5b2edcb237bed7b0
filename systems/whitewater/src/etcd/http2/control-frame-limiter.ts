/**
 * Limits frames that do nothing for a call: pings, settings, priorities, window updates, resets, empty data. Each costs
 * the client a few bytes and us a little work. So a client may send a certain number of them, and this allowance is
 * refilled with time and with each answered call. Real traffic never uses it up, because clients send only a few such
 * frames per answer.
 */
import { ConnectionError } from "./connection-error.ts";
import { http2Error } from "./frames.ts";

const MAX_FRAMES = 10_000;
const PER_MS = 1;
const PER_ANSWER = 4;

export class ControlFrameLimiter {
  #left = MAX_FRAMES;
  #refilledMs: number;
  readonly #nowMs: () => number;

  constructor(nowMs: () => number = () => performance.now()) {
    this.#nowMs = nowMs;
    this.#refilledMs = nowMs();
  }

  /** Throws ConnectionError if nothing is left. */
  spend(count = 1): void {
    this.#left -= count;
    if (this.#left >= 0) return;
    // Read the clock only here, because that takes longer than handling a frame.
    const now = this.#nowMs();
    this.#left = Math.min(MAX_FRAMES, this.#left + (now - this.#refilledMs) * PER_MS);
    this.#refilledMs = now;
    if (this.#left < 0) throw new ConnectionError(http2Error.enhanceYourCalm);
  }

  /** Call this when something was sent for a call. */
  earn(): void {
    this.#left = Math.min(MAX_FRAMES, this.#left + PER_ANSWER);
  }
}
