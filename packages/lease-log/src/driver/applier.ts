/**
 * Applies committed entries to the state machine. A primary applies those of its own epoch at once. All others are
 * applied in slices of `SLICE_MS`, so a member that catches up or replays its log still answers its peers and probes.
 *
 * Entries that wait are queued. The core counts them as applied, so they are never truncated. They wait for
 * - the next turn of the event loop;
 * - the state machine's disk (`StateMachine.backpressure`);
 * - on a replica, an entry that is slow to apply ("long", see `LongEntryPreparer`), whose effect is first computed on
 *   another thread ("prepared").
 *
 * Back-pressure: a replica that is behind acknowledges only what it has applied. So the primary sends it no more than a
 * window, and waits for it or removes it from the in-sync set. A preparation holds up an in-sync replica's
 * acknowledgements only once it has lasted for `maxBusyMs` and another long entry is queued. Applying without waiting
 * would be no faster and would block reads, so that happens only to bound memory, once `cacheBytes` of log are queued.
 */

import type { Core } from "../core/core.ts";
import type { Message } from "../core/messages.ts";
import type { EffectBatch, Input } from "../core/types.ts";
import { assert } from "../errors.ts";
import type { WatchedApply } from "../integrity/watched-apply.ts";
import type { Entry, LogStatus, LongEntryPreparer, StateMachine } from "../types.ts";
import type { Proposals } from "./proposals.ts";
import type { Settings } from "./settings.ts";
import type { Storage } from "./storage.ts";

/** By the clock, not by CPU time: with a tenth of a core, the event loop must run just as often. */
const SLICE_MS = 10;
/** Bounds the entries that are decoded for one slice. */
const SLICE_ENTRIES = 1024;

/** Entries that the core has asked to apply. */
interface PendingApply {
  readonly to: number;
  readonly since: number;
  /** Whether a long entry is among them. Only set if they have to wait for earlier ones. */
  readonly hasLong: boolean;
  /** Once they are applied, the state is current as of this time. */
  readonly currentAt: number;
}

type ApplierCore = Pick<Core, "isLeading" | "leadingEpoch" | "epochAt" | "currentAt" | "hasLeftInSyncSet">;

type ApplierSettings = Omit<Settings, "stateMachine"> & {
  readonly stateMachine: Pick<WatchedApply, "applied" | "apply"> & Pick<StateMachine, "backpressure">;
};

export class Applier {
  readonly #core: ApplierCore;
  readonly #storage: Pick<Storage, "cache" | "bytesAfter">;
  readonly #proposals: Pick<Proposals, "answer">;
  readonly #settings: ApplierSettings;
  readonly #resumeLater: () => void;
  #queue: PendingApply[] = [];
  #currentAt = -Infinity;
  #preparingIndex: number | undefined;
  #lastPreparedIndex = 0;
  #isYielding = false;
  #isWaitingForDisk = false;
  #isResumeDue = false;
  #hasLoweredAck = false;
  /** The epoch that this member led in the previous step, if it did. */
  #ledEpoch: number | undefined;

  /** `resumeLater` must submit the input `resume` in a later turn of the event loop, unless the log has stopped. */
  constructor(
    core: ApplierCore,
    storage: Pick<Storage, "cache" | "bytesAfter">,
    proposals: Pick<Proposals, "answer">,
    settings: ApplierSettings,
    resumeLater: () => void,
  ) {
    this.#core = core;
    this.#storage = storage;
    this.#proposals = proposals;
    this.#settings = settings;
    this.#resumeLater = resumeLater;
  }

