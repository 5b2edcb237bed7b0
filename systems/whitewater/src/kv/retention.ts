/**
 * Finds the revisions that are older than the history to keep, as etcd does with `--auto-compaction-retention`. Every
 * member samples its revision over time, so that a new leader can compact without waiting a full period.
 */

/** Samples per retention period. History may be kept one sampling interval too long. */
const MAX_SAMPLES = 10;

export class Retention {
  readonly #keptMs: number;
  readonly #samples: { readonly atMs: number; readonly revision: number }[] = [];

  constructor(keptMs: number) {
    this.#keptMs = keptMs;
  }

  /** Call this often. Returns each revision once; undefined if no further one is old enough. */
  revisionToCompact(nowMs: number, revision: number): number | undefined {
    const last = this.#samples.at(-1)?.atMs ?? Number.NEGATIVE_INFINITY;
    if (nowMs - last >= this.#keptMs / MAX_SAMPLES) this.#samples.push({ atMs: nowMs, revision });
    let old: number | undefined;
    while (nowMs - (this.#samples[0]?.atMs ?? nowMs) >= this.#keptMs) old = this.#samples.shift()?.revision;
    return old;
  }
}
