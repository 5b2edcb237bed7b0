/**
 * Applies committed entries to the state machine, normally at once. The exception is an entry that is slow to apply
 * ("long", see `LongEntryPreparer`): a replica first computes its effect on another thread ("prepares" it), and later
 * entries queue behind it. The core counts these as applied, so they are never truncated. The queue is applied
 * unprepared before the member leads or installs a snapshot.
 *
 * Back-pressure: once an entry has waited for `maxBusyMs` and another long one is queued, the replica stops
 * acknowledging, so the primary waits for it or removes it from the in-sync set. Applying unprepared would be no faster
 * and would block reads, so that happens only to bound memory, once `cacheBytes` of log are queued.
 */
import type { Core } from "../core/core.ts";
import type { Message } from "../core/messages.ts";
import type { EffectBatch } from "../core/types.ts";
import type { Entry, LogStatus, LongEntryPreparer, StateMachine } from "../types.ts";
import type { Proposals } from "./proposals.ts";
import type { Settings } from "./settings.ts";
import type { Storage } from "./storage.ts";

/** Entries that the core has asked to apply. */
interface PendingApply {
  readonly to: number;
  readonly since: number;
  /** Whether a long entry is among them. Only set if they have to wait for earlier ones. */
  readonly hasLong: boolean;
  /** Once they are applied, the state is current as of this time. */
  readonly currentAt: number;
}

type ApplierSettings = Omit<Settings, "stateMachine"> & {
  readonly stateMachine: Pick<StateMachine, "applied" | "apply">;
};

export class Applier {
  readonly #core: Pick<Core, "isLeading" | "currentAt">;
  readonly #storage: Pick<Storage, "cache" | "bytesAfter">;
  readonly #proposals: Pick<Proposals, "answer">;
  readonly #settings: ApplierSettings;
  readonly #wake: () => void;
  #queue: PendingApply[] = [];
  #currentAt = -Infinity;
  #preparingIndex: number | undefined;
  #lastPreparedIndex = 0;
  /** The last entry that the core has asked to apply. */
  #target = 0;

  /** `wake` must lead to a call of `advance`, unless the log has stopped. */
  constructor(
    core: Pick<Core, "isLeading" | "currentAt">,
    storage: Pick<Storage, "cache" | "bytesAfter">,
    proposals: Pick<Proposals, "answer">,
    settings: ApplierSettings,
    wake: () => void,
  ) {
    this.#core = core;
    this.#storage = storage;
    this.#proposals = proposals;
    this.#settings = settings;
    this.#wake = wake;
  }

  /** Call this for every batch. */
  advance({ applyTo, install }: Pick<EffectBatch, "applyTo" | "install">): void {
    const { longEntries } = this.#settings;
    this.#target = install ? 0 : (applyTo ?? this.#target);
    if (!longEntries || this.#core.isLeading || install) {
      const to = applyTo ?? this.#queue.at(-1)?.to;
      if (this.#queue.length > 0) this.#queue = [];
      if (to !== undefined) this.#apply(this.#entriesTo(to));
    } else {
      if (applyTo !== undefined) this.#enqueue(applyTo, longEntries);
      if (this.#queue.length > 0) this.#applyQueued(longEntries);
    }
    if (this.#queue.length === 0) this.#currentAt = this.#core.currentAt;
  }

  /** Passes on the entries that the state machine has left for later. */
  resume(): void {
    if (this.#queue.length === 0 && this.#applied < this.#target)
      this.advance({ applyTo: this.#target, install: false });
  }

  /** Overrides for the core's status while entries are queued; the core counts those as applied. */
  get lag(): Pick<LogStatus, "applied" | "staleMs"> | undefined {
    const { stateMachine, clock } = this.#settings;
    return this.#queue.length === 0
      ? undefined
      : { applied: stateMachine.applied(), staleMs: clock.now() - this.#currentAt };
  }

  /** Back-pressure: while far behind, lowers an ack to the applied index. That is as safe as losing the ack. */
  limit<M extends Message>(message: M): M {
    if (message.type !== "ack" || !this.#isFarBehind) return message;
    return { ...message, matched: Math.min(message.matched, this.#applied) };
  }

  get #isFarBehind(): boolean {
    const { clock, timing } = this.#settings;
    const oldest = this.#queue[0];
    if (!oldest || clock.now() - oldest.since < timing.maxBusyMs) return false;
    return this.#queue.some((pending) => pending.hasLong && pending !== oldest);
  }

  #enqueue(to: number, longEntries: LongEntryPreparer): void {
    const last = this.#queue.at(-1);
    const queuedEntries = last ? this.#storage.cache.entries(last.to + 1, to) : [];
    const hasLong = queuedEntries.some(({ command }) => longEntries.isLong(command));
    this.#queue.push({ to, since: this.#settings.clock.now(), hasLong, currentAt: this.#core.currentAt });
  }

  #applyQueued(longEntries: LongEntryPreparer): void {
    const readyIndex = Math.max(this.#lastPreparedIndex, this.#overdueIndex());
    if (this.#preparingIndex === this.#applied + 1 && this.#preparingIndex > readyIndex) return;
    const entries = this.#entriesTo((this.#queue.at(-1) as PendingApply).to);
    const longEntry = entries.find(({ index, command }) => index > readyIndex && longEntries.isLong(command));
    this.#apply(longEntry ? entries.slice(0, entries.indexOf(longEntry)) : entries);
    const done = this.#queue.findLastIndex(({ to }) => to <= this.#applied);
    this.#currentAt = this.#queue.splice(0, done + 1).at(-1)?.currentAt ?? this.#currentAt;
    if (longEntry?.index !== this.#applied + 1 || this.#preparingIndex !== undefined) return;
    this.#preparingIndex = longEntry.index;
    const resume = (): void => {
      [this.#preparingIndex, this.#lastPreparedIndex] = [undefined, longEntry.index];
      this.#wake();
    };
    longEntries.prepare(longEntry.command).then(resume, resume);
  }

  /** The last index that must be applied unprepared because `cacheBytes` are queued behind it; 0 if none. */
  #overdueIndex(): number {
    if (this.#queue.length === 1) return 0;
    let index = 0;
    for (const { to } of this.#queue) {
      if (this.#storage.bytesAfter(to) <= this.#settings.limits.cacheBytes) break;
      index = to;
    }
    return index;
  }

  get #applied(): number {
    return this.#settings.stateMachine.applied().index;
  }

  #entriesTo(to: number): Entry[] {
    return this.#storage.cache.entries(this.#applied + 1, to);
  }

  #apply(entries: readonly Entry[]): void {
    if (!entries[0]) return;
    const { stateMachine, metrics, clock, longEntries } = this.#settings;
    if (this.#preparingIndex === entries[0].index) longEntries?.cancel?.();
    const { count, oldestAt } = this.#proposals.answer(entries[0].index, stateMachine.apply(entries));
    if (count > 0) metrics.committed?.(count, clock.now() - oldestAt);
  }
}
