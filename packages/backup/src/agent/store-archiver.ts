/** Archives one store: keeps an archiver for each of its shards, and applies retention. */
import { createSerialQueue } from "@coracle/base/async";
import { newestMoment } from "../catalogue/coverage.ts";
import { loadCatalogue } from "../catalogue/load.ts";
import { findExpired } from "../catalogue/retention.ts";
import type { Catalogue, Tip } from "../catalogue/types.ts";
import { MINUTE_MS } from "../units.ts";
import { type Sighting, storeChanged } from "./context.ts";
import { prune } from "./prune.ts";
import { ShardArchiver } from "./shard-archiver.ts";
import { ShardSetWriter } from "./shard-sets.ts";
import { type AgentContext, createStopper, repeat, tracked } from "./steps.ts";

const RETENTION_INTERVAL_MS = 5 * MINUTE_MS;

export class StoreArchiver {
  readonly #context: AgentContext;
  readonly #refresh: () => Promise<void>;
  readonly #stopper = createStopper();
  readonly #shards = new Map<number, ShardArchiver>();
  readonly #shardSets: ShardSetWriter;
  readonly #inTurn = createSerialQueue();
  readonly #catalogue: Catalogue;
  /** What `stop` has to wait for. */
  #tasks: Promise<unknown>;
  #restorableAtMs: number | undefined;

  /** `refresh` asks the members who they are, and calls `update` or `stop`. */
  constructor(context: AgentContext, catalogue: Catalogue, refresh: () => Promise<void>) {
    this.#context = { ...context, signal: this.#stopper.signal };
    this.#catalogue = catalogue;
    this.#refresh = refresh;
    this.#shardSets = new ShardSetWriter(this.#context, catalogue);
    this.#restorableAtMs = newestMoment(catalogue);
    const everyMs = Math.min(RETENTION_INTERVAL_MS, context.retentionMs / 2);
    this.#tasks = repeat(this.#context, { everyMs }, () => tracked(this.#context, "retention", () => this.#review()));
  }

  get store(): string {
    return this.#catalogue.store;
  }

  get shards(): ShardArchiver[] {
    return [...this.#shards.values()];
  }

  get restorableAtMs(): number | undefined {
    return this.#restorableAtMs;
  }

  /** The newest moment that the present timelines of all shards have in common. */
  get commonMs(): number | undefined {
    const ranges = this.shards.map(({ range }) => range);
    const toMs = Math.min(...ranges.map((range) => range?.toMs ?? 0));
    return ranges.length > 0 && ranges.every((range) => range && range.fromMs <= toMs) ? toMs : undefined;
  }

  tipOf(shard: number): Tip | undefined {
    return this.#shards.get(shard)?.tip;
  }

  async update(sighting: Sighting): Promise<void> {
    await this.#shardSets.record(sighting);
    this.#context.signal.throwIfAborted();
    const isNew = this.#shards.size > 0;
    for (const shard of this.#shards.keys()) if (!sighting.shards.includes(shard)) this.#remove(shard);
    for (const shard of sighting.shards) if (!this.#shards.has(shard)) this.#add(shard, isNew);
  }

  async stop(): Promise<void> {
    this.#stopper.abort();
    await Promise.all([this.#tasks, ...this.shards.map((shard) => shard.stop())]);
  }

  #add(shard: number, isNew: boolean): void {
    const context = {
      ...this.#context,
      root: this.#catalogue.root,
      shard,
      inTurn: this.#inTurn,
      // A first base backup counts as a write: the other shards must reach its time, too.
      storeWrittenMs: () => Math.max(...this.shards.flatMap(({ writtenMs, range }) => [writtenMs, range?.fromMs ?? 0])),
      onProgress: () => {
        this.#restorableAtMs = this.commonMs ?? this.#restorableAtMs;
      },
      confirm: async () => {
        await this.#refresh();
        if (this.#stopper.signal.aborted || this.#shards.get(shard) !== archiver) throw storeChanged();
      },
    };
    const archiver: ShardArchiver = new ShardArchiver(context, this.#catalogue, { isNew });
    this.#shards.set(shard, archiver);
  }

  #remove(shard: number): void {
    // Not awaited, because the archiver may be waiting for this very update.
    this.#tasks = Promise.all([this.#tasks, this.#shards.get(shard)?.stop()]);
    this.#shards.delete(shard);
  }

  /** Compares what the agent believes with what the destination has, and deletes what has expired. */
  async #review(): Promise<void> {
    const { system, runtime, retentionMs, schedule, logger } = this.#context;
    const reconcilers = this.shards.map((shard) => shard.prepareReconcile());
    const catalogue = await loadCatalogue(this.#context, system, this.store);
    if (reconcilers.length > 0) this.#shardSets.reconcile(catalogue);
    await Promise.all(reconcilers.map((reconcile) => reconcile(catalogue)));
    this.#restorableAtMs = this.commonMs ?? newestMoment(catalogue);
    const expired = findExpired(catalogue, { windowMs: retentionMs, periodMs: schedule.periodMs }, runtime.wallMs());
    await prune(this.#context, catalogue, expired, runtime.wallMs());
    if (expired.bases.length > 0) logger.info("deleted expired base backups", { count: expired.bases.length });
  }
}
