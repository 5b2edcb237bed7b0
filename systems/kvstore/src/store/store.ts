/** The store: kvstore's state machine, which applies the replicated log and serves reads that need no log entry. */
import { mkdir } from "node:fs/promises";
import type { Entry, Position, StateMachine } from "@coracle/lease-log";
import { lockFolder, WalError } from "@coracle/wal";
import { KvStoreError } from "../errors.ts";
import { type Reply, ReplyError, replyBytes } from "../reply.ts";
import { Applier, type Progress } from "./applier.ts";
import { checkDataFile, markBoot } from "./datafile.ts";
import type { DiskGuard, DiskUse } from "./disk-guard.ts";
import { watchStart } from "./early-ends.ts";
import { type DecodedOperation, decodeEntry } from "./entry.ts";
import { markRestoring, readHasCollections, readPosition, readProgress, readReplacement, readTime } from "./facts.ts";
import type { Keyspace, ReadableKeyspace } from "./keyspace.ts";
import { Layer } from "./layer.ts";
import { type ChangeListener, LayeredKeyspace } from "./layered-keyspace.ts";
import { LayeredRows } from "./layered-rows.ts";
import { type Query, runOperation } from "./operations.ts";
import { Overlay } from "./overlay.ts";
import type { FileUse } from "./pages.ts";
import { otherPlace, Replacement, type Staged } from "./replacement.ts";
import { finishCutOffRestore, restoreTree } from "./restore.ts";
import { openTree, type Place, partsOf, type Slots, type Tree } from "./tree.ts";
import { copyOf } from "./tree-copy.ts";
import { renew, type Spaces, spacesOf, type TreeKeyspace } from "./tree-keyspace.ts";
import { TreeWriter } from "./tree-writer.ts";
import { type Layers, type State, WriteBehind } from "./write-behind.ts";

const ORIGIN: Position = { epoch: 0, index: 0 };

/** How long an applied change may stay in memory before it is written to the tree. */
const WRITE_DELAY_MS = 500;

/** More than write-behind.ts lets gather between entries, so that only a large entry is written in parts. */
const SPILL_BYTES = 96 * 1024 * 1024;

/** How much of the answers to earlier entries one call of `apply` keeps. */
const KEPT_REPLY_BYTES = 32 * 1024 * 1024;
/** The answers to an entry that removes expired keys are smaller, and displace none. */
const SMALL_REPLY_BYTES = 1024;

/** The data, for trying changes on it. */
export type Scratch = Omit<Keyspace, "runner"> & Pick<LayeredKeyspace, "onChange" | "runner" | "changedBytes">;

/**
 * Applied entries are first held in memory. They are written to the tree soon after, or by `flush`. `applied()`
 * includes what is in memory. After a crash it is what the tree holds, and the log replays the rest.
 */
export interface Store extends StateMachine {
  /** The folder of the data. */
  readonly dir: string;
  /** Returns the answers to the operations of each entry, in order. Of several very large ones, only the last is kept. */
  apply(entries: readonly Entry[]): readonly (readonly Reply[])[];
  /** The data for reads. Valid until the next await. */
  reader(): ReadableKeyspace;
  /** The data for trying changes that are not kept. Valid until the next await. `now` is the time of the next entry. */
  scratch(now: number): Scratch;
  /** The same for the new content of a replacement. */
  stagedScratch(): Scratch;
  /** Called for each key that changes while entries are applied. */
  onChange: ChangeListener | undefined;
  /** Whether to tell `onChange` which keys are new. */
  tellsNew: boolean;
  /** While an entry is applied: the index of the operation under way. */
  readonly place: number;
  /** Whether a snapshot is being copied in, or a crash has left a part of an entry. Reads would see only half of it. */
  readonly isRestoring: boolean;
  /** The time of the newest applied entry. Later entries never get an earlier time. */
  readonly timeMs: number;
  /** The time at which the next key expires. */
  nextExpiry(): number | undefined;
  /** The times at which the next keys expire, the earliest first. */
  expiries(limit: number): readonly number[];
  /** The time at which the operation `reap` has something to do; undefined if it never will. */
  nextReap(): number | undefined;
  /** The number of keys with an expiry. */
  readonly expiring: number;
  /** Why changes can't be written to the tree at present, if so. They are safe in the log and kept in memory. */
  readonly problem: KvStoreError | undefined;
  /** Keys in the tree, without the changes in memory. Costs nothing, whereas `reader().size` looks at every change. */
  readonly written: { readonly size: number; readonly expiring: number };
  /** How full the buffer of unwritten changes is. Slow down new writes from 0.5 on, and hold them back at 1. */
  readonly fill: number;
  /** How many operations one entry should hold at most. */
  readonly maxOperations: number;
  /** How much the data file can take before it grows, and how many bytes of changes are not in it yet. */
  readonly use: FileUse & Pick<DiskUse, "pendingBytes">;
  /** The new content that a client has sent so far to replace the store's (replacement.ts). */
  readonly staged: Staged | undefined;
  /** Like `snapshot`, but with the data alone. */
  backup(): ReturnType<StateMachine["snapshot"]>;
  close(): Promise<void>;
}

