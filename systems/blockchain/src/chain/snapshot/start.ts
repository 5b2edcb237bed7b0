/**
 * Starts a new node from a UTXO snapshot (assumeutxo): loads the coins, and makes the snapshot's block, the "base", the
 * tip. It then drives `BackgroundValidation` through the earlier blocks as they arrive.
 */

import type { Logger } from "@coracle/pod";
import { BlockchainError } from "../../errors.ts";
import { limits } from "../../limits/limits.ts";
import { hashKey, hashText } from "../../primitives/hash.ts";
import { MAX_HEADERS } from "../accept-block.ts";
import { BLOCK_DISK_BYTES } from "../activation.ts";
import type { IndexOptions } from "../blocks/index-rows.ts";
import { sumsRow } from "../coins/sums.ts";
import { diskFullError } from "../errors.ts";
import { Listeners } from "../listeners.ts";
import type { Rules } from "../rules.ts";
import { type ChainStore, tipRow } from "../store/chain-store.ts";
import type { Operation } from "../store/database.ts";
import { assumedScriptKey, META_KEYS, scriptIndexHash } from "../store/keys.ts";
import type { Entry } from "../tree/entry.ts";
import type { HeaderTree } from "../tree/tree.ts";
import type { ChainEntry, ChainSnapshot, LoadedSnapshot } from "../types.ts";
import { BackgroundValidation } from "./background-validation.ts";
import { openSnapshot, type SnapshotFile } from "./file.ts";
import { loadCoins, requireHash } from "./load-coins.ts";
import { readSnapshotRecord, type SnapshotRecord, snapshotRow, undoLoad } from "./record.ts";

/** Roughly the disk space of one coin with a short script, its index rows included. */
const STORED_COIN_BYTES = 256;

export interface SnapshotDependencies {
  readonly tree: HeaderTree;
  readonly store: ChainStore;
  readonly rules: Rules;
  readonly indexes: IndexOptions;
  /** The hash of the coins that a new node may start from, in internal byte order. */
  readonly trusted: Buffer | undefined;
  /** The row that marks the database as one that lacks blocks, or as one that has all. */
  readonly formatRow: (lacksBlocks: boolean) => Operation;
  readonly isPruned: () => boolean;
  /** Whether this many bytes may be written now. If not, `resumeValidation` is called once there is room. */
  readonly hasRoom: (bytes: number) => Promise<boolean>;
  readonly logger: Logger;
  /** Runs work in the chain's serial queue of changes. */
  readonly change: <T>(work: () => Promise<T>) => Promise<T>;
  /** Notifies the tip's listeners that the tip jumped to the snapshot's block. */
  readonly moved: (tip: ChainEntry) => void;
  /** Moves the tip to the best block. Must be called inside `change`. */
  readonly activate: () => Promise<void>;
  /** Stops the chain because of an error. */
  readonly fail: (error: unknown) => void;
}

export class SnapshotLoader implements ChainSnapshot {
  readonly #deps: SnapshotDependencies;
  readonly #listeners: Listeners<readonly [ChainEntry]>;
  readonly #stopping = new AbortController();
  #backgroundValidation: BackgroundValidation | undefined;
  #validating: Promise<void> | undefined;
  /** Set if `resumeValidation` was called while validation was running, so that it runs once more. */
  #mustRunAgain = false;

  constructor(deps: SnapshotDependencies) {
    this.#deps = deps;
    this.#listeners = new Listeners(deps.logger);
  }

  get isAwaited(): boolean {
    const { trusted, tree } = this.#deps;
    return trusted !== undefined && tree.tip === tree.genesis;
  }

  get backgroundValidation(): BackgroundValidation | undefined {
    return this.#backgroundValidation;
  }

  isAssumed(script: Buffer): boolean {
    const { store } = this.#deps;
    return (
      this.#backgroundValidation !== undefined &&
      store.database.getSync(assumedScriptKey(scriptIndexHash(script))) !== undefined
    );
  }

  onChange(listener: (tip: ChainEntry) => void): () => void {
    return this.#listeners.add(listener);
  }

  /** Call this once at startup. Resumes a background validation that a restart interrupted. */
  async open(): Promise<void> {
    const { tree, store } = this.#deps;
    const record = await readSnapshotRecord(store);
    const checked = await store.database.get(META_KEYS.checked);
    if (record && tree.assumed)
      this.#createValidation(record, tree.assumed, tree.get(hashKey(checked ?? tree.genesis.hash)));
    this.resumeValidation();
  }

