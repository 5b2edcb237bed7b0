/** Slows down password guessing, with exponential backoff for each pair of client address and user name. */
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
const RESET_AFTER_MS = 600_000;
const MAX_KEYS = 10_000;

export class LoginThrottle {
  readonly #options: LoginThrottleOptions;
  readonly #failures = new Map<string, FailedLogins>();

  constructor(options: LoginThrottleOptions) {
    this.#options = options;
  }

  /** Resolves when the password may be checked. Rejects with `too-many-requests`. */
  async waitForAttempt(key: string): Promise<void> {
    const failures = this.#failures.get(key);
    if (failures === undefined) return;
    const now = this.#options.nowMs();
    if (now > failures.nextMs + RESET_AFTER_MS) return void this.#failures.delete(key);
    const waitMs = Math.max(0, failures.nextMs - now);
    if (waitMs > MAX_WAIT_MS) throw refuse("too-many-requests");
    failures.nextMs = now + waitMs + backoffMs(failures.count);
    if (waitMs > 0) await this.#options.wait(waitMs);
  }

  recordFailure(key: string): void {
    const count = (this.#failures.get(key)?.count ?? 0) + 1;
    const soonest = this.#options.nowMs() + backoffMs(count);
    const nextMs = Math.max(soonest, this.#failures.get(key)?.nextMs ?? 0);
    this.#failures.delete(key);
    this.#failures.set(key, { count, nextMs });
    const [oldest] = this.#failures.keys();
    if (this.#failures.size > MAX_KEYS && oldest !== undefined) this.#failures.delete(oldest);
  }

  recordSuccess(key: string): void {
    this.#failures.delete(key);
  }
}

const backoffMs = (count: number): number => Math.min(MAX_PAUSE_MS, FIRST_PAUSE_MS * 2 ** (count - 1));
