/**
 * Decides when one table reads ahead. The kernel's own readahead is off (lmdb-file.ts), so scans and long rows would
 * wait for the disk once for each page. Reading ahead wastes time on cached pages, so it waits for major page faults.
 */

/** Faults are counted after so many bytes of scans and long rows. */
const SAMPLE_BYTES = 128 * 1024;
/** A quarter of the sample's pages. */
const COLD_FAULTS = 8;
const LONG_ROW_BYTES = 12 * 1024;
/** What LMDB stores for a row beside its key and value. */
const ROW_BYTES = 16;
/** A scan reads as far ahead as it has come, within these bounds. */
const MIN_WINDOW_BYTES = 32 * 1024;
const MAX_WINDOW_BYTES = 512 * 1024;
/** Reading ahead hides the faults, so after this many times it pauses to look for them again. */
const READS_PER_SAMPLE = 64;

/** Caches the key's row, and those after it up to so many bytes of the file. */
type Load = (key: Uint8Array, budgetBytes: number) => void;

export class ReadAhead {
  readonly #load: Load;
  readonly #countFaults: () => number;
  #faults: number;
  #sampledBytes = 0;
  #readsLeft = 0;
  #wasLong = false;

  constructor(load: Load, countFaults = () => process.resourceUsage().majorPageFault) {
    this.#load = load;
    this.#countFaults = countFaults;
    this.#faults = countFaults();
  }

  /** A row's length is not known before it is read, so the last row stands for it. */
  beforeLookup(key: Uint8Array): void {
    if (this.#wasLong) this.#loadIfCold(key, 0);
  }

  afterLookup(rowBytes: number): void {
    this.#wasLong = rowBytes >= LONG_ROW_BYTES;
    if (this.#wasLong) this.#sample(rowBytes);
  }

  /** Call the returned function with each row of an ascending scan. */
  beginScan(): (key: Uint8Array, valueBytes: number) => void {
    let [scannedBytes, windowBytes] = [0, MIN_WINDOW_BYTES];
    return (key, valueBytes) => {
      scannedBytes += ROW_BYTES + key.length + valueBytes;
      // Pages may be half empty.
      if (2 * scannedBytes < windowBytes) return;
      this.#sample(scannedBytes);
      scannedBytes = 0;
      windowBytes = Math.min(MAX_WINDOW_BYTES, 2 * windowBytes);
      this.#loadIfCold(key, windowBytes);
    };
  }

  /** For a bulk removal, which touches a page of each row. So long rows are not worth reading. */
  loadRows(key: Uint8Array, count: number, meanRowBytes: number): void {
    if (meanRowBytes > 0 && meanRowBytes < LONG_ROW_BYTES) this.#load(key, count * meanRowBytes);
  }

  #loadIfCold(key: Uint8Array, budgetBytes: number): void {
    if (this.#readsLeft === 0) return;
    this.#readsLeft--;
    this.#load(key, budgetBytes);
  }

  #sample(bytes: number): void {
    this.#sampledBytes += bytes;
    if (this.#sampledBytes < SAMPLE_BYTES) return;
    const faults = this.#countFaults();
    if (faults - this.#faults >= COLD_FAULTS) this.#readsLeft = READS_PER_SAMPLE;
    this.#faults = faults;
    this.#sampledBytes = 0;
  }
}