  resumeValidation(): void {
    this.#mustRunAgain = this.#validating !== undefined;
    if (!this.#backgroundValidation || this.#validating || this.#stopping.signal.aborted) return;
    this.#validating = this.#validate(this.#backgroundValidation)
      .catch((error: unknown) => {
        // `busy` is temporary: the chain's queue is full, or the database is being reopened after a full disk. The next
        // block, or free disk space, resumes validation.
        const isBusy = error instanceof BlockchainError && error.code === "busy";
        if (!this.#stopping.signal.aborted && !isBusy) this.#deps.fail(error);
      })
      .finally(() => {
        this.#validating = undefined;
        if (this.#mustRunAgain) this.resumeValidation();
      });
  }

  /** Stops background validation. It continues after the next start. */
  async close(): Promise<void> {
    this.#stopping.abort();
    await this.#validating;
  }

  async load(path: string): Promise<LoadedSnapshot> {
    const loaded = await this.#deps.change(() => this.#load(path));
    this.#deps.moved(loaded.base);
    this.#listeners.notify(loaded.base);
    this.resumeValidation();
    return loaded;
  }

  async #load(path: string): Promise<LoadedSnapshot> {
    const { trusted, hasRoom, store } = this.#deps;
    if (!trusted || !this.isAwaited) throw notAwaited(trusted !== undefined);
    const file = await openFile(path);
    try {
      const base = this.#baseOf(file);
      await requireHash(file, trusted);
      if (!(await hasRoom(file.head.coinCount * STORED_COIN_BYTES))) throw diskFullError(store.database.dir);
      await this.#write(file, base, trusted);
      return { base, coinCount: file.head.coinCount };
    } finally {
      await file.close();
    }
  }

  #baseOf({ head }: SnapshotFile): Entry {
    const { tree } = this.#deps;
    const base = tree.get(hashKey(head.block));
    if (!base) {
      const hash = hashText(head.block);
      if (tree.best.height + MAX_HEADERS > limits.headers)
        throw new BlockchainError(
          "bad-snapshot",
          `The snapshot's block ${hash} is not among the ${limits.headers} headers that this node has room for. ` +
            "Nothing was changed. Give it more memory.",
        );
      throw new BlockchainError(
        "not-found",
        `The header of the snapshot's block ${hash} is not known yet. Wait for it.`,
      );
    }
    if (base !== tree.genesis && !base.isInvalid && tree.best.ancestor(base.height) === base) return base;
    throw new BlockchainError(
      "bad-snapshot",
      `The snapshot's block ${hashText(head.block)} is not on the best chain. Nothing was changed. Get a newer snapshot.`,
    );
  }

  async #write(file: SnapshotFile, base: Entry, trusted: Buffer): Promise<void> {
    const { tree, store, indexes, formatRow } = this.#deps;
    const { database } = store;
    // A full disk may have ended an earlier attempt. Its balances would be added to those of this one.
    if (await readSnapshotRecord(store)) await undoLoad(database);
    const record = { block: base.hash.toString("hex"), coins: trusted.toString("hex") };
    await database.write([formatRow(true), snapshotRow({ ...record, step: "loading" })], { durable: true });
    const sums = await loadCoins(database, file, indexes).catch(async (error: unknown) => {
      // If this fails too, the next start does it.
      await undoLoad(database).catch(() => undefined);
      throw error;
    });
    const checking: SnapshotRecord = { ...record, step: "checking" };
    await database.write([tipRow(base), sumsRow(sums), snapshotRow(checking)], { durable: true });
    tree.assume(base);
    tree.setActive(base);
    this.#createValidation(checking, base, tree.genesis);
  }

  #createValidation(record: SnapshotRecord, base: Entry, checked: Entry = this.#deps.tree.genesis): void {
    this.#backgroundValidation = new BackgroundValidation({ ...this.#deps, record, base, checked });
  }

  /** Queues each old block separately, so that new blocks need not wait for all of them. */
  async #validate(validation: BackgroundValidation): Promise<void> {
    const { change, formatRow, isPruned, hasRoom, logger, tree } = this.#deps;
    const { signal } = this.#stopping;
    while (!signal.aborted && (await change(async () => (await hasRoom(BLOCK_DISK_BYTES)) && validation.next())));
    if (signal.aborted || validation.checked !== validation.base || !(await hasRoom(BLOCK_DISK_BYTES))) return;
    if (!validation.isCompared) await validation.compare(signal);
    await validation.clear(signal);
    if (signal.aborted) return;
    await change(async () => {
      await validation.finish(formatRow(isPruned()));
      this.#backgroundValidation = undefined;
      // A better branch may have waited for this.
      await this.#deps.activate();
    });
    logger.info("all blocks before the snapshot are checked", { height: validation.base.height });
    this.#listeners.notify(tree.tip);
  }
}

async function openFile(path: string): Promise<SnapshotFile> {
  try {
    return await openSnapshot(path);
  } catch (cause) {
    if (cause instanceof BlockchainError) throw cause;
    throw new BlockchainError("bad-snapshot", `Couldn't open file ${path} for reading.`, { cause });
  }
}

const notAwaited = (isTrusted: boolean): BlockchainError =>
  new BlockchainError(
    "bad-request",
    isTrusted
      ? "This node already has blocks, and only a new node can start from a snapshot. Delete its chain first."
      : "No snapshot is trusted here. Start a new node with SNAPSHOT_HASH, the txoutset_hash that dumptxoutset showed.",
  );
