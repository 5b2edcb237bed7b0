/**
 * Applies committed entries to the state machine. It does so at once, except that a replica waits while the effect of a
 * slow entry is precomputed on another thread ("prepared", see `LongEntryPreparer`). The core counts such an entry as
 * applied, so it is never truncated, and the state is behind only as it is after a crash. It catches up without waiting
 * before the member leads or takes a snapshot.
 *
 * Bounds: a replica that is slower than its primary would fall ever further behind. So once an entry has waited for
 * `maxBusyMs` and a later long one waits too, the replica acknowledges nothing more: the primary waits for it, or removes
 * it from the in-sync set. Applying the entry unprepared would be no faster, and would hold up reads. That happens only
 * to bound the memory, once `cacheBytes` of the log have come behind it.
 */
import type { Core } from "../core/core.ts";
import type { Message } from "../core/messages.ts";
import type { EffectBatch } from "../core/types.ts";
import type { Entry, LogStatus, LongEntryPreparer } from "../types.ts";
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
  readonly asOf: number;
}

export class Applier {
  readonly #core: Pick<Core, "isLeading" | "asOf">;
  readonly #storage: Pick<Storage, "cache" | "bytesAfter">;
  readonly #proposals: Pick<Proposals, "answer">;
  readonly #settings: Settings;
  readonly #wake: () => void;
  /** What is not applied yet, the oldest first. */
  #due: PendingApply[] = [];
  #asOf = -Infinity;
  /** The index of the entry that is being prepared. */
  #preparing: number | undefined;
  /** The index of the last entry that was prepared. */
  #prepared = 0;

  /** `wake` must lead to a call of `advance`, unless the log has stopped. */
  constructor(
    core: Pick<Core, "isLeading" | "asOf">,
    storage: Pick<Storage, "cache" | "bytesAfter">,
    proposals: Pick<Proposals, "answer">,
    settings: Settings,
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
    if (!longEntries || this.#core.isLeading || install) {
      const to = applyTo ?? this.#due.at(-1)?.to;
      if (this.#due.length > 0) this.#due = [];
      if (to !== undefined) this.#apply(this.#entriesTo(to));
    } else {
      if (applyTo !== undefined) this.#noteDue(applyTo, longEntries);
      if (this.#due.length > 0) this.#applyDue(longEntries);
    }
    if (this.#due.length === 0) this.#asOf = this.#core.asOf;
  }

  /** What differs from the core's status while the state is behind. */
  get lag(): Pick<LogStatus, "applied" | "staleMs"> | undefined {
    const { stateMachine, clock } = this.#settings;
    return this.#due.length === 0 ? undefined : { applied: stateMachine.applied(), staleMs: clock.now() - this.#asOf };
  }

  /** The message to send in place of this one. To acknowledge too little is as safe as an acknowledgement that is lost. */
  limit<M extends Message>(message: M): M {
    if (message.type !== "ack" || !this.#isFarBehind) return message;
    return { ...message, matched: Math.min(message.matched, this.#applied) };
  }

  get #isFarBehind(): boolean {
    const { clock, timing } = this.#settings;
    const oldest = this.#due[0];
    if (!oldest || clock.now() - oldest.since < timing.maxBusyMs) return false;
    return this.#due.some((pending) => pending.hasLong && pending !== oldest);
  }

  #noteDue(to: number, longEntries: LongEntryPreparer): void {
    const last = this.#due.at(-1);
    const behind = last ? this.#storage.cache.entries(last.to + 1, to) : [];
    const hasLong = behind.some(({ command }) => longEntries.isLong(command));
    this.#due.push({ to, since: this.#settings.clock.now(), hasLong, asOf: this.#core.asOf });
  }

  #applyDue(longEntries: LongEntryPreparer): void {
    const ready = Math.max(this.#prepared, this.#overdue());
    if (this.#preparing === this.#applied + 1 && this.#preparing > ready) return;
    const entries = this.#entriesTo((this.#due.at(-1) as PendingApply).to);
    const long = entries.find(({ index, command }) => index > ready && longEntries.isLong(command));
    this.#apply(long ? entries.slice(0, entries.indexOf(long)) : entries);
    const done = this.#due.findLastIndex(({ to }) => to <= this.#applied);
    this.#asOf = this.#due.splice(0, done + 1).at(-1)?.asOf ?? this.#asOf;
    if (!long || this.#preparing !== undefined) return;
    this.#preparing = long.index;
    const resume = (): void => {
      [this.#preparing, this.#prepared] = [undefined, long.index];
      this.#wake();
    };
    longEntries.prepare(long.command).then(resume, resume);
  }

  /** The last index that may wait no longer; 0 if there is none. */
  #overdue(): number {
    if (this.#due.length === 1) return 0;
    let index = 0;
    for (const { to } of this.#due) {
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
    if (this.#preparing === entries[0].index) longEntries?.cancel?.();
    const { count, oldestAt } = this.#proposals.answer(entries[0].index, stateMachine.apply(entries));
    if (count > 0) metrics.committed?.(count, clock.now() - oldestAt);
  }
}
