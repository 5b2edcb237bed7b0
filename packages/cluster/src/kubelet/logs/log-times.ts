/**
 * The times at which the parts of a log were written. Programs write directly to their log file, so the file itself has
 * no timestamps. Instead, the kubelet records the file's size whenever the system reports a change. The time of a line
 * is that of the first record that includes its end.
 */
export class LogTimes {
  /** Sizes and times, both ascending. At most `limit` entries. */
  #samples: (readonly [size: number, at: number])[];
  readonly #limit: number;

  constructor(samples: readonly (readonly [number, number])[] = [], limit = 4096) {
    this.#samples = [...samples];
    this.#limit = limit;
  }

  get size(): number {
    return this.#samples.at(-1)?.[0] ?? 0;
  }

  /** At the limit, every second record is dropped, so the times of older lines become less precise. */
  record(size: number, at: number): void {
    if (size <= this.size) return;
    if (this.#samples.length >= this.#limit) this.#samples = this.#samples.filter((_, index) => index % 2 === 1);
    this.#samples.push([size, at]);
  }

  /** The time of the byte that ends at `end`. Returns `fallback` for bytes that are not recorded yet. */
  at(end: number, fallback: number): number {
    let low = 0;
    let high = this.#samples.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#samples[middle]?.[0] ?? 0) < end) low = middle + 1;
      else high = middle;
    }
    return this.#samples[low]?.[1] ?? fallback;
  }

  toJSON(): readonly (readonly [number, number])[] {
    return this.#samples;
  }
}
