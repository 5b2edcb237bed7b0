/** Passes committed entries and snapshots to the state machine, in order and without blocking the event loop. */
import type { Core } from "../core/core.ts";
import type { ApplyProgress, LogEntry, SnapshotMeta } from "../core/types.ts";
import type { Entry, StateMachine } from "../types.ts";
import { commandOf } from "./proposals.ts";

/** Entries applied per turn of the event loop, and their bytes. Their results are all in memory at once. */
const TURN_ENTRIES = 2048;
const TURN_BYTES = 1 << 20;

export interface ApplierHooks {
  applied(entries: readonly LogEntry[], results: readonly unknown[]): void;
  restored(meta: SnapshotMeta): void;
  fail(error: unknown): void;
}

interface PendingRestore {
  readonly meta: SnapshotMeta;
  readonly chunks: () => AsyncIterable<Uint8Array>;
}

export class Applier {
  readonly #core: Core;
  readonly #stateMachine: StateMachine;
  readonly #hooks: ApplierHooks;
  #applied: number;
  #target: number;
  #restore: PendingRestore | undefined;
  #running: Promise<void> | undefined;
  #restoredChunks = 0;
  #isStopped = false;
  #waiting: { readonly index: number; readonly resolve: () => void }[] = [];

  constructor(core: Core, stateMachine: StateMachine, applied: number, hooks: ApplierHooks) {
    this.#core = core;
    this.#stateMachine = stateMachine;
    this.#applied = applied;
    this.#target = applied;
    this.#hooks = hooks;
  }

  /** Last index whose effect is in the state machine. */
  get applied(): number {
    return this.#applied;
  }

  get progress(): ApplyProgress {
    return { applied: this.#applied, steps: this.#restoredChunks + (this.#stateMachine.progress?.() ?? 0) };
  }

  advance(index: number): void {
    this.#target = index;
    this.#applyPending();
  }

  /** Like `advance`, but first lets the messages leave that were sent in this turn. */
  advanceAfterSends(index: number): void {
    this.#target = index;
    setImmediate(() => this.#applyPending());
  }

  /** Replaces the state. Entries up to the snapshot's index that are not applied yet never will be. */
  restore(meta: SnapshotMeta, chunks: () => AsyncIterable<Uint8Array>): void {
    this.#restore = { meta, chunks };
    this.#target = meta.index;
    this.#applyPending();
  }

  /** Resolves once `index` is applied. Never settles if the applier is stopped before. */
  waitFor(index: number): Promise<void> {
    if (this.#applied >= index) return Promise.resolve();
    return new Promise((resolve) => this.#waiting.push({ index, resolve }));
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  /** Applies one batch synchronously, and the rest in later turns of the event loop. */
  #applyPending(): void {
    if (this.#running || this.#isStopped) return;
    try {
      const pendingApply = this.#restore ? undefined : this.#applyBatch();
      if (pendingApply || this.#isBehind) this.#running = this.#run(pendingApply);
    } catch (error) {
      this.#hooks.fail(error);
    }
  }

  get #isBehind(): boolean {
    return this.#restore !== undefined || this.#applied < this.#target;
  }

  async #run(pendingApply: Promise<void> | undefined): Promise<void> {
    try {
      await pendingApply;
      while (this.#isBehind && !this.#isStopped) {
        if (this.#restore) await this.#install();
        else await this.#applyBatch();
        await new Promise((resolve) => setImmediate(resolve));
      }
    } catch (error) {
      this.#hooks.fail(error);
    } finally {
      this.#running = undefined;
    }
  }

  async #install(): Promise<void> {
    const { meta, chunks } = this.#restore as PendingRestore;
    await this.#stateMachine.restore(meta.index, this.#countingChunks(chunks()));
    this.#stateMachine.membersChanged?.(meta.membership.members, meta.index);
    if (this.#restore?.meta === meta) this.#restore = undefined;
    this.#setApplied(meta.index);
    this.#hooks.restored(meta);
  }

  async *#countingChunks(chunks: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
    for await (const chunk of chunks) {
      this.#restoredChunks++;
      yield chunk;
    }
  }

  /**
   * Applies entries up to the next change of membership, because the state machine must hear of the change before any
   * later entry. Returns a promise if the state machine needs more time.
   */
  #applyBatch(): Promise<void> | undefined {
    const from = this.#applied + 1;
    const to = Math.min(this.#target, this.#applied + TURN_ENTRIES);
    // The log already begins after the entries needed here: the snapshot that it begins with is about to be restored.
    if (from > to || from <= this.#core.base.index) return undefined;
    const entries = upToMembership(this.#core.entries(from, to, TURN_BYTES));
    const results = this.#stateMachine.apply(entries.map(toEntry));
    if (results instanceof Promise) return results.then((settled) => this.#onApplied(entries, settled));
    this.#onApplied(entries, results);
    return undefined;
  }

  #onApplied(entries: readonly LogEntry[], results: readonly unknown[]): void {
    const { index, membership } = entries.at(-1) as LogEntry;
    this.#setApplied(index);
    this.#hooks.applied(entries, results);
    if (membership) this.#stateMachine.membersChanged?.(membership.members, index);
  }

  #setApplied(index: number): void {
    this.#applied = index;
    if (this.#waiting.length === 0) return;
    const due = this.#waiting.filter((waiter) => waiter.index <= index);
    if (due.length === 0) return;
    this.#waiting = this.#waiting.filter((waiter) => waiter.index > index);
    for (const { resolve } of due) resolve();
  }
}

function upToMembership(entries: readonly LogEntry[]): readonly LogEntry[] {
  const at = entries.findIndex(({ membership }) => membership !== undefined);
  return at < 0 ? entries : entries.slice(0, at + 1);
}

function toEntry(entry: LogEntry): Entry {
  return { index: entry.index, term: entry.term, command: commandOf(entry) };
}
