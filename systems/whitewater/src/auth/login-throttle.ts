/**
 * Slows down attempts to guess passwords. After a wrong password, further attempts from the same address for the same
 * user must wait longer each time.
 */
import { refuse } from "../refusals.ts";

export interface LoginThrottleOptions {
  /** Monotonic. */
  readonly nowMs: () => number;
  readonly wait: (ms: number) => Promise<unknown>;
}

interface FailedLogins {
  count: number;
  /** When the next attempt may be made. */
  nextMs: number;
}

const FIRST_PAUSE_MS = 100;
const MAX_PAUSE_MS = 5000;
/** An attempt that would have to wait longer is refused. */
const MAX_WAIT_MS = 10_000;
const FORGOTTEN_AFTER_MS = 600_000;
const MAX_KEYS = 10_000;

export class LoginThrottle {
  readonly #options: LoginThrottleOptions;
  readonly #wrong = new Map<string, FailedLogins>();

  constructor(options: LoginThrottleOptions) {
    this.#options = options;
  }

  /** Resolves when the password may be checked. Rejects with `too-many-requests`. */
  async turn(key: string): Promise<void> {
    const wrong = this.#wrong.get(key);
    if (wrong === undefined) return;
    const now = this.#options.nowMs();
    if (now > wrong.nextMs + FORGOTTEN_AFTER_MS) return void this.#wrong.delete(key);
    const waitMs = Math.max(0, wrong.nextMs - now);
    if (waitMs > MAX_WAIT_MS) throw refuse("too-many-requests");
    wrong.nextMs = now + waitMs + pauseMs(wrong.count);
    if (waitMs > 0) await this.#options.wait(waitMs);
  }

  wrong(key: string): void {
    const count = (this.#wrong.get(key)?.count ?? 0) + 1;
    const soonest = this.#options.nowMs() + pauseMs(count);
    const nextMs = Math.max(soonest, this.#wrong.get(key)?.nextMs ?? 0);
    this.#wrong.delete(key);
    this.#wrong.set(key, { count, nextMs });
    const [oldest] = this.#wrong.keys();
    if (this.#wrong.size > MAX_KEYS && oldest !== undefined) this.#wrong.delete(oldest);
  }

  right(key: string): void {
    this.#wrong.delete(key);
  }
}

const pauseMs = (count: number): number => Math.min(MAX_PAUSE_MS, FIRST_PAUSE_MS * 2 ** (count - 1));