export interface StoreOptions {
  /** Folder of the data; created when missing. */
  readonly dir: string;
  /** Milliseconds since 1970, for judging expiry in reads. */
  readonly now?: () => number;
  /** How read commands inside transactions are answered. */
  readonly query?: Query;
  /** How long a change may stay in memory only; default 500 ms. */
  readonly writeDelayMs?: number;
  /** With this many bytes of changes in memory, an entry is written in parts; default 96 MiB. */
  readonly spillBytes?: number;
  /** What the disk allows. Default: no limits. */
  readonly disk?: Pick<DiskGuard, "maxChanges" | "maxChangeBytes" | "isWaiting">;
}

const ROOMY = {
  maxChanges: Number.POSITIVE_INFINITY,
  maxChangeBytes: Number.POSITIVE_INFINITY,
  isWaiting: false,
};

const NO_QUERIES: Query = (_, name) => new ReplyError(`ERR '${name}' can't be part of a transaction here`);

/** The log locks its own folder in the same way. */
const lock = (dir: string): Promise<() => Promise<void>> =>
  lockFolder(dir).catch((cause: unknown) => {
    throw cause instanceof WalError ? new KvStoreError("locked", cause.message, { cause }) : cause;
  });

/** Rejects with KvStoreError `locked`, `damaged` or `disk-full`, and then has changed nothing. */
export async function openStore(options: StoreOptions): Promise<Store> {
  const { dir } = options;
  await mkdir(dir, { recursive: true });
  const unlock = await lock(dir);
  try {
    await checkDataFile(dir);
    const endedWell = await watchStart(dir);
    const tree = openTree(dir);
    await markBoot(dir);
    const closed = async (): Promise<void> => {
      await endedWell();
      await unlock();
    };
    return new TreeStore(tree, closed, options);
  } catch (error) {
    await unlock();
    throw error;
  }
}

class TreeStore implements Store {
  readonly dir: string;
  readonly #tree: Tree;
  readonly #spaces: Spaces;
  readonly #space: LayeredKeyspace;
  /** The content that a restore by a client gathers. */
  readonly #next: LayeredKeyspace;
  readonly #replacement: Replacement;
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
    const keyspace = (place: Place): LayeredKeyspace =>
      new LayeredKeyspace(rowsOver(slots[place]), rowsOver(slots[partsOf(place)]));
    const state = readReplacement(tree.facts);
    this.#space = keyspace(state.live);
    this.#next = keyspace(otherPlace(state.live));
    this.#space.hasCollections = readHasCollections(tree.facts);
    this.#replacement = new Replacement(this.#space, this.#next, state);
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

  get timeMs(): number {
    return this.#timeMs;
  }

  get expiring(): number {
    return this.#space.expiring;
  }

  nextExpiry(): number | undefined {
    return this.#space.nextExpiry();
  }

  expiries(limit: number): readonly number[] {
    return this.#space.expiries(limit);
  }

  nextReap(): number | undefined {
    return this.#space.nextReap();
  }

  applied(): Position {
    return this.#applied;
  }

  reader(): ReadableKeyspace {
    this.#space.now = Math.max(this.#timeMs, this.#now());
    return this.#space;
  }

