/** A pool of worker threads that search for a block's nonce in parallel. */

import { Worker } from "node:worker_threads";
import { compiledUrl } from "@coracle/base/threads";
import { targetOf } from "../../consensus/target.ts";
import { BlockchainError, messageOf } from "../../errors.ts";
import { type Block, encodeHeader } from "../../primitives/block.ts";
import { type Job, type Report, SHARED } from "./protocol.ts";

export interface SearchOptions {
  /** Returns a block with another extra nonce each time. Each block has 2^32 nonces. */
  readonly next: () => Block;
  readonly cpuShare: number;
  readonly signal: AbortSignal;
  /** Give up after this many hashes. Checked twice a second. */
  readonly maxHashes?: number;
}

interface Search extends SearchOptions {
  readonly id: number;
  /** The block that each thread is working on. */
  readonly given: Map<Worker, Block>;
  readonly finish: (found: Block | undefined) => void;
  readonly fail: (error: BlockchainError) => void;
  hashes: number;
}

const workerUrl = compiledUrl("./hash-worker.js", import.meta.url);

export class HashWorkerPool {
  readonly #count: number;
  readonly #shared = new SharedArrayBuffer(SHARED.bytes);
  readonly #sharedState = new Int32Array(this.#shared);
  #workers: Worker[] = [];
  #search: Search | undefined;
  /** The number of hashes since the start, over all threads. */
  hashes = 0;

  constructor(count: number) {
    this.#count = count;
  }

  get count(): number {
    return this.#count;
  }

  /**
   * Returns a block with a nonce that meets its target, or undefined if the search was stopped. Only one search at a
   * time. Rejects if a thread dies.
   */
  search(options: SearchOptions): Promise<Block | undefined> {
    if (this.#search) throw new BlockchainError("busy", "The hashing threads work on a block already.");
    if (options.signal.aborted) return Promise.resolve(undefined);
    const id = Atomics.add(this.#sharedState, SHARED.job, 1) + 1;
    return new Promise<Block | undefined>((resolve, reject) => {
      const stop = (): void => this.#end(resolve, undefined);
      const release = (): void => options.signal.removeEventListener("abort", stop);
      options.signal.addEventListener("abort", stop);
      const finish = (found: Block | undefined): void => {
        release();
        this.#end(resolve, found);
      };
      const fail = (error: BlockchainError): void => {
        release();
        this.#end(() => reject(error), undefined);
      };
      this.#search = { ...options, id, given: new Map(), finish, fail, hashes: 0 };
      for (const worker of this.#ensureWorkers()) this.#assign(worker, this.#search);
    });
  }

  /** Ends the threads. A running search finds nothing. Another search can start afterwards. */
  async stop(): Promise<void> {
    this.#search?.finish(undefined);
    const workers = this.#workers;
    this.#workers = [];
    await Promise.all(workers.map((worker) => worker.terminate()));
  }

  #ensureWorkers(): readonly Worker[] {
    while (this.#workers.length < this.#count) this.#workers.push(this.#startWorker());
    return this.#workers;
  }

  #startWorker(): Worker {
    const worker = new Worker(workerUrl, { workerData: { shared: this.#shared }, name: "miner" });
    worker.unref();
    worker.on("message", (report: Report) => this.#onReport(worker, report));
    worker.on("error", (error) => this.#onWorkerExit(worker, messageOf(error)));
    worker.on("exit", (code) => this.#onWorkerExit(worker, `exit code ${code}`));
    return worker;
  }

  #assign(worker: Worker, search: Search): void {
    const block = search.next();
    search.given.set(worker, block);
    const target = Buffer.from((targetOf(block.header.bits) as bigint).toString(16).padStart(64, "0"), "hex");
    const { id, cpuShare } = search;
    worker.postMessage({ id, header: encodeHeader(block.header), target, cpuShare } satisfies Job);
  }

  #onReport(worker: Worker, { id, nonce, hashes, isLast }: Report): void {
    this.hashes += hashes;
    const search = this.#search;
    if (search?.id !== id) return;
    search.hashes += hashes;
    const block = search.given.get(worker);
    if (nonce !== undefined && block) search.finish({ ...block, header: { ...block.header, nonce } });
    else if (search.hashes >= (search.maxHashes ?? Number.POSITIVE_INFINITY)) search.finish(undefined);
    else if (isLast) this.#assign(worker, search);
  }

  #end(resolve: (found: Block | undefined) => void, found: Block | undefined): void {
    if (!this.#search) return;
    this.#search = undefined;
    // Threads stop within a few milliseconds once the shared job number changes. `notify` wakes sleeping ones.
    Atomics.add(this.#sharedState, SHARED.job, 1);
    Atomics.notify(this.#sharedState, SHARED.job);
    resolve(found);
  }

  #onWorkerExit(worker: Worker, why: string): void {
    if (!this.#workers.includes(worker)) return;
    this.#workers = this.#workers.filter((other) => other !== worker);
    this.#search?.fail(new BlockchainError("miner", `A hashing thread died (${why}).`));
  }
}
