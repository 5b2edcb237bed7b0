/**
 * Commands that took longer than the latency monitor's threshold, as LATENCY shows them. Only the slowest command of
 * each kind and second is kept.
 */
const MAX_SAMPLES = 160;

export interface Sample {
  readonly atSeconds: number;
  readonly ms: number;
}

export interface Series {
  readonly maxMs: number;
  /** The newest sample comes last. */
  readonly samples: readonly Sample[];
}

export class LatencyMonitor {
  readonly #series = new Map<string, Series>();

  /** By kind. */
  get all(): ReadonlyMap<string, Series> {
    return this.#series;
  }

  add(kind: string, ms: number): void {
    const atSeconds = Math.floor(Date.now() / 1000);
    const { maxMs, samples } = this.#series.get(kind) ?? { maxMs: 0, samples: [] };
    const last = samples.at(-1);
    const isSame = last?.atSeconds === atSeconds;
    const next = isSame
      ? [...samples.slice(0, -1), { atSeconds, ms: Math.max(ms, last.ms) }]
      : [...samples, { atSeconds, ms }];
    this.#series.set(kind, { maxMs: Math.max(maxMs, ms), samples: next.slice(-MAX_SAMPLES) });
  }

  /** Returns whether there was such a series. */
  forget(kind: string): boolean {
    return this.#series.delete(kind);
  }
}