  scratch(now: number): Scratch {
    const scratch = this.#space.scratch();
    scratch.now = Math.max(this.#timeMs, now);
    return scratch;
  }

  stagedScratch(): Scratch {
    return this.#next.scratch();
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

  get written(): { readonly size: number; readonly expiring: number } {
    return this.#spaces[this.#replacement.state.live];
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
    return this.#replacement.state.staged;
  }

  apply(entries: readonly Entry[]): readonly (readonly Reply[])[] {
    if (entries.length === 0) return [];
    try {
      // After a failed restore, the disk may even have been too full to empty the tree.
      if (this.#applied === ORIGIN) finishCutOffRestore(this.#tree, this.#spaces);
      return entries.length === 1 ? entries.map(this.#applyEntry) : keepingLast(entries, this.#applyEntry);
    } catch (error) {
      this.#behind.abandon();
      throw error;
    }
  }

  readonly #applyEntry = (entry: Entry): readonly Reply[] => {
    if (this.#resumed && (this.#resumed.epoch !== entry.epoch || this.#resumed.index !== entry.index)) this.#giveUp();
    const replies = this.#run(entry);
    this.#resumed = undefined;
    this.#applied = { epoch: entry.epoch, index: entry.index };
    this.#behind.advance(this.#state);
    return replies;
  };

  /** Time never runs backwards from one entry to the next, even if the clocks of successive primaries differ. */
  #run(entry: Entry): readonly Reply[] {
    this.#replacement.enter(entry.epoch);
    if (entry.command.length === 0) return [];
    const decoded = decodedOrError(entry.command);
    if (decoded instanceof ReplyError) return [decoded];
    this.#timeMs = Math.max(this.#timeMs, decoded.timeMs);
    this.#space.now = this.#timeMs;
    return this.#applier.apply(entry, decoded.operations, this.#resumed, this.#runOperation);
  }

  readonly #runOperation = (operation: DecodedOperation): Reply =>
    this.#replacement.run(operation) ?? runOperation(this.#space, operation, this.#query);

  get #state(): Omit<State, "step"> {
    const hasCollections = this.#space.hasCollections || this.#next.hasCollections;
    return { position: this.#applied, timeMs: this.#timeMs, replacement: this.#replacement.state, hasCollections };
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
    try {
      await this.#behind.discard();
      this.#applied = ORIGIN;
      this.#resumed = undefined;
      this.#timeMs = await restoreTree(this.#tree, this.#spaces, at, chunks, this.dir);
      this.#applied = at;
    } finally {
      const state = readReplacement(this.#tree.facts);
      this.#replacement.restored(state);
      this.#behind.restored(state);
      for (const space of [this.#space, this.#next]) space.renew(readHasCollections(this.#tree.facts));
      this.#isRestoring = false;
      this.onChange?.(undefined, undefined, undefined, false);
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

function layersOver([keys, otherKeys, parts, otherParts]: Spaces): Slots<Layers> {
  const over = (tree: TreeKeyspace): Layers => {
    const middle = new Layer(new Overlay(), tree);
    return { tree, middle, top: new Layer(new Overlay(), middle) };
  };
  return [over(keys), over(otherKeys), over(parts), over(otherParts)];
}

const rowsOver = ({ top, tree }: Layers): LayeredRows => new LayeredRows(top, tree);

function decodedOrError(command: Uint8Array): ReturnType<typeof decodeEntry> | ReplyError {
  try {
    return decodeEntry(command);
  } catch (error) {
    if (error instanceof KvStoreError && error.code === "corrupt") return new ReplyError(`ERR ${error.message}`);
    throw error;
  }
}

/**
 * A member that catches up applies thousands of entries at once, and their answers may be as large as the data. Only the
 * newest entry of clients can have anybody waiting, since the primary sends one at a time.
 */
function keepingLast(entries: readonly Entry[], apply: (entry: Entry) => readonly Reply[]): (readonly Reply[])[] {
  const answers: (readonly Reply[])[] = [];
  let [keptFrom, keptBytes] = [0, 0];
  for (const entry of entries) {
    const replies = apply(entry);
    const sizeBytes = replyBytes(replies);
    if (sizeBytes > SMALL_REPLY_BYTES && keptBytes + sizeBytes > KEPT_REPLY_BYTES) {
      answers.fill([], keptFrom);
      [keptFrom, keptBytes] = [answers.length, 0];
    }
    answers.push(replies);
    keptBytes += sizeBytes;
  }
  return answers;
}
