export interface MiningMode {
  /** Whether each transaction is mined as soon as it arrives. */
  readonly isAutomatic: boolean;
  /** Milliseconds between blocks, which are mined even without transactions. 0 turns this off. */
  readonly intervalMs: number;
}

export interface MinerDriver {
  /** Mines blocks until the pool has no executable transaction left. */
  mineWaiting(): void;
  mineOne(): void;
  readonly onError?: ((error: unknown) => void) | undefined;
}

/** Decides when a development chain mines blocks. */
export class Miner {
  readonly #driver: MinerDriver;
  #mode: MiningMode;
  #timer: NodeJS.Timeout | undefined;
  /** Transactions that arrive in the same turn of the event loop share a block. */
  #nextBlock: Promise<void> | undefined;
  #isFailing = false;

  constructor(driver: MinerDriver, mode: MiningMode) {
    this.#driver = driver;
    this.#mode = mode;
  }

  get mode(): MiningMode {
    return this.#mode;
  }

  /** Mines at intervals until `stop`, if an interval is set. */
  start(): void {
    clearInterval(this.#timer);
    const { intervalMs } = this.#mode;
    if (intervalMs > 0) this.#timer = setInterval(() => this.#onInterval(), intervalMs);
  }

  #onInterval(): void {
    try {
      this.#driver.mineOne();
      this.#isFailing = false;
    } catch (error) {
      if (!this.#driver.onError) throw error;
      if (!this.#isFailing) this.#driver.onError(error);
      this.#isFailing = true;
    }
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#timer = undefined;
  }

  set(change: Partial<MiningMode>): void {
    this.#mode = { ...this.#mode, ...change };
    this.start();
    if (this.#mode.isAutomatic) this.#driver.mineWaiting();
  }

  /** If mining is automatic, resolves once the transaction's block is mined. */
  onTransaction(): Promise<void> {
    if (!this.#mode.isAutomatic) return Promise.resolve();
    this.#nextBlock ??= new Promise((resolve, reject) => {
      setImmediate(() => {
        this.#nextBlock = undefined;
        try {
          this.#driver.mineWaiting();
          resolve();
        } catch (error) {
          reject(error);
        }
      });
    });
    return this.#nextBlock;
  }
}
