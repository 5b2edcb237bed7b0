/** Notices clients that give up after they were accepted, which the listen queue does not show. */
import { areGivingUp, expectStorm } from "@coracle/base/accept";
import { cpuPressure } from "@coracle/base/cpu-pressure";

const WINDOW_MS = 2000;

export class Departures {
  readonly #clients: { readonly size: number };
  #count = 0;
  #since = Number.NEGATIVE_INFINITY;

  constructor(clients: { readonly size: number }) {
    this.#clients = clients;
  }

  /** Call this for a client that closes while its command is under way. */
  add(): void {
    if (!cpuPressure.isStarved) return;
    const now = performance.now();
    if (now - this.#since >= WINDOW_MS) [this.#since, this.#count] = [now, 0];
    if (!areGivingUp(++this.#count, this.#clients.size)) return;
    this.#count = 0;
    expectStorm(true);
  }
}
