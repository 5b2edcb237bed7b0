// Opens the node's mempool: the `Pool`, connected to the chain and to the file that keeps it across restarts.

import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { createSerialQueue } from "@coracle/base/async";
import { hashFromKey } from "../primitives/hash.ts";
import type { OutPoint } from "../primitives/transaction.ts";
import { eachSteps, inSlices, type Steps, TimeSlicer } from "../time-slices.ts";
import { readPool, type SavedTransaction, writePool } from "./file.ts";
import type { PoolEntry } from "./graph/entry.ts";
import { withAncestors, withDescendants } from "./graph/relatives.ts";
import { type MempoolOptions, type ResolvedMempoolOptions, resolve } from "./options.ts";
import { Pool } from "./pool.ts";
import type * as api from "./types.ts";
import type { RawEstimate } from "./types.ts";

export const MEMPOOL_FILE = "mempool.dat";

/** Opens a mempool that follows the chain, and restores the transactions that were last saved. */
export async function openMempool(options: MempoolOptions): Promise<NodeMempool> {
  const mempool = new NodeMempool(resolve(options));
  await mempool.load();
  return mempool;
}

/** Connects the pool to the chain and to its file, and answers queries from its graph. */
export class NodeMempool extends Pool implements api.Mempool {
  readonly #options: ResolvedMempoolOptions;
  readonly #unsubscribe: readonly (() => void)[];
  readonly #enqueue = createSerialQueue();
  #closing: Promise<void> | undefined;

  constructor(options: ResolvedMempoolOptions) {
    super(options);
    const { chain } = options;
    this.#options = options;
    this.#unsubscribe = [
      chain.follow(this),
      chain.subscribe((event) => this.onEvent(event)),
      chain.onSettled((_, change) => this.onSettled(change)),
    ];
  }

  get(txid: Buffer): api.MempoolEntry | undefined {
    return this.graph.get(txid);
  }

  getByWtxid(wtxid: Buffer): api.MempoolEntry | undefined {
    return this.graph.getByWtxid(wtxid);
  }

  has(txid: Buffer): boolean {
    return this.graph.get(txid) !== undefined;
  }

  entries(): IterableIterator<api.MempoolEntry> {
    return this.graph.entries();
  }

  byAncestorRate(): IterableIterator<api.MempoolEntry> {
    return this.graph.byAncestorRate();
  }

  rank(): Steps<void> {
    return this.graph.rank();
  }

  spender(outpoint: OutPoint): api.MempoolEntry | undefined {
    return this.graph.spender(outpoint);
  }

  remove(txid: Buffer): boolean {
    const entry = this.graph.get(txid);
    if (entry) this.removeRecursive([entry], "requested");
    return entry !== undefined;
  }

  ancestorsOf(entry: api.MempoolEntry): ReadonlySet<api.MempoolEntry> {
    return without(withAncestors([entry as PoolEntry]), entry);
  }

  descendantsOf(entry: api.MempoolEntry): ReadonlySet<api.MempoolEntry> {
    return without(withDescendants([entry as PoolEntry]), entry);
  }

  explainFee(blocks: number, share: number): RawEstimate {
    return this.estimator.explain(blocks, share);
  }

  async load(): Promise<void> {
    const { dir, logger } = this.#options;
    if (dir === undefined) return;
    await mkdir(dir, { recursive: true });
    const file = await readPool(join(dir, MEMPOOL_FILE));
    if (!file) return;
    this.estimator.load(file.estimates);
    for (const [txid, delta] of file.deltas) this.prioritise(txid, delta);
    const restored = await this.#restore(file.waiting);
    logger.info("transactions that waited wait again", { restored, dropped: file.waiting.length - restored });
  }

  prioritised(): readonly api.PrioritisedTransaction[] {
    const { deltas, graph } = this;
    return [...deltas].map(([key, feeDelta]) => ({
      txid: hashFromKey(key),
      feeDelta,
      entry: graph.byKey(key),
    }));
  }

  async import(path: string, { keepTimes, keepFeeDeltas }: api.ImportOptions): Promise<boolean> {
    const file = await readPool(path);
    if (!file) return false;
    if (keepFeeDeltas) await inSlices(eachSteps(file.deltas, ([txid, delta]) => this.prioritise(txid, delta)));
    const waiting = keepTimes ? file.waiting : file.waiting.map(({ tx }) => ({ tx, time: this.now }));
    const restored = await this.#restore(waiting);
    this.#options.logger.info("transactions were imported", { restored, dropped: waiting.length - restored });
    return true;
  }

  /** Saves are serialised, since all write the same temporary file. */
  save(): Promise<string | undefined> {
    return this.#enqueue(() => this.#save());
  }

  async #save(): Promise<string | undefined> {
    const { dir } = this.#options;
    if (dir === undefined) return undefined;
    const path = join(dir, MEMPOOL_FILE);
    const { graph, deltas, estimator } = this;
    await writePool(path, {
      // Write parents before children. After a reorganisation, a parent may have come later.
      waiting: [...graph.entries()]
        .sort((a, b) => a.ancestors.count - b.ancestors.count)
        .map(({ tx, time }) => ({ tx, time })),
      deltas: [...deltas].map(([key, delta]) => [hashFromKey(key), delta] as const),
      estimates: estimator.save(),
    });
    return path;
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    for (const unsubscribe of this.#unsubscribe) unsubscribe();
    await this.save().catch((error: unknown) => this.#options.logger.warn("the pool was not saved", { error }));
  }

  async #restore(waiting: readonly SavedTransaction[]): Promise<number> {
    let restored = 0;
    const slicer = new TimeSlicer();
    for (const { tx, time } of waiting) {
      if (await this.restore(tx, time)) restored++;
      if (slicer.isOver) await slicer.next();
    }
    return restored;
  }
}

function without(entries: Set<PoolEntry>, entry: api.MempoolEntry): ReadonlySet<api.MempoolEntry> {
  entries.delete(entry as PoolEntry);
  return entries;
}
