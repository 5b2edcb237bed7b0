/** Raft's state machine: applies log entries, serves reads, writes and loads snapshots, and notifies listeners. */
import type { PartDigest } from "@coracle/base/integrity";
import type { Entry } from "@coracle/raft";
import type { AccountEvents } from "../accounts/changes.ts";
import type { RangeRequest, TxnRequest } from "../proto/kv.ts";
import { Refused } from "../refused.ts";
import { RowAllowance } from "./allowance.ts";
import { applyCommand, type Events, isSteps } from "./apply.ts";
import { digestPart } from "./digest.ts";
import { type Footprint, NO_FOOTPRINT, plus } from "./footprint.ts";
import { hashOf } from "./hash.ts";
import { Keyspace } from "./keyspace.ts";
import type { Lease } from "./leases.ts";
import { MassChanges } from "./mass-changes.ts";
import { checkRevision, range, rangePart } from "./range.ts";
import { Reclaimer } from "./reclaimer.ts";
import type { Alarm, RangeResult, TxnResult } from "./results.ts";
import { type CapturedState, capture, type ReadObserver, read, write } from "./snapshot.ts";
import type { StagedRestore } from "./staged-restore.ts";
import { emptyState, footprintOf, footprintWithRestore, type State } from "./state.ts";
import { runInSlices, STEP_KEYS, type Steps } from "./steps.ts";
import type { LocalBackup, Store, StoreListener } from "./types.ts";
import type { KeyVersion } from "./version.ts";
import { txn } from "./writes.ts";

export interface StoreOptions extends ReadObserver {
  /** Called with the index once commands up to it have been applied or restored; for metrics. */
  readonly onApplied?: (index: number) => void;
  /**
   * Whether memory is enough for this state and a snapshot that replaces it. If not, the keys are freed first, and
   * reads wait for the snapshot. Default: it is.
   */
  readonly fitsTwice?: (footprint: Footprint) => boolean;
  /** Whether a restore may load more of its backup beside the present keys; see `deferred-rows.ts`. Default: it may. */
  readonly hasRoomToStage?: (footprint: Footprint) => boolean;
}

export const createStore = (options: StoreOptions = {}): Store => new ReplicatedStore(options);

