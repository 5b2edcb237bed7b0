/** Moves the tip to the best block, disconnecting and connecting as many blocks as that takes. */
import type { Logger } from "@coracle/pod";
import type { Rejection as Refusal } from "../consensus/rejection.ts";
import type { Block } from "../primitives/block.ts";
import { hashText } from "../primitives/hash.ts";
import type { HeaderArchiver } from "./archiver.ts";
import type { DiskWatch } from "./disk-watch.ts";
import { damagedError, forkPrunedError } from "./errors.ts";
import type { Followers } from "./followers.ts";
import type { Listeners } from "./listeners.ts";
import type { Lookahead } from "./lookahead.ts";
import { readHashedBlock } from "./read-block.ts";
import type { Verdict } from "./rules.ts";
import type { ChainStore } from "./store/chain-store.ts";
import type { TipWriter } from "./tip-writer.ts";
import type { Entry } from "./tree/entry.ts";
import type { HeaderTree } from "./tree/tree.ts";
import type { ChainEntry } from "./types.ts";

export interface ActivationDependencies {
  readonly tree: HeaderTree;
  readonly store: ChainStore;
  readonly archiver: HeaderArchiver;
  readonly tipWriter: TipWriter;
  readonly lookahead: Lookahead;
  readonly followers: Followers;
  readonly disk: DiskWatch;
  readonly logger: Logger;
  readonly settled: Listeners<readonly [tip: ChainEntry, change: { readonly reorganised: boolean }]>;
  readonly refused: Listeners<readonly [entry: ChainEntry, refusal: Pick<Refusal, "reason" | "detail">]>;
}

/** The maximum disk space that connecting a block takes besides the block itself: undo data, coins and indexes. */
export const BLOCK_DISK_BYTES = 16 * 2 ** 20;

export class ChainActivator {
  readonly #deps: ActivationDependencies;
  /** The next block, read from disk in advance. */
  #prefetched: { readonly entry: Entry; readonly block: Block } | undefined;

  #hasWarned = false;
  #refused: { readonly entry: Entry; readonly refusal: Refusal } | undefined;

  constructor(deps: ActivationDependencies) {
    this.#deps = deps;
  }

  /**
   * Moves the tip to the best stored block. Marks blocks that turn out invalid, and continues towards the next best.
   *
   * Stops early, without an error, when the disk is full, and rejects when the disk fails. In both cases the chain is
   * consistent at the tip it reached.
   */
  async run(): Promise<void> {
    await this.#withTipNotification(() => this.#activateBestChain());
  }

  /**
   * Stores and connects a block on the tip in one batch instead of two, then connects the blocks that waited for it.
   * Returns why the block is invalid.
   */
  async extend(entry: Entry, block: Block, moreFollow: boolean | undefined): Promise<Verdict> {
    let verdict: Verdict;
    await this.#withTipNotification(async () => {
      verdict = await this.#deps.tipWriter.connect(entry, block, { isStored: false, moreFollow });
      await this.#activateBestChain();
    });
    return verdict;
  }

  async #activateBestChain(): Promise<void> {
    const { tree, archiver } = this.#deps;
    try {
      for (let goal = tree.goal(); goal !== tree.tip; goal = tree.goal()) {
        if (!(await this.#stepTowards(goal))) return;
      }
      await archiver.archiveOld();
      this.#warnOfWaitingBranch();
    } finally {
      this.#takePrefetched();
    }
  }

  /** Logs once that a better branch forks before the UTXO snapshot, and so must wait for background validation. */
  #warnOfWaitingBranch(): void {
    const { assumed, best } = this.#deps.tree;
    if (this.#hasWarned || !assumed || best.ancestor(assumed.height) === assumed) return;
    this.#hasWarned = true;
    this.#deps.logger.warn(
      "a branch with more work leaves this chain before the snapshot's block; this node moves there once it has " +
        "checked all blocks before the snapshot",
      { height: best.height, snapshot: assumed.height },
    );
  }

  /** Does the work, then tells the listeners once if the tip moved. */
  async #withTipNotification(work: () => Promise<void>): Promise<void> {
    const { tree, settled, followers } = this.#deps;
    const before = tree.tip;
    try {
      await work();
    } finally {
      if (tree.tip !== before) settled.notify(tree.tip, { reorganised: !tree.isActive(before) });
      await followers.cleanUp();
    }
  }

  /** Why the block is invalid, if it is the last one that was refused on the way to a better tip. */
  refusalOf(entry: Entry): Refusal | undefined {
    return this.#refused?.entry === entry ? this.#refused.refusal : undefined;
  }

  /** Marks the block invalid, here and on disk. */
  async fail(entry: Entry): Promise<void> {
    const { tree, store, archiver } = this.#deps;
    if (tree.isActive(entry)) await archiver.restoreFrom(entry.height - 1);
    tree.fail(entry);
    await store.database.write([store.headerRow(entry)], { durable: true });
  }

  /** Disconnects or connects one block. Returns false if the disk has no room for that. */
  async #stepTowards(goal: Entry): Promise<boolean> {
    const { tree, tipWriter, disk, store, archiver } = this.#deps;
    if (!(await disk.hasRoom(BLOCK_DISK_BYTES))) return false;
    const fork = tree.fork(goal);
    if (fork !== tree.tip) {
      // Fail before disconnecting anything if a block on the way back to the fork was pruned.
      const next = tree.at(fork.height + 1) as Entry;
      if (!next.hasBlock) throw forkPrunedError(fork.height, tree.tip.height, store.database.dir);
      await archiver.restoreFrom(fork.height);
      await tipWriter.disconnect();
      return true;
    }
    const next = goal.ancestor(fork.height + 1) as Entry;
    const block = await this.#takeBlock(next);
    const reading = this.#readAhead(goal.ancestor(next.height + 1));
    let verdict: Verdict;
    try {
      verdict = await tipWriter.connect(next, block, { isStored: true });
    } finally {
      await reading;
    }
    if (verdict) await this.#refuse(next, verdict);
    return true;
  }

  /** The block that was read in advance, or else the block from disk. */
  async #takeBlock(entry: Entry): Promise<Block> {
    const read = this.#takePrefetched();
    const block = read?.entry === entry ? read.block : await readHashedBlock(this.#deps.store, entry);
    if (!block) throw damagedError(`the block at height ${entry.height} is missing`);
    return block;
  }

  /** Reads the next stored block while the current one is being connected, so that its checks can start early too. */
  async #readAhead(entry: Entry | undefined): Promise<void> {
    const { lookahead, store } = this.#deps;
    // Ignore errors here: they are reported when the block is connected.
    const block = entry && (await store.block(entry).catch(() => undefined));
    if (!block) return;
    await lookahead.precompute(block);
    this.#prefetched = { entry, block };
    lookahead.expect(block);
  }

  #takePrefetched(): { readonly entry: Entry; readonly block: Block } | undefined {
    const read = this.#prefetched;
    this.#prefetched = undefined;
    if (read) this.#deps.lookahead.forget(read.block);
    return read;
  }

  async #refuse(entry: Entry, refusal: Refusal): Promise<void> {
    const { logger, refused } = this.#deps;
    logger.warn("a block is invalid", { hash: hashText(entry.hash), height: entry.height, reason: refusal.reason });
    this.#refused = { entry, refusal };
    await this.fail(entry);
    refused.notify(entry, refusal);
  }
}
