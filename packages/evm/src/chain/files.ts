/** The two files of a chain: checks them before they are used, migrates those of earlier releases, and scrubs them. */

import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { createPace, type Damage, type Pace, partOf, unpaced } from "@coracle/base/integrity";
import { checkBeforeOpen, scrubLmdbFile } from "@coracle/base/lmdb";
import { open, type RootDatabase } from "lmdb";
import { areEqual, EMPTY } from "../bytes/bytes.ts";
import { EvmError } from "../errors.ts";
import { watchDamage } from "../lmdb/damage.ts";
import { FORMAT_TABLE } from "../lmdb/file.ts";
import { openLmdb } from "../lmdb/open.ts";
import type { WriteQueue } from "../lmdb/write-queue.ts";
import { type DiskStorage, openDisk, STATE_TABLES } from "../state/disk.ts";
import { verifyHistory, verifyNewestState } from "../state/verify.ts";
import type { Hash } from "../types.ts";
import { BLOCK_TABLES, ChainStore } from "./store.ts";
import { verifyBlocks } from "./verify-blocks.ts";

export interface FilesOptions {
  /** A folder that only this chain uses. Created if it does not exist. */
  readonly dir: string;
  /** Whether to keep the addresses of accounts and the keys of slots, which `Chain.accounts` needs. */
  readonly keepsPreimages?: boolean;
  /** Whether the chain is needed only as long as this process runs. If so, nothing waits for the disk. */
  readonly isTemporary?: boolean;
  /**
   * If given, this thread never waits for the disk: blocks and states reach their files through the queue. Other
   * threads see a block once `Chain.settled` has resolved.
   */
  readonly queue?: WriteQueue | undefined;
  /**
   * Called with the first damage that any thread of this process meets in the open chain, possibly in the middle of a
   * read. That read throws a DamageError. The owner should stop serving and adding blocks.
   */
  readonly onDamage?: ((damage: Damage) => void) | undefined;
  /** Skips the checks at the start, to save what can be read of a last copy. Damaged rows still throw. */
  readonly ignoresDamage?: boolean | undefined;
  /** Called before files of an earlier release are verified and get checksums, which takes about as long as a restore. */
  readonly onMigration?: (() => void) | undefined;
}

const TABLES = { blocks: [...BLOCK_TABLES, FORMAT_TABLE], state: [...STATE_TABLES, FORMAT_TABLE] };
/** A larger file is left to the scrubber, so that it does not delay the start. */
const MAX_FULL_CHECK_BYTES = 16 << 20;

/**
 * Checks the pages of a chain to which another process may be writing. Call it before `openCopy` or `openView`. Rejects
 * with a DamageError.
 */
export async function checkChainFiles(dir: string): Promise<void> {
  for (const [name, tables] of Object.entries(TABLES)) {
    const path = join(dir, name);
    let env: RootDatabase | undefined;
    // The file is mapped only once its meta pages have passed.
    const useReadTransaction = () => {
      env ??= openLmdb(path, "reader", () => open({ path, readOnly: true }));
      return env.useReadTransaction();
    };
    await scrubLmdbFile(path, { useReadTransaction }, unpaced, { tables }).finally(() => env?.close());
  }
}

export class ChainFiles {
  readonly store: ChainStore;
  readonly disk: DiskStorage;
  readonly #options: FilesOptions;
  readonly #onClosed: (() => unknown)[] = [];
  #isClosed = false;

  private constructor(store: ChainStore, disk: DiskStorage, options: FilesOptions) {
    this.store = store;
    this.disk = disk;
    this.#options = options;
  }

  /** Rejects with a DamageError. LMDB itself would end the process with a signal at a damaged page. */
  static async open(options: FilesOptions): Promise<ChainFiles> {
    const { dir, isTemporary = false, queue, ignoresDamage } = options;
    mkdirSync(dir, { recursive: true, mode: 0o700 });
    const check = (name: keyof typeof TABLES) =>
      ignoresDamage
        ? undefined
        : checkBeforeOpen(join(dir, name), { tables: TABLES[name], maxFullCheckBytes: MAX_FULL_CHECK_BYTES });
    const [blocksGuard, stateGuard] = [await check("blocks"), await check("state")];
    const store = new ChainStore(join(dir, "blocks"), { isTemporary, queue });
    let files: ChainFiles | undefined;
    try {
      // Without a queue no other thread writes, so a read transaction stays current until this one does.
      const manualRefresh = queue === undefined;
      const disk = openDisk({ dir: join(dir, "state"), readOnly: false, isTemporary, queue, manualRefresh });
      files = new ChainFiles(store, disk, options);
      files.#onClosed.push(() => Promise.all([blocksGuard?.closed(), stateGuard?.closed()]));
      const pace = createPace(1);
      await files.#prepare(pace);
      if (blocksGuard?.isFullyChecked) await store.file.scrub(pace);
      if (stateGuard?.isFullyChecked) await disk.file.scrub(pace);
      if (options.onDamage) files.#onClosed.unshift(watchDamage(dir, options.onDamage));
      return files;
    } catch (error) {
      await (files ?? store).close();
      throw error;
    }
  }

  /** See `Chain.scrub`. */
  async scrub(outerPace: Pace): Promise<void> {
    const { store, disk } = this;
    const pace: Pace = async (progress) => {
      await outerPace(progress);
      if (this.#isClosed || store.mark("restoring"))
        throw new EvmError("unknown-state", "The chain was closed or replaced while it was checked.");
    };
    await pace(0);
    await disk.file.scrub(partOf(pace, 0, 0.2));
    await pace();
    await store.file.scrub(partOf(pace, 0.2, 0.5));
    await pace();
    await verifyNewestState(disk, partOf(pace, 0.5, 1));
    // A state is stored before its block, which a full disk may refuse.
    const root = store.stateRoot(store.mark("latest") as Hash) ?? EMPTY;
    if (!disk.versions.some((version) => areEqual(version.root, root)))
      throw disk.file.damaged("the state of the newest block is missing");
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.disk.close();
    await this.store.close();
    for (const action of this.#onClosed.splice(0)) await action();
  }

  /** Completes what a crash has interrupted, and migrates. */
  async #prepare(pace: Pace): Promise<void> {
    const { store, disk } = this;
    const { queue, ignoresDamage, onMigration } = this.#options;
    const files = [store.file, disk.file];
    for (const file of files) if (file.isPartlyMigrated) await file.migrate(pace);
    if (store.mark("restoring")) {
      disk.transact((writer) => writer.clear());
      store.write((writer) => writer.clear());
      await queue?.flush();
    }
    if (ignoresDamage || files.every((file) => file.hasChecksums)) return;
    onMigration?.();
    for (const file of files) await file.scrub(pace);
    if (!store.file.isEmpty("header")) await this.#verifyByHashes(pace);
    // An open read transaction would keep every old page, and double the file.
    disk.refresh();
    for (const file of files) await file.migrate(pace);
    store.refresh();
  }

  /** Without this, a row that is damaged already would get a checksum, and pass for intact from then on. */
  async #verifyByHashes(pace: Pace): Promise<void> {
    const { store, disk } = this;
    // A development chain may have blocks from dumps, which need not match their headers.
    const isDevelopment = this.#options.keepsPreimages || !store.file.isEmpty("changed");
    if (!isDevelopment && !store.file.hasChecksums) await verifyBlocks(store, pace);
    await verifyNewestState(disk, pace);
    await verifyHistory(disk, pace);
  }
}
