/** Implements `Store` on LMDB (the "tree"): applies log entries in memory, and writes the changes to disk later. */
import type { Entry, Position, StateMachine } from "@coracle/lease-log";
import { KvStoreError } from "../errors.ts";
import { type Reply, ReplyError } from "../reply.ts";
import { Applier, type Progress } from "./applier.ts";
import type { DiskGuard, DiskUse } from "./disk-guard.ts";
import { type DecodedOperation, decodeEntry } from "./entry.ts";
import {
  type Features,
  markRestoring,
  readHasCollections,
  readPosition,
  readProgress,
  readRestoreState,
  readTime,
} from "./facts.ts";
import type { Fence } from "./fence.ts";
import { hasShardsFormat } from "./format-mark.ts";
import { keepingLast } from "./kept-replies.ts";
import type { ReadableDatabase } from "./keyspace.ts";
import { type ChangeListener, LayeredKeyspace } from "./layered-keyspace.ts";
import type { Counts } from "./layered-rows.ts";
import { type Query, runOperation } from "./operations.ts";
import { copyOfOverlay } from "./overlay.ts";
import type { FileUse } from "./pages.ts";
import { type Base, notify, type Prepared } from "./prepared.ts";
import { finishCutOffRestore, restoreTree } from "./restore.ts";
import type { Staged } from "./restore-state.ts";
import { otherBank, StagedRestore } from "./staged-restore.ts";
import type { Scratch, Store, StoreOptions } from "./store.ts";
import { type Bank, partsOf, type Slots, type Tree } from "./tree.ts";
import { copyOf } from "./tree-copy.ts";
import { renew, type Spaces, spacesOf } from "./tree-keyspace.ts";
import { layersOver, rowsOver } from "./tree-layers.ts";
import { TreeWriter } from "./tree-writer.ts";
import { type Layers, type State, WriteBehind } from "./write-behind.ts";

const ORIGIN: Position = { epoch: 0, index: 0 };

const WRITE_DELAY_MS = 500; // How long an applied change may stay in memory before it is written to the tree.

/** More than write-behind.ts lets accumulate between entries, so that only a large entry is written in parts. */
const SPILL_BYTES = 96 * 1024 * 1024;

/** With more from one long entry, writers will soon wait for the tree. Counting their keys takes long too. */
const MANY_CHANGES = 16_384;

const ROOMY = {
  maxChanges: Number.POSITIVE_INFINITY,
  maxChangeBytes: Number.POSITIVE_INFINITY,
  isWaiting: false,
};

const NO_QUERIES: Query = (_, name) => new ReplyError(`ERR '${name}' can't be part of a transaction here`);

export class TreeStore implements Store {
  readonly dir: string;
  hasHadDatabases: boolean;
  hasHadShardsFormat: boolean;
  onRecord: (() => void) | undefined;
  isListening = (): boolean => true;
  readonly #tree: Tree;
  readonly #spaces: Spaces;
  readonly #slots: Slots<Layers>;
  readonly #space: LayeredKeyspace;
  /** The content that a restore by a client stages. */
  readonly #next: LayeredKeyspace;
  readonly #stagedRestore: StagedRestore;
  readonly #writer: TreeWriter;
  readonly #behind: WriteBehind;
  readonly #unlock: () => Promise<void>;
  readonly #now: () => number;
  readonly #query: Query;
  readonly #disk: Pick<DiskGuard, "maxChanges" | "maxChangeBytes" | "isWaiting">;
  readonly #applier: Applier;
  #applied: Position;
  /** How much of the entry after `#applied` the tree had when it was opened. */
  #resumed: Progress | undefined;
  #timeMs: number;
  #heldTimeMs: number | undefined;
  #version = 0;
  #prepared: Prepared | undefined;
  #isRestoring = false;
  #isClosed = false;

