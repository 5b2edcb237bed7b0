import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { createSerialQueue } from "@coracle/base/async";
import { hashFromKey } from "../primitives/hash.ts";
import type { OutPoint, Transaction } from "../primitives/transaction.ts";
import { eachSteps, inSlices, type Steps, TimeSlicer } from "../time-slices.ts";
import { readPool, type SavedTransaction, writePool } from "./file.ts";
import type { PoolEntry } from "./graph/entry.ts";
import { withAncestors, withDescendants } from "./graph/relatives.ts";
import { type MempoolOptions, type ResolvedMempoolOptions, resolve } from "./options.ts";
import { Pool } from "./pool.ts";
import type * as api from "./types.ts";
import type { RawEstimate } from "./types.ts";

const FILE = "mempool.dat";

/** Opens a mempool that follows the chain, and restores the transactions that were last saved. */
export async function openMempool(options: MempoolOptions): Promise<NodeMempool> {
  const mempool = new NodeMempool(resolve(options));
  await mempool.load();
  return mempool;
}

export class NodeMempool implements api.Mempool {
  readonly #options: ResolvedMempoolOptions;
  readonly #pool: Pool;
  readonly #unsubscribe: readonly (() => void)[];
  readonly #enqueue = createSerialQueue();
  #closing: Promise<void> | undefined;

  constructor(options: ResolvedMempoolOptions) {
    const { chain } = options;
    this.#options = options;
    this.#pool = new Pool(options);
    this.#unsubscribe = [
      chain.follow({ prepare: (change) => this.#pool.prepare(change), cleanUp: () => this.#pool.cleanUp() }),
      chain.subscribe((event) => this.#pool.onEvent(event)),
      chain.onSettled((_, change) => this.#pool.onSettled(change)),
    ];
  }

  get size(): number {
    return this.#pool.size;
  }

  get sequence(): number {
    return this.#pool.sequence;
  }

  info(): api.MempoolInfo {
    return this.#pool.info();
  }

  get(txid: Buffer): api.MempoolEntry | undefined {
    return this.#pool.graph.get(txid);
  }

  getByWtxid(wtxid: Buffer): api.MempoolEntry | undefined {
    return this.#pool.graph.getByWtxid(wtxid);
  }

  has(txid: Buffer): boolean {
    return this.#pool.graph.get(txid) !== undefined;
  }

  hasOrphan(wtxid: Buffer): boolean {
    return this.#pool.hasOrphan(wtxid);
  }

  keepOrphan(tx: Transaction, sender?: api.Sender): void {
    this.#pool.keepOrphan(tx, sender);
  }

  forgetOrphansOf(sender: number): void {
    this.#pool.forgetOrphansOf(sender);
  }

  entries(): IterableIterator<api.MempoolEntry> {
    return this.#pool.graph.entries();
  }

  byAncestorRate(): IterableIterator<api.MempoolEntry> {
    return this.#pool.graph.byAncestorRate();
  }

  rank(): Steps<void> {
    return this.#pool.graph.rank();
  }

  spender(outpoint: OutPoint): api.MempoolEntry | undefined {
    return this.#pool.graph.spender(outpoint);
  }

  coin(outpoint: OutPoint) {
    return this.#pool.coin(outpoint);
  }

  accept(tx: Transaction, options?: api.AcceptOptions): api.AcceptResult {
    return this.#pool.accept(tx, options);
  }

  submit(tx: Transaction, options?: api.AcceptOptions): Promise<api.AcceptResult> {
    return this.#pool.submit(tx, options);
  }

  test(tx: Transaction, options?: api.AcceptOptions): api.AcceptResult {
    return this.#pool.test(tx, options);
  }

  testPackage(transactions: readonly Transaction[]): api.PackageResult {
    return this.#pool.testPackage(transactions);
  }

  submitPackage(transactions: readonly Transaction[]): Promise<api.PackageResult> {
    return this.#pool.submitPackage(transactions);
  }

  remove(txid: Buffer): boolean {
    const entry = this.#pool.graph.get(txid);
    if (entry) this.#pool.remove([entry], "requested");
    return entry !== undefined;
  }

  prioritise(txid: Buffer, feeDelta: number): void {
    this.#pool.prioritise(txid, feeDelta);
  }

  ancestorsOf(entry: api.MempoolEntry): ReadonlySet<api.MempoolEntry> {
    return others(withAncestors([entry as PoolEntry]), entry);
  }

  descendantsOf(entry: api.MempoolEntry): ReadonlySet<api.MempoolEntry> {
    return others(withDescendants([entry as PoolEntry]), entry);
  }

  estimateFee(blocks: number, mode: "economical" | "conservative" = "economical"): api.FeeEstimate {
    return this.#pool.estimateFee(blocks, mode);
  }

  explainFee(blocks: number, share: number): RawEstimate {
    return this.#pool.estimator.explain(blocks, share);
  }

  subscribe(listener: (event: api.MempoolEvent) => void): () => void {
    return this.#pool.subscribe(listener);
  }

  async load(): Promise<void> {
    const { dir, logger } = this.#options;
    if (dir === undefined) return;
    await mkdir(dir, { recursive: true });
    const file = await readPool(join(dir, FILE));
    if (!file) return;
    this.#pool.estimator.load(file.estimates);
    for (const [txid, delta] of file.deltas) this.#pool.prioritise(txid, delta);
    const restored = await this.#restore(file.waiting);
    logger.info("transactions that waited wait again", { restored, dropped: file.waiting.length - restored });
  }

  prioritised(): readonly api.PrioritisedTransaction[] {
    const { deltas, graph } = this.#pool;
    return [...deltas].map(([key, feeDelta]) => ({
      txid: hashFromKey(key),
      feeDelta,
      entry: graph.byKey(key),
    }));
  }

  async import(path: string, { keepTimes, keepFeeDeltas }: api.ImportOptions): Promise<boolean> {
    const file = await readPool(path);
    if (!file) return false;
    if (keepFeeDeltas) await inSlices(eachSteps(file.deltas, ([txid, delta]) => this.#pool.prioritise(txid, delta)));
    const waiting = keepTimes ? file.waiting : file.waiting.map(({ tx }) => ({ tx, time: this.#pool.now }));
    const restored = await this.#restore(waiting);
    this.#options.logger.info("transactions were imported", { restored, dropped: waiting.length - restored });
    return true;
  }

  /** One at a time, since all write the same temporary file. */
  save(): Promise<string | undefined> {
    return this.#enqueue(() => this.#save());
  }

  async #save(): Promise<string | undefined> {
    const { dir } = this.#options;
    if (dir === undefined) return undefined;
    const path = join(dir, FILE);
    const { graph, deltas, estimator } = this.#pool;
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
      if (await this.#pool.restore(tx, time)) restored++;
      if (slicer.isOver) await slicer.next();
    }
    return restored;
  }
}

function others(entries: Set<PoolEntry>, entry: api.MempoolEntry): ReadonlySet<api.MempoolEntry> {
  entries.delete(entry as PoolEntry);
  return entries;
}