class ReplicatedStore implements Store {
  readonly massChanges = new MassChanges();
  readonly #options: StoreOptions;
  readonly #listeners = new Set<StoreListener>();
  readonly #accountListeners = new Set<AccountEvents>();
  readonly #freedListeners = new Set<() => void>();
  readonly #events: Events = {
    granted: (lease) => this.#notify((listener) => listener.granted(lease)),
    renewed: (lease) => this.#notify((listener) => listener.renewed(lease)),
    removed: (id) => this.#notify((listener) => listener.removed(id)),
    signedIn: (user, token) => this.#notifyAccountListeners((listener) => listener.signedIn(user, token)),
    signedOut: (user) => this.#notifyAccountListeners((listener) => listener.signedOut(user)),
    permissionsChanged: () => this.#notifyAccountListeners((listener) => listener.permissionsChanged()),
    closedChanged: () => this.#notify((listener) => listener.closedChanged?.()),
    hasRoom: (footprint) => this.#options.hasRoomToStage?.(footprint) ?? true,
    evictKeys: () =>
      this.#evictKeys(
        new Promise<void>((resolve) => {
          this.#endLoading = resolve;
        }),
      ),
    retire: (keys) => this.#retire(keys),
  };
  readonly #reclaimer = new Reclaimer(
    () => this.#state,
    () => this.#notifyFreed(),
  );
  readonly #countTurn = () => void this.#applyTurns++;
  #applyTurns = 0;
  #state: State = emptyState();
  isApplying = false;
  #applied = 0;
  /** Set while entries are being applied over several turns of the event loop. */
  #applying: Promise<unknown> | undefined;
  /** Set while a snapshot or a backup is being loaded after the old keys were freed to make room for it. */
  #loading: Promise<unknown> | undefined;
  #endLoading = (): void => {};
  #evictions = 0;
  /** The total memory that replaced keyspaces ever held. It counts towards `freed`. */
  #retiredFootprint = NO_FOOTPRINT;

  constructor(options: StoreOptions) {
    this.#options = options;
  }

  get revision(): number {
    return this.#state.keys.revision;
  }

  get compactRevision(): number {
    return this.#state.keys.compactRevision;
  }

  get liveKeys(): number {
    return this.#state.keys.liveKeys;
  }

  get tombstones(): number {
    return this.#state.keys.tombstones;
  }

  get sizeBytes(): number {
    return this.#state.keys.sizeBytes;
  }

  get footprint(): Footprint {
    return footprintOf(this.#state);
  }

  get freed(): Footprint {
    return plus(this.#retiredFootprint, this.#state.keys.freed);
  }

  get isReclaiming(): boolean {
    return this.#reclaimer.isRunning;
  }

  get isLoading(): boolean {
    return this.#loading !== undefined;
  }

  maxKeysIn(key: string, rangeEnd: string): number {
    return this.#state.keys.maxKeysIn(key, rangeEnd);
  }

  valueBytesOf(key: string): number {
    const { keys } = this.#state;
    return keys.get(key, keys.revision)?.length ?? 0;
  }

  get leaseCount(): number {
    return this.#state.leases.size;
  }

  get staleLeases(): ReadonlySet<bigint> {
    return this.#state.leases.stale;
  }

  get stagedRestore(): State["stagedRestore"] {
    return this.#state.stagedRestore;
  }

  get isRestored(): boolean {
    return this.#state.finishedRestore !== undefined;
  }

  get lastRestoreId(): string | undefined {
    return this.#state.finishedRestore?.id;
  }

  get closedReason(): string | undefined {
    return this.#state.closedReason;
  }

  get agentNote(): string | undefined {
    return this.#state.agentNote;
  }

  get accounts(): State["accounts"] {
    return this.#state.accounts;
  }

  applied(): number {
    return this.#applied;
  }

  apply(entries: readonly Entry[]): readonly unknown[] | Promise<readonly unknown[]> {
    const results = runInSlices(this.#applyAll(entries), "log", this.#countTurn);
    this.#applying = results instanceof Promise ? results : undefined;
    return results;
  }

  progress(): number {
    return this.#applyTurns;
  }

  snapshot(): ReturnType<Store["snapshot"]> {
    const chunks = write(this.#applied, capture(this.#loadedState));
    return { index: this.#applied, chunks: this.#untilEviction(chunks, this.#evictions) };
  }

  stageLocally(begun: StagedRestore, content: LocalBackup): StagedRestore | undefined {
    if (this.#state.stagedRestore !== begun) return undefined;
    this.#state.stagedRestore = { ...begun, ...content };
    return this.#state.stagedRestore;
  }

  async restore(index: number, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const loading = read(chunks, this.#events.hasRoom, this.#options);
    if (this.#options.fitsTwice?.(footprintWithRestore(this)) === false) {
      this.#state = { ...this.#state, stagedRestore: undefined };
      this.#evictKeys(loading);
    }
    const { state } = await loading;
    this.#retire(this.#state.keys);
    this.#state = state;
    this.#loading = undefined;
    this.#applied = index;
    this.#notify((listener) => listener.restored());
    this.#notifyFreed();
    // Snapshots don't contain tokens, so clients must sign in again, as when a member of etcd restarts.
    this.#events.signedOut();
    this.#events.permissionsChanged();
    this.#options.onApplied?.(index);
  }

  digest(cursor: string | undefined): PartDigest {
    return digestPart(this.#loadedState, cursor);
  }

  backup(): AsyncIterable<Uint8Array> {
    return write(this.#applied, this.capture());
  }

  capture(): CapturedState {
    return capture({ ...this.#loadedState, stagedRestore: undefined, closedReason: undefined, agentNote: undefined });
  }

  handOver(): State {
    const state = this.#loadedState;
    this.#state = emptyState();
    return state;
  }

  range(request: RangeRequest): RangeResult | Promise<RangeResult> {
    return this.#read((keys) => range(keys, request, keys.revision));
  }

  rangePart(request: RangeRequest): RangeResult | Promise<RangeResult> {
    return this.#read((keys) => rangePart(keys, request, keys.revision));
  }

  readTxn(request: TxnRequest): TxnResult | Promise<TxnResult> {
    return this.#read(({ revision, liveKeys }) =>
      txn({ ...this.#state }, request, new RowAllowance(liveKeys), revision),
    );
  }

  history(revision: number, limit: number, maxPerRevision?: number): ReturnType<Store["history"]> {
    const { keys } = this.#state;
    return keys.history.from(revision, keys.revision, limit, maxPerRevision);
  }

  lease(id: bigint): Lease | undefined {
    return this.#state.leases.get(id);
  }

  leases(): Iterable<Lease> {
    return this.#state.leases.all();
  }

  alarms(): readonly Alarm[] {
    return [...this.#state.alarms.values()];
  }

  hash(revision: number): number | Promise<number> {
    const { keys } = this.#loadedState;
    checkRevision(keys, revision, keys.revision);
    if (revision < 0) throw new Refused("compacted");
    return runInSlices(hashOf(keys, revision === 0 ? keys.revision : revision));
  }

  async waitForApply(): Promise<void> {
    await this.#applying;
    await this.#loading;
  }

  waitForReclaim(): Promise<void> {
    return this.#reclaimer.waitForReclaim();
  }

  subscribe(listener: StoreListener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  subscribeToAccounts(listener: AccountEvents): () => void {
    this.#accountListeners.add(listener);
    return () => this.#accountListeners.delete(listener);
  }

  subscribeToFreed(listener: () => void): () => void {
    this.#freedListeners.add(listener);
    return () => this.#freedListeners.delete(listener);
  }

  /** Throws Refused while the keys are not there. */
  get #loadedState(): State {
    if (this.isLoading) throw new Refused("loading");
    return this.#state;
  }

  /** Frees all keys until `loading` ends. Keeps the revision numbers, because responses report them. */
  #evictKeys(loading: Promise<unknown>): void {
    const { keys } = this.#state;
    const empty = Object.assign(new Keyspace(), { revision: keys.revision, compactRevision: keys.compactRevision });
    this.#retire(keys);
    this.#state.keys = empty;
    this.#loading = loading;
    this.#evictions++;
  }

  /** A snapshot that is being written would keep evicted keys in memory. Raft writes another one later. */
  async *#untilEviction(chunks: AsyncIterable<Uint8Array>, evictions: number): AsyncGenerator<Uint8Array> {
    for await (const chunk of chunks) {
      yield chunk;
      if (this.#evictions !== evictions) throw new Refused("loading");
    }
  }

  #retire(keys: Keyspace): void {
    this.#retiredFootprint = plus(this.#retiredFootprint, plus(keys, keys.freed));
  }

  #notify(emit: (listener: StoreListener) => void): void {
    for (const listener of this.#listeners) emit(listener);
  }

  #notifyFreed(): void {
    for (const listener of this.#freedListeners) listener();
  }

  #notifyAccountListeners(emit: (listener: AccountEvents) => void): void {
    for (const listener of this.#accountListeners) emit(listener);
  }

  /** Applies the entries, and reports their changes to listeners in batches. See `steps.ts` for the generators. */
  *#applyAll(entries: readonly Entry[]): Steps<readonly unknown[]> {
    const results: unknown[] = [];
    let changed: KeyVersion[] = [];
    const notifyChanged = (): void => {
      const reported = changed;
      changed = [];
      if (reported.length > 0) this.#notify((listener) => listener.changed(reported));
    };
    // No variable here refers to the keys, or they could not be evicted.
    const oldCompactRevision = this.compactRevision;
    const allowance = new RowAllowance(this.liveKeys);
    for (const { index, command } of entries) {
      const keysBefore = this.liveKeys;
      const restoreBefore = this.#state.finishedRestore;
      // Raft's own entries, such as a new leader's first, have no command.
      const outcome = command.length === 0 ? undefined : applyCommand(this.#state, command, this.#events, allowance);
      // Tell listeners of every visible revision before other work gets a turn.
      if (isSteps(outcome)) notifyChanged();
      this.isApplying = true;
      results.push(isSteps(outcome) ? yield* outcome : outcome);
      this.isApplying = false;
      // Report a restore before any later change, which would move its watches past the restore.
      if (this.#state.finishedRestore !== restoreBefore) {
        this.#loading = undefined;
        this.#endLoading();
        this.massChanges.noteRestore(index, keysBefore, this.liveKeys);
        this.#notify((listener) => listener.restored(true));
        this.#notifyFreed();
      } else if (this.liveKeys < keysBefore) this.massChanges.noteDeletion(index, command, keysBefore, this.liveKeys);
      const committed = this.#state.keys.commit();
      if (committed.length <= STEP_KEYS) for (const version of committed) changed.push(version);
      else {
        notifyChanged();
        this.#notify((listener) => listener.changed(committed));
      }
      this.#applied = index;
    }
    notifyChanged();
    if (this.#state.keys.compactRevision !== oldCompactRevision) this.#reclaimer.start();
    this.#options.onApplied?.(this.#applied);
    return results;
  }

  #read<T>(read: (keys: Keyspace) => Steps<T>): T | Promise<T> {
    if (this.#loading !== undefined) return this.#loading.then(() => this.#read(read));
    return runInSlices(this.#readSteps(read), "read");
  }

  /** Runs a read at one revision, and restarts it if a compaction happens before it is done. */
  *#readSteps<T>(read: (keys: Keyspace) => Steps<T>): Steps<T> {
    for (;;) {
      const { keys } = this.#loadedState;
      const { compactRevision } = keys;
      const steps = read(keys);
      for (let step = steps.next(); ; step = steps.next()) {
        if (step.done === true) return step.value;
        yield step.value;
        if (keys.compactRevision !== compactRevision) break;
      }
    }
  }
}
