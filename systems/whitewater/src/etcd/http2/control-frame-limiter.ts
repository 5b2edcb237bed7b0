/**
 * Limits frames that do nothing for a call: pings, settings, priorities, window updates, resets, empty data. Each costs
 * the client a few bytes and us a little work. So they are rate-limited by a token bucket, which is refilled with time
 * and with each answered call. Real traffic never uses it up, because clients send only a few such frames per answer.
 */
import { ConnectionError } from "./connection-error.ts";
import { http2Error } from "./frames.ts";

const MAX_FRAMES = 10_000;
const TOKENS_PER_MS = 1;
const TOKENS_PER_ANSWER = 4;

export class ControlFrameLimiter {
  #tokens = MAX_FRAMES;
  #refilledMs: number;
  readonly #nowMs: () => number;

  constructor(nowMs: () => number = () => performance.now()) {
    this.#nowMs = nowMs;
    this.#refilledMs = nowMs();
  }

  /** Throws ConnectionError if nothing is left. */
  spend(count = 1): void {
    this.#tokens -= count;
    if (this.#tokens >= 0) return;
    // Read the clock only here, because that takes longer than handling a frame.
    const now = this.#nowMs();
    this.#tokens = Math.min(MAX_FRAMES, this.#tokens + (now - this.#refilledMs) * TOKENS_PER_MS);
    this.#refilledMs = now;
    if (this.#tokens < 0) throw new ConnectionError(http2Error.enhanceYourCalm);
  }

  /** Call this when something was sent for a call. */
  earn(): void {
    this.#tokens = Math.min(MAX_FRAMES, this.#tokens + TOKENS_PER_ANSWER);
  }
}
