/** Batches lease renewals: those that arrive while a Raft proposal is in flight share the next proposal. */

type Renew = (ids: readonly bigint[]) => Promise<ReadonlyMap<bigint, number>>;

const MAX_BATCH_SIZE = 4096;

interface Batch {
  readonly ids: Set<bigint>;
  readonly result: Promise<ReadonlyMap<bigint, number>>;
  readonly start: () => void;
}

export class RenewalBatcher {
  readonly #renew: Renew;
  /** Batches that have not started. Only the last one may have room. */
  readonly #waiting: Batch[] = [];
  #isBusy = false;

  constructor(renew: Renew) {
    this.#renew = renew;
  }

  /** Resolves with the lease's TTL; 0 if there is no such lease. */
  async add(id: bigint): Promise<number> {
    if ((this.#waiting.at(-1)?.ids.size ?? MAX_BATCH_SIZE) >= MAX_BATCH_SIZE) this.#waiting.push(this.#batch());
    const { ids, result } = this.#waiting.at(-1)!;
    ids.add(id);
    if (!this.#isBusy) this.#run();
    return (await result).get(id) ?? 0;
  }

  #batch(): Batch {
    const ids = new Set<bigint>();
    let start = (): void => {};
    const started = new Promise<void>((resolve) => {
      start = resolve;
    });
    return { ids, result: started.then(() => this.#renew([...ids])), start };
  }

  #run(): void {
    const [batch] = this.#waiting;
    if (batch === undefined) return;
    this.#isBusy = true;
    const done = (): void => {
      this.#isBusy = false;
      this.#run();
    };
    batch.result.then(done, done);
    setImmediate(() => {
      this.#waiting.shift();
      batch.start();
    });
  }
}
