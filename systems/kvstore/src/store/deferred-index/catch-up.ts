/**
 * Decides when the writer thread may put off a restore's expiry index, and when it catches up (backlog.ts). That is each
 * member's own affair, since nothing reads the index before the restore's last step. Steps take turns with other writes.
 */
import { memoryLimitBytes } from "@coracle/base/memory-limit";
import type { KvStoreError } from "../../errors.ts";
import { renew } from "../lmdb/lmdb-table.ts";
import type { StagedRestoreState, UnindexedRange } from "../lmdb/restore-state.ts";
import { otherTableSet } from "../lmdb/table-names.ts";
import { isMetadataIntact, readRestoreState } from "../meta-table.ts";
import type { StoreParts } from "../writer/compaction.ts";
import { maxTransactionPages } from "../writer/transaction-size.ts";

export const INDEX_LIMITS = {
  /** A smaller index costs little to rewrite. */
  minEntries: 131_072,
  /** About a million small rows, whose entries take at most 64 MiB. */
  windowWeight: 512 * 1024 * 1024,
  /** Each may change a page. They are twice the rows of a large file's transaction, so the steps gain on those. */
  stepEntries: maxTransactionPages(memoryLimitBytes()),
};

export type IndexLimits = Readonly<typeof INDEX_LIMITS>;

/** From so many windows on, new rows are indexed at once. This bounds what the restore's last step may wait for. */
const MAX_WINDOWS = 2;
/** An upload that pauses for so long has probably ended. */
const IDLE_MS = 1000;

interface Owner {
  /** After the last applied entry. */
  state(): StagedRestoreState;
  mayWrite(): boolean;
  /** By the room on the disk. */
  maxChanges(): number;
  onFailure(failure: KvStoreError): void;
}

export class IndexCatchUp {
  readonly #store: StoreParts;
  readonly #owner: Owner;
  readonly #limits: IndexLimits;
  #waiters: ((failure?: KvStoreError) => void)[] = [];
  /** How many callers need a complete index. */
  #holds = 0;
  /** Whether the write under way may leave entries out. */
  #isDeferring = false;
  /** Whether rows that were not weighed may follow the range. It must then end before another begins. */
  #isRangeClosed = true;
  #isStepping = false;
  #idleTimer: NodeJS.Timeout | undefined;
  #writtenParts: number | undefined;

  constructor(store: StoreParts, owner: Owner, limits: IndexLimits = INDEX_LIMITS) {
    this.#store = store;
    this.#owner = owner;
    this.#limits = limits;
  }

  /** Call this as a generation with this state is written. Returns whether it may leave entries out. */
  beforeWrite({ live, staged }: StagedRestoreState): boolean {
    const now = this.#owner.state();
    // Earlier releases can finish a restore that is not resumable, and know of no backlog.
    const isUploading = staged?.isResumable === true && staged.id === now.staged?.id && live === now.live;
    this.#isDeferring =
      isUploading &&
      this.#holds === 0 &&
      this.#store.tables[otherTableSet(live)].expiring >= this.#limits.minEntries &&
      this.#mayGrow(this.#range);
    this.#isRangeClosed = !this.#isDeferring;
    if (this.#isDeferring && staged?.parts !== this.#writtenParts) this.#awaitIdleness();
    this.#writtenParts = staged?.parts;
    return this.#isDeferring;
  }

  #mayGrow(range: UnindexedRange | undefined): boolean {
    return !range || (!this.#isRangeClosed && range.weight < MAX_WINDOWS * this.#limits.windowWeight);
  }

  afterWrite(): void {
    this.#isDeferring = false;
    if (!this.#store.writeBehind.problem) this.#stepIfDue();
  }

  /** Keeps the index complete until the result is disposed of. Rejects with the disk's error. */
  async complete(): Promise<Disposable> {
    const hold = this.hold();
    while (this.#mayLag) {
      const failure = await new Promise<KvStoreError | undefined>((resolve) => this.#afterStep(resolve));
      if (failure) this.#fail(failure);
    }
    return hold;
  }

  /** Like `complete`, but blocks. Call it only between two entries, since other writes may begin meanwhile. */
  completeNow(): Disposable {
    const hold = this.hold();
    while (this.#mayLag) {
      const outcomes: (KvStoreError | undefined)[] = [];
      this.#afterStep((failure) => outcomes.push(failure));
      while (outcomes.length === 0) this.#store.writer.finish();
      if (outcomes[0]) this.#fail(outcomes[0]);
    }
    return hold;
  }

  /** Lets no new backlog arise until the result is disposed of. */
  hold(): Disposable {
    this.#holds++;
    return { [Symbol.dispose]: () => void this.#holds-- };
  }

  #fail(failure: KvStoreError): never {
    this.#holds--;
    throw failure;
  }

  /** A step under way counts, since the file may show its end before this thread has counted its entries. */
  get #mayLag(): boolean {
    if (!this.#owner.mayWrite()) return false;
    return (
      this.#isDeferring || this.#isStepping || this.#range !== undefined || !isMetadataIntact(this.#store.lmdb.meta)
    );
  }

  /** Damaged metadata is for the writer thread to report. */
  get #range(): UnindexedRange | undefined {
    const { meta } = this.#store.lmdb;
    return isMetadataIntact(meta) ? readRestoreState(meta).staged?.unindexed : undefined;
  }

  #awaitIdleness(): void {
    clearTimeout(this.#idleTimer);
    this.#idleTimer = setTimeout(() => {
      const { staged } = this.#owner.state();
      if (staged && staged.parts !== this.#writtenParts && this.#owner.mayWrite()) return this.#awaitIdleness();
      this.#idleTimer = undefined;
      this.#stepIfDue();
    }, IDLE_MS).unref();
  }

  #stepIfDue(): void {
    const range = this.#owner.state().staged && this.#owner.mayWrite() && this.#range;
    if (range && (this.#isRangeClosed || !this.#idleTimer || range.weight >= this.#limits.windowWeight)) this.#step();
  }

  #afterStep(waiter: (failure?: KvStoreError) => void): void {
    this.#waiters.push(waiter);
    this.#step();
  }

  #step(): void {
    if (this.#isStepping) return;
    this.#isStepping = true;
    const { writer, writeBehind, tables } = this.#store;
    writeBehind.interpose((afterWrite) => {
      if (!this.#owner.mayWrite()) return this.#endStep();
      const stepEntries = Math.ceil(Math.min(this.#limits.stepEntries, this.#owner.maxChanges()));
      writer.raisePriority();
      writer.write({ indexes: { ...this.#limits, stepEntries } }, (failure) => {
        renew(tables);
        if (failure) this.#owner.onFailure(failure);
        this.#endStep(failure);
        afterWrite();
        if (!failure) this.#stepIfDue();
      });
    });
  }

  #endStep(failure?: KvStoreError): void {
    this.#isStepping = false;
    for (const waiter of this.#waiters.splice(0)) waiter(failure);
  }
}