  constructor(
    tree: Tree,
    unlock: () => Promise<void>,
    {
      dir,
      now = Date.now,
      query = NO_QUERIES,
      writeDelayMs = WRITE_DELAY_MS,
      spillBytes = SPILL_BYTES,
      disk = ROOMY,
    }: StoreOptions,
  ) {
    this.dir = dir;
    this.#tree = tree;
    this.#query = query;
    this.#disk = disk;
    this.#unlock = unlock;
    this.#now = now;
    readPosition(tree.facts, dir);
    this.#spaces = spacesOf(tree);
    finishCutOffRestore(tree, this.#spaces);
    renew(this.#spaces);
    const slots = layersOver(this.#spaces);
    this.#slots = slots;
    const keyspace = (bank: Bank): LayeredKeyspace =>
      new LayeredKeyspace(rowsOver(slots[bank]), rowsOver(slots[partsOf(bank)]));
    const state = readRestoreState(tree.facts);
    this.#space = keyspace(state.live);
    this.#next = keyspace(otherBank(state.live));
    this.#space.hasCollections = readHasCollections(tree.facts);
    this.hasHadDatabases = this.#space.hasDatabases;
    this.hasHadShardsFormat = hasShardsFormat(this.#space.parts);
    this.#stagedRestore = new StagedRestore(this.#space, this.#next, state);
    this.#writer = new TreeWriter(dir);
    const pace = { delayMs: writeDelayMs, disk };
    this.#behind = new WriteBehind(slots, this.#writer, state, pace);
    this.#applied = readPosition(tree.facts, dir);
    this.#timeMs = readTime(tree.facts);
    this.#resumed = readProgress(tree.facts);
    this.#applier = new Applier({
      isFull: () => this.#space.changedBytes >= spillBytes,
      spill: (progress) => this.#behind.spill({ ...this.#state, progress }),
    });
    this.#space.runner = this.#applier;
  }

  get isRestoring(): boolean {
    return this.#isRestoring || this.#resumed !== undefined;
  }

  get fence(): Fence {
    return this.#space.fence;
  }

  get timeMs(): number {
    return this.#timeMs;
  }

  count(database?: number): Counts {
    const { top, middle, tree } = this.#slots[this.#stagedRestore.state.live];
    return this.#space.count(database, top.overlay.count + middle.overlay.count > MANY_CHANGES ? tree : undefined);
  }

  countExpiringHashes(database: number): number {
    return this.#space.countExpiringHashes(database);
  }

  get expiring(): number {
    return this.#space.count().expiring;
  }

  nextExpiry(): number | undefined {
    return this.#space.nextExpiry();
  }

  expiries(limit: number, database = 0): readonly number[] {
    return this.#space.rowsOf(database).expiries(limit);
  }

  nextReap(): number | undefined {
    return this.#space.nextReap();
  }

  applied(): Position {
    return this.#applied;
  }

  reader(): ReadableDatabase {
    this.#space.now = Math.max(this.#timeMs, this.#heldTimeMs ?? this.#now());
    return this.#space;
  }

  holdTime(timeMs?: number): void {
    this.#heldTimeMs = timeMs;
  }

  scratch(now: number): Scratch {
    const scratch = this.#space.scratch();
    scratch.now = Math.max(this.#timeMs, now);
    return scratch;
  }

  stagedScratch(): Scratch {
    return this.#next.scratch();
  }

  get version(): number {
    return this.#version;
  }

  base(): Base {
    const { live } = this.#stagedRestore.state;
    const generations = (["middle", "top"] as const).map((layer) => ({
      rows: copyOfOverlay(this.#slots[live][layer].overlay.image),
      parts: copyOfOverlay(this.#slots[partsOf(live)][layer].overlay.image),
    }));
    return { version: this.#version, live, timeMs: this.#timeMs, tellsNew: this.tellsNew, generations };
  }

  keep(prepared: Prepared): void {
    // Before the first entry, the tree may hold the rest of a restore that has failed.
    if (!this.isRestoring && this.#applied !== ORIGIN) this.#prepared = prepared;
  }

  get onChange(): ChangeListener | undefined {
    return this.#space.onChange;
  }

  set onChange(listener: ChangeListener | undefined) {
    this.#space.onChange = listener;
  }

  get tellsNew(): boolean {
    return this.#space.tellsNew;
  }

  set tellsNew(isWanted: boolean) {
    this.#space.tellsNew = isWanted;
  }

  get place(): number {
    return this.#applier.place;
  }

  get problem(): KvStoreError | undefined {
    return this.#behind.problem;
  }

  get written(): Counts {
    return this.#space.count(undefined, this.#spaces[this.#stagedRestore.state.live]);
  }

  get fill(): number {
    return this.#disk.isWaiting ? 1 : this.#behind.fill;
  }

  get maxOperations(): number {
    return this.#disk.maxChanges / 4;
  }

  get use(): FileUse & Pick<DiskUse, "pendingBytes"> {
    return { ...this.#spaces[0].use, pendingBytes: this.#behind.pendingBytes };
  }

  get staged(): Staged | undefined {
    return this.#stagedRestore.state.staged;
  }

  apply(entries: readonly Entry[]): readonly (readonly Reply[])[] {
    if (entries.length === 0) return [];
    try {
      // After a failed restore, the disk may even have been too full to empty the tree.
      if (this.#applied === ORIGIN && finishCutOffRestore(this.#tree, this.#spaces)) this.#space.renew(false);
      return entries.length === 1 ? entries.map(this.#applyEntry) : keepingLast(entries, this.#applyEntry);
    } catch (error) {
      this.#behind.abandon();
      throw error;
    }
  }

  readonly #applyEntry = (entry: Entry): readonly Reply[] => {
    if (this.#resumed && (this.#resumed.epoch !== entry.epoch || this.#resumed.index !== entry.index)) this.#giveUp();
    const before = this.#resumed ? undefined : this.fence.record;
    const replies = this.#run(entry);
    this.#resumed = undefined;
    this.#applied = { epoch: entry.epoch, index: entry.index };
    this.#behind.advance(this.#state);
    if (this.fence.record !== before) this.onRecord?.();
    return replies;
  };

  /** Time never runs backwards from one entry to the next, even if the clocks of successive primaries differ. */
  #run(entry: Entry): readonly Reply[] {
    this.#stagedRestore.enter(entry.epoch);
    if (entry.command.length === 0) return [];
    const prepared = this.#prepared && this.#takePrepared(this.#prepared, entry);
    this.#version++;
    if (prepared) return this.#absorb(prepared);
    const decoded = decodedOrError(entry.command);
    if (decoded instanceof ReplyError) return [decoded];
    this.#timeMs = Math.max(this.#timeMs, decoded.timeMs);
    this.#space.now = this.#timeMs;
    return this.#applier.apply(entry, decoded.operations, this.#resumed, this.#runOperation);
  }

  #takePrepared(prepared: Prepared, { command }: Entry): Prepared | undefined {
    this.#prepared = undefined;
    const isCurrent = prepared.version === this.#version && prepared.tellsNew === this.tellsNew;
    return isCurrent && Buffer.compare(prepared.command, command) === 0 ? prepared : undefined;
  }

  #absorb({ timeMs, changes, notices, replies }: Prepared): readonly Reply[] {
    this.#timeMs = timeMs;
    this.#space.absorb(changes);
    if (changes.rows.count + changes.parts.count > MANY_CHANGES) this.#writer.hurry();
    // A long entry has one author.
    this.#applier.place = 0;
    if (this.onChange && this.isListening()) notify(notices, this.onChange);
    return replies;
  }

  readonly #runOperation = (operation: DecodedOperation): Reply =>
    this.#stagedRestore.run(operation) ?? runOperation(this.#space, operation, this.#query);

  get #state(): Omit<State, "step"> {
    const features = featuresOf(this.#space, this.#next, this.staged !== undefined);
    this.hasHadDatabases ||= this.#space.hasDatabases || this.#next.hasDatabases;
    this.hasHadShardsFormat ||= features === "shards";
    return { position: this.#applied, timeMs: this.#timeMs, replacement: this.#stagedRestore.state, features };
  }

  /** In async mode, a primary may die in an entry that no other member has. The part of it can't be undone. */
  #giveUp(): never {
    this.#tree.transact(() => markRestoring(this.#tree.facts));
    throw new KvStoreError(
      "failed",
      "The data has a part of a write that was lost in a failover. Restart this member: it then copies the data again.",
    );
  }

  snapshot(): ReturnType<StateMachine["snapshot"]> {
    return this.#copy(true);
  }

  backup(): ReturnType<StateMachine["snapshot"]> {
    return this.#copy(false);
  }

  async #copy(isForMember: boolean): ReturnType<StateMachine["snapshot"]> {
    if (this.#resumed)
      throw new KvStoreError("failed", "The data is not complete until the log is replayed; try again.");
    // A large entry may have been applied meanwhile.
    do await this.#behind.drain();
    while (readProgress(this.#tree.facts));
    const { sizeBytes, reusableBytes } = this.#spaces[0].use;
    return { ...copyOf(this.#tree, this.dir, isForMember), sizeBytes: sizeBytes - reusableBytes };
  }

  async restore(at: Position, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.#isRestoring = true;
    this.#version++;
    this.#prepared = undefined;
    try {
      await this.#behind.discard();
      this.#applied = ORIGIN;
      this.#resumed = undefined;
      this.#timeMs = await restoreTree(this.#tree, this.#spaces, at, chunks, this.dir);
      this.#applied = at;
    } finally {
      const state = readRestoreState(this.#tree.facts);
      this.#stagedRestore.restored(state);
      this.#behind.restored(state);
      for (const space of [this.#space, this.#next]) space.renew(readHasCollections(this.#tree.facts));
      this.#isRestoring = false;
      this.#version++;
      this.onChange?.(undefined, undefined, undefined, false);
      this.onRecord?.();
    }
  }

  async flush(): Promise<void> {
    await this.#behind.drain();
    await this.#tree.flush();
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    try {
      // Changes for which the disk has no room are in the log, which replays them after a restart.
      if (!this.#isRestoring) await this.flush().catch(() => {});
    } finally {
      await this.#behind.discard();
      await this.#writer.close();
      await this.#tree.close();
      await this.#unlock();
    }
  }
}

function featuresOf(live: LayeredKeyspace, next: LayeredKeyspace, isStaged: boolean): Features {
  if (hasShardsFormat(live.parts) || (isStaged && hasShardsFormat(next.parts))) return "shards";
  if (live.hasDatabases || next.hasDatabases) return "databases";
  return live.hasCollections || next.hasCollections ? "collections" : "none";
}

function decodedOrError(command: Uint8Array): ReturnType<typeof decodeEntry> | ReplyError {
  try {
    return decodeEntry(command);
  } catch (error) {
    if (error instanceof KvStoreError && error.code === "corrupt") return new ReplyError(`ERR ${error.message}`);
    throw error;
  }
}