  /** Call this for every batch, after its messages were sent. */
  advance(input: Pick<Input, "type">, { applyTo, install }: Pick<EffectBatch, "applyTo" | "install">): void {
    if (input.type === "resume") [this.#isResumeDue, this.#isYielding] = [false, false];
    if (install) this.#dropQueue();
    else if (applyTo !== undefined) this.#enqueue(applyTo);
    const leadingEpoch = this.#core.isLeading ? this.#core.leadingEpoch : undefined;
    // A switchover resigns in the step of its last commit. Proposals that this step leaves unanswered are rejected.
    if (this.#queue.length > 0) this.#applyQueued(leadingEpoch ?? this.#ledEpoch);
    this.#ledEpoch = leadingEpoch;
    if (this.#queue.length === 0) this.#currentAt = this.#core.currentAt;
    if (!this.#hasLoweredAck || this.#isFarBehind) return;
    // The core answers `resume` with an ack. Writes would otherwise wait for the next heartbeat.
    this.#hasLoweredAck = false;
    this.#wake();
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
    this.#hasLoweredAck = true;
    return { ...message, matched: Math.min(message.matched, this.#applied) };
  }

  get #isFarBehind(): boolean {
    const { clock, timing, limits } = this.#settings;
    const oldest = this.#queue[0];
    if (!oldest) return false;
    if (this.#isYielding || this.#isWaitingForDisk) return true;
    // No write waits for this replica, so there is no reason to fill its memory.
    if (this.#core.hasLeftInSyncSet && this.#storage.bytesAfter(this.#applied) > limits.cacheBytes / 4) return true;
    if (clock.now() - oldest.since < timing.maxBusyMs) return false;
    return this.#queue.some((pending) => pending.hasLong && pending !== oldest);
  }

  /** A snapshot is about to replace the state. */
  #dropQueue(): void {
    this.#queue = [];
    if (this.#preparingIndex !== undefined) this.#settings.longEntries?.cancel?.();
  }

  #enqueue(to: number): void {
    const [last, preparer] = [this.#queue.at(-1), this.#preparer];
    const hasLong =
      last !== undefined &&
      preparer !== undefined &&
      this.#storage.cache.entries(last.to + 1, to).some(({ command }) => preparer.isLong(command));
    this.#queue.push({ to, since: this.#settings.clock.now(), hasLong, currentAt: this.#core.currentAt });
  }

  /** A primary's thread for long entries serves its own proposals. */
  get #preparer(): LongEntryPreparer | undefined {
    return this.#core.isLeading ? undefined : this.#settings.longEntries;
  }

  #applyQueued(ownEpoch: number | undefined): void {
    const last = (this.#queue.at(-1) as PendingApply).to;
    const isOwn = ownEpoch !== undefined && this.#core.epochAt(this.#applied + 1) === ownEpoch;
    if (isOwn) this.#apply(this.#entriesTo(last));
    else if (!this.#isYielding) this.#applySlice(last);
    const done = this.#queue.findLastIndex(({ to }) => to <= this.#applied);
    this.#currentAt = this.#queue.splice(0, done + 1).at(-1)?.currentAt ?? this.#currentAt;
  }

  #applySlice(last: number): void {
    const { clock } = this.#settings;
    const preparer = this.#preparer;
    const overdueIndex = this.#overdueIndex();
    const readyIndex = Math.max(this.#lastPreparedIndex, overdueIndex);
    const hasRoom = (): boolean => this.#applied < overdueIndex || !this.#waitForDisk();
    const isPreparing = preparer && this.#preparingIndex === this.#applied + 1 && this.#preparingIndex > readyIndex;
    if (isPreparing || !hasRoom()) return;
    const sliceEnd = Math.min(last, this.#applied + SLICE_ENTRIES);
    const entries = this.#entriesTo(sliceEnd);
    const longEntry = entries.find(({ index, command }) => index > readyIndex && preparer?.isLong(command));
    const endsAt = clock.now() + SLICE_MS;
    const readyEntries = longEntry ? entries.slice(0, entries.indexOf(longEntry)) : entries;
    this.#apply(readyEntries, () => clock.now() < endsAt && hasRoom());
    if (preparer && longEntry?.index === this.#applied + 1) this.#prepare(preparer, longEntry);
    else if (this.#applied < last && (this.#applied === sliceEnd || clock.now() >= endsAt)) {
      this.#isYielding = true;
      this.#wake();
    }
  }

  #prepare(preparer: LongEntryPreparer, { index, command }: Entry): void {
    if (this.#preparingIndex !== undefined) return;
    this.#preparingIndex = index;
    const resume = (): void => {
      [this.#preparingIndex, this.#lastPreparedIndex] = [undefined, index];
      this.#wake();
    };
    preparer.prepare(command).then(resume, resume);
  }

  /** Returns whether the state machine asks for a wait. The applier is woken at its end. */
  #waitForDisk(): boolean {
    if (this.#isWaitingForDisk) return true;
    const written = this.#settings.stateMachine.backpressure?.();
    if (!written) return false;
    this.#isWaitingForDisk = true;
    const resume = (): void => {
      this.#isWaitingForDisk = false;
      this.#wake();
    };
    written.then(resume, resume);
    return true;
  }

  #wake(): void {
    if (this.#isResumeDue) return;
    this.#isResumeDue = true;
    this.#resumeLater();
  }

  /** The last index that must be applied without waiting, because `cacheBytes` are queued behind it; 0 if none. */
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
    const from = this.#applied + 1;
    const entries = this.#storage.cache.entries(from, to);
    assert(entries.length > to - from, "the cache covers everything after what is applied");
    return entries;
  }

  #apply(entries: readonly Entry[], mayGoOn?: () => boolean): void {
    if (!entries[0]) return;
    const { stateMachine, metrics, clock, longEntries } = this.#settings;
    if (this.#preparingIndex === entries[0].index) longEntries?.cancel?.();
    const { count, oldestAt } = this.#proposals.answer(entries[0].index, stateMachine.apply(entries, mayGoOn));
    if (count > 0) metrics.committed?.(count, clock.now() - oldestAt);
  }
}
