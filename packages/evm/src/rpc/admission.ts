/**
 * Admission control for transactions, on a node that is short of CPU time.
 *
 * This thread takes transactions faster than the chain's can commit them, and what it has passed on can't be withdrawn.
 * Once that queue is longer than the clients' timeout, the node works only for those that have left. So the queue is
 * kept here, before a signature is checked. It keeps the order of arrival, which nonces need.
 */
import { busy } from "./errors.ts";

/** Enough to share a commit. */
const MAX_RUNNING = 32;
const MAX_WAITING = 4000;
/**
 * Below viem's timeout of 10 s. Clients that are refused at once are back at once, and that would take all the time.
 * @limit mezo and mojave: how long `eth_sendRawTransaction` waits on a CPU-starved node | the call gets error -32005,
 * and may be retried
 */
const MAX_WAIT_MS = 8000;
/** For so long after a client has left, others are taken to be impatient too. Those that are kept out can't be seen. */
const STORM_MS = 20_000;

interface WaitingCall {
  start(): void;
  refuse(): void;
  isGone(): boolean;
  readonly timeout: NodeJS.Timeout;
}

export interface AdmissionOptions {
  isStarved(): boolean;
  /** Called while calls wait and clients give up. Patient clients are no reason to keep others out. */
  onOverload(): void;
}

const overloaded = busy("this node is short of CPU time, and has not accepted the transaction");

export class Admission {
  readonly #options: AdmissionOptions;
  readonly #waiting = new Set<WaitingCall>();
  #running = 0;
  #abandonedAt = Number.NEGATIVE_INFINITY;

  constructor(options: AdmissionOptions) {
    this.#options = options;
  }

  /** Rejects with `busy`, and never makes the call, if it has waited too long or its client has left meanwhile. */
  run(call: () => unknown, isGone: () => boolean): Promise<unknown> {
    if (this.#waiting.size === 0 && this.#hasRoom) return this.#start(call, isGone);
    if (performance.now() - this.#abandonedAt < STORM_MS) this.#options.onOverload();
    if (this.#waiting.size >= MAX_WAITING) return Promise.reject(overloaded);
    return new Promise((resolve, reject) => {
      const refuse = (): void => {
        this.#waiting.delete(waiting);
        if (isGone()) this.#abandonedAt = performance.now();
        reject(overloaded);
      };
      const timeout = setTimeout(refuse, MAX_WAIT_MS).unref();
      const waiting: WaitingCall = { start: () => resolve(this.#start(call, isGone)), refuse, isGone, timeout };
      this.#waiting.add(waiting);
    });
  }

  get #hasRoom(): boolean {
    return this.#running < MAX_RUNNING || !this.#options.isStarved();
  }

  async #start(call: () => unknown, isGone: () => boolean): Promise<unknown> {
    this.#running++;
    try {
      return await call();
    } finally {
      this.#running--;
      if (isGone()) this.#abandonedAt = performance.now();
      // Answers go out first, and closed connections are noticed.
      if (this.#waiting.size > 0) setImmediate(this.#startWaiting);
    }
  }

  readonly #startWaiting = (): void => {
    for (const waiting of this.#waiting) {
      if (!this.#hasRoom) return;
      this.#waiting.delete(waiting);
      clearTimeout(waiting.timeout);
      if (waiting.isGone()) waiting.refuse();
      else waiting.start();
    }
  };
}
