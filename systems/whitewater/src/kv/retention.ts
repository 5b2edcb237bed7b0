/**
 * Finds the revisions that are older than the history to keep, as etcd does with `--auto-compaction-retention`. Every
 * member remembers which revision there was when, so that a new leader goes on at once.
 */

/** How many moments are remembered. History may be kept longer by the time between two of them. */
const MAX_SAMPLES = 10;

export class Retention {
  readonly #keptMs: number;
  readonly #seen: { readonly atMs: number; readonly revision: number }[] = [];

  constructor(keptMs: number) {
    this.#keptMs = keptMs;
  }

  /** Call this often. Returns the revision to compact, once; undefined if no further one is old enough. */
  outdated(nowMs: number, revision: number): number | undefined {
    const last = this.#seen.at(-1)?.atMs ?? Number.NEGATIVE_INFINITY;
    if (nowMs - last >= this.#keptMs / MAX_SAMPLES) this.#seen.push({ atMs: nowMs, revision });
    let old: number | undefined;
    while (nowMs - (this.#seen[0]?.atMs ?? nowMs) >= this.#keptMs) old = this.#seen.shift()?.revision;
    return old;
  }
}
