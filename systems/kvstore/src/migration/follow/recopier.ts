/**
 * Copies keys again while a replication stream goes on: those that are marked, and those that were asked for.
 *
 * One transaction on the source reads the keys and the stream's offset. The dumps wait here until the replay is at
 * exactly that offset, and take their place in the stream. So each write is either in a dump or replayed after it.
 * The replay waits during the read, or it might pass that offset before it is known.
 */
import { KvStoreError } from "../../errors.ts";
import type { DumpLimits } from "../../rdb/limits.ts";
import type { ReplicationPoint } from "../../redis/replica-link.ts";
import { type KeyId, keyOf } from "../key-id.ts";
import type { KeyDumps } from "../key-reader.ts";
import { stepsToCopy } from "../keys/copy-key.ts";
import type { CopyRequest } from "../progress.ts";
import type { Environment } from "./environment.ts";
import { BEFORE_ALL_EXPIRIES } from "./load-dump.ts";
import type { Router } from "./router.ts";
import type { Advance, Writer } from "./writer.ts";

export interface RecopierOptions extends Pick<Environment, "now" | "skipsUnsupported"> {
  readonly limits: DumpLimits;
  readKeys(ids: readonly KeyId[]): Promise<KeyDumps[]>;
}

/** A key that stays marked is tried again after so many times as long as the attempt took. */
const BACKOFF_FACTOR = 10;
const MIN_BACKOFF_MS = 500;

export class Recopier {
  /** Why the last read failed. */
  problem: string | undefined;
  readonly #router: Router;
  readonly #writer: Writer;
  readonly #options: RecopierOptions;
  readonly #retryAt = new Map<KeyId, number>();
  #request: { readonly id: string; readonly left: Set<KeyId> } | undefined;
  #waiting: KeyDumps[] = [];
  #readMs = 0;
  #nextReadAt = 0;

  constructor(router: Router, writer: Writer, options: RecopierOptions) {
    this.#router = router;
    this.#writer = writer;
    this.#options = options;
  }

  get hasWork(): boolean {
    return this.#request !== undefined || this.#writer.marked.length > 0;
  }

  accept({ id, keys }: CopyRequest): void {
    if (!this.#writer.hasServed(id))
      this.#request ??= { id, left: new Set(keys.filter((key) => this.#router.owns(keyOf(key)))) };
  }

  /** Reads keys, unless some are waiting already. Call it after a flush. */
  async read({ replid }: ReplicationPoint): Promise<void> {
    const { now, readKeys } = this.#options;
    if (this.#waiting[0]?.point.replid === replid || now() < this.#nextReadAt) return;
    this.#waiting = [];
    await this.#writer.settle();
    await this.#completeRequest();
    const start = now();
    const retryAt = (id: KeyId): number => this.#retryAt.get(id) ?? 0;
    const due = this.#writer.marked.filter((id) => retryAt(id) <= start).sort((a, b) => retryAt(a) - retryAt(b));
    const ids = [...new Set([...(this.#request?.left ?? []), ...due])];
    if (ids.length === 0) return;
    try {
      this.#waiting = await readKeys(ids);
      [this.problem, this.#readMs] = [undefined, now() - start];
    } catch (error) {
      if (!(error instanceof KvStoreError)) throw error;
      [this.problem, this.#nextReadAt] = [error.message, this.#afterBackoff(now() - start)];
    }
  }

  isDueAt(offset: number): boolean {
    return offset >= (this.#waiting[0]?.point.offset ?? Number.POSITIVE_INFINITY);
  }

  /** Commits the dumps that belong here. Those of another history, as after a failover, are dropped. */
  async write(here: Advance & ReplicationPoint): Promise<void> {
    const { now } = this.#options;
    const options = { ...this.#options, timeMs: BEFORE_ALL_EXPIRIES };
    const start = now();
    const dumps = this.#waiting
      .filter(({ point }) => point.replid === here.replid && point.offset === here.offset)
      .flatMap(({ keys }) => keys);
    this.#waiting = this.#waiting.filter(({ point }) => point.offset > here.offset);
    for (const dump of dumps)
      await this.#writer.addAll(this.#router.shardOf(keyOf(dump.id)), stepsToCopy(dump, options), here);
    await this.#writer.commit(here);
    for (const { id } of dumps) {
      this.#request?.left.delete(id);
      this.#retryAt.set(id, this.#afterBackoff(this.#readMs + now() - start));
    }
    const marked = new Set(this.#writer.marked);
    for (const id of this.#retryAt.keys()) if (!marked.has(id)) this.#retryAt.delete(id);
    await this.#completeRequest();
  }

  async #completeRequest(): Promise<void> {
    if (this.#request?.left.size !== 0) return;
    await this.#writer.commit({ served: this.#request.id });
    this.#request = undefined;
  }

  #afterBackoff(tookMs: number): number {
    return this.#options.now() + Math.max(MIN_BACKOFF_MS, BACKOFF_FACTOR * tookMs);
  }
}
