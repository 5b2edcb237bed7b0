/** Queues the searches of CometBFT's RPC, and limits their time. */
import { setImmediate as turn } from "node:timers/promises";
import { createSerialQueue } from "@coracle/base/async";
import { MezoError } from "../errors.ts";

const MAX_WAITING = 100;
/** @limit mezo: the duration of a CometBFT RPC search | the search fails */
const TIMEOUT_MS = 10_000;
/** A search yields to other callers after this time. */
const TURN_MS = 20;

/** Call it between two blocks. Throws MezoError `usage` once the search has taken too long. */
export type Pause = () => Promise<void>;

/** Runs searches one at a time, because each may gather tens of megabytes over many turns of the event loop. */
export class Searches {
  readonly #now: () => number;
  readonly #queue = createSerialQueue();
  #waiting = 0;

  constructor(now: () => number = () => performance.now()) {
    this.#now = now;
  }

  /** The time limit includes the wait for other searches. Rejects with MezoError `usage` if too many wait. */
  async run<T>(search: (pause: Pause) => Promise<T>): Promise<T> {
    if (this.#waiting >= MAX_WAITING)
      throw new MezoError("usage", `${MAX_WAITING} searches are waiting: try again later`);
    this.#waiting++;
    const end = this.#now() + TIMEOUT_MS;
    let turnEnd = 0;
    const pause: Pause = async () => {
      if (this.#now() > end)
        throw new MezoError("usage", `the search took more than ${TIMEOUT_MS / 1000} s: search fewer heights`);
      if (this.#now() < turnEnd) return;
      await turn();
      turnEnd = this.#now() + TURN_MS;
    };
    return this.#queue(() => pause().then(() => search(pause))).finally(() => this.#waiting--);
  }
}
