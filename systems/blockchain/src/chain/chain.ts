// Wires up the chain: `BlockAcceptor` stores headers and blocks, `ChainActivator` moves the tip to the best branch,
// `TipWriter` applies one block, `Lookahead` validates the next meanwhile. Reads run at once; `#change` queues writes.

import type { Network } from "../consensus/params.ts";
import { BlockchainError } from "../errors.ts";
import type { Block, BlockHeader } from "../primitives/block.ts";
import { hashKey, hashText } from "../primitives/hash.ts";
import { type OutPoint, txid as txidOf } from "../primitives/transaction.ts";
import { BlockAcceptor } from "./accept-block.ts";
import { ChainActivator } from "./activation.ts";
import { HeaderArchiver } from "./archiver.ts";
import { CoinSet } from "./coins/coin-set.ts";
import { coinBatches, countCoins, type RowScan, startScan } from "./coins/scan.ts";
import { DiskWatch, logState } from "./disk-watch.ts";
import { closedError, notUndoableError } from "./errors.ts";
import { Followers } from "./followers.ts";
import { ChainScrubber } from "./integrity.ts";
import { Listeners } from "./listeners.ts";
import { formatVersionRow } from "./load.ts";
import { Lookahead } from "./lookahead.ts";
import { missingBlocks } from "./navigation.ts";
import type { ResolvedOptions } from "./options.ts";
import { blockBytes, compactPruned, freeSpace, Pruner } from "./prune/pruner.ts";
import { findTransaction, ScriptQueries } from "./queries.ts";
import { StoredRewards } from "./rewards.ts";
import { refuse, toRejection } from "./rules.ts";
import { SerialQueue } from "./serial-queue.ts";
import { SnapshotLoader } from "./snapshot/start.ts";
import { ChainStore } from "./store/chain-store.ts";
import type { WriteBehind } from "./store/write-behind.ts";
import { TipWriter } from "./tip-writer.ts";
import type { Entry } from "./tree/entry.ts";
import type { HeaderTree } from "./tree/tree.ts";
import { asTreeEntry, TreeView } from "./tree-view.ts";
import type * as api from "./types.ts";
import { verifyChain } from "./verify-chain.ts";

const MAX_QUEUED_CHANGES = 1024;

export class NodeChain extends TreeView implements api.Chain {
  readonly network: Network;
  readonly snapshot: SnapshotLoader;
  readonly integrity: ChainScrubber;
  readonly rewards: StoredRewards;
  readonly #options: ResolvedOptions;
  readonly #tree: HeaderTree;
  readonly #store: ChainStore;
  readonly #database: WriteBehind;
  readonly #coins: CoinSet;
  readonly #disk: DiskWatch;
  readonly #lookahead: Lookahead;
  readonly #tipWriter: TipWriter;
  readonly #activation: ChainActivator;
  readonly #acceptor: BlockAcceptor;
  readonly #scripts: ScriptQueries;
  readonly #pruner: Pruner;
  readonly #serial = new SerialQueue(MAX_QUEUED_CHANGES);
  readonly #blockListeners: Listeners<readonly [api.ChainEvent]>;
  readonly #tipListeners: Listeners<Parameters<api.TipListener>>;
  readonly #refusedListeners: Listeners<Parameters<api.RefusedListener>>;
  readonly #stateListeners: Listeners<readonly [api.ChainState]>;
  readonly #followers: Followers;
  #closing: Promise<void> | undefined;

  constructor(options: ResolvedOptions, database: WriteBehind, tree: HeaderTree) {
    super(tree);
    const { network, rules, logger, clock, indexes, maxSideHeaders, maxHeadersAhead } = options;
    this.network = network;
    this.#options = options;
    this.#tree = tree;
    this.#store = new ChainStore(database);
    this.#database = database;
    this.#blockListeners = new Listeners(logger);
    this.#tipListeners = new Listeners(logger);
    this.#refusedListeners = new Listeners(logger);
    this.#stateListeners = new Listeners(logger);
    this.#followers = new Followers(logger);
    this.#coins = new CoinSet(database, options.coinCacheBytes, { isIndexed: indexes.scripts });
    this.integrity = new ChainScrubber(tree, this.#store, this.#serial);
    this.#blockListeners.add(() => void this.integrity.recordTip());
    this.#scripts = new ScriptQueries(database, indexes);
    this.#disk = new DiskWatch({
      database,
      clock,
      reserveBytes: options.diskReserveBytes,
      onChange: (state) => this.#stateChanged(state),
      onRoom: () => void this.resume().catch((error) => logger.error("the chain can't go on", { error })),
    });
    // The row with the database's format version. It changes once old blocks are missing: pruned, or before a snapshot.
    const formatRow = (lacksBlocks: boolean) => formatVersionRow(network, indexes, lacksBlocks);
    this.#pruner = new Pruner({ tree, store: this.#store, indexes, formatRow: formatRow(true) });
    this.snapshot = new SnapshotLoader({
      ...{ tree, store: this.#store, rules, indexes, formatRow, logger, trusted: options.snapshotHash },
      isPruned: () => this.#pruner.last > 0,
      hasRoom: (bytes) => this.#disk.hasRoom(bytes),
      change: (work) => this.#change(work),
      moved: (tip) => this.#tipListeners.notify(tip, { reorganised: false }),
      activate: () => this.#activation.run(),
      fail: (error) => this.#disk.failed(error),
    });
    // After a snapshot, blocks must not be pruned before the background validation has checked them.
    const validatedHeight = () => this.snapshot.backgroundValidation?.checked.height ?? Number.POSITIVE_INFINITY;
    this.#pruner.hold({ neededFrom: () => validatedHeight() + 1 });
    const nowSeconds = (): number => Math.floor(clock.wallMs() / 1000);
    this.#lookahead = new Lookahead({ coins: this.#coins, rules, nowSeconds });
    const shared = { tree, store: this.#store, rules, lookahead: this.#lookahead, followers: this.#followers };
    this.#tipWriter = new TipWriter({ ...shared, coins: this.#coins, indexes, events: this.#blockListeners });
    this.rewards = new StoredRewards({
      ...shared,
      disk: this.#disk,
      change: (work) => this.#change(work),
      minTransactions: options.minRewardHistory,
    });
    const hooks = { settled: this.#tipListeners, refused: this.#refusedListeners };
    const archiver = new HeaderArchiver({ ...shared, disk: this.#disk, recentHeaders: options.recentHeaders });
    const writing = { tipWriter: this.#tipWriter, archiver, disk: this.#disk };
    this.#activation = new ChainActivator({ ...shared, ...hooks, ...writing, logger });
    this.#acceptor = new BlockAcceptor({
      ...shared,
      activation: this.#activation,
      disk: this.#disk,
      maxSideHeaders,
      maxHeadersAhead,
      awaitsSnapshot: () => this.snapshot.isAwaited,
      nowSeconds,
    });
  }

  get cacheLimits(): api.Chain["cacheLimits"] {
    const { coinCacheBytes: coinBytes, databaseCacheBytes: databaseBytes } = this.#options;
    return { coinBytes, databaseBytes };
  }

  get state(): api.ChainState {
    return this.#disk.state;
  }

  get coinCache(): { readonly count: number; readonly sizeBytes: number } {
    return { count: this.#coins.cachedCount, sizeBytes: this.#coins.cachedBytes };
  }

  header(entry: api.ChainEntry): BlockHeader {
    return this.#store.header(asTreeEntry(entry));
  }

  coin(outpoint: OutPoint): api.Coin | undefined {
    return this.#coins.get(outpoint);
  }

  missing(limit: number, target: api.ChainEntry = this.#tree.best): readonly api.ChainEntry[] {
    if (this.snapshot.isAwaited) return [];
    const found = missingBlocks(this.#tree, limit, asTreeEntry(target));
    return [...found, ...(this.snapshot.backgroundValidation?.missing(limit - found.length) ?? [])];
  }

  addHeaders(headers: readonly BlockHeader[]): Promise<api.HeadersResult> {
    if (headers.length === 0) return Promise.resolve({ ok: true, last: this.#tree.best, added: 0 });
    return this.#change(() => this.#acceptor.headers(headers));
  }

  async addBlock(block: Block, options: api.AddOptions = {}): Promise<api.BlockResult> {
    if (this.snapshot.isAwaited) return refuse("refused", "awaits-snapshot", "this new node waits for its snapshot");
    // Compute the ids now, while threads may be checking the block before. The block keeps its place in the queue.
    const hashed = this.#lookahead.precompute(block).then(() => this.#lookahead.expect(block));
    try {
      return await this.#change(() => hashed.then(() => this.#acceptor.block(block, options)));
    } catch (error) {
      if (!(error instanceof BlockchainError && error.code === "disk-full")) throw error;
      return refuse("refused", "disk-full", error.message);
    } finally {
      await hashed;
      this.#lookahead.forget(block);
      this.snapshot.resumeValidation();
    }
  }

  makeDurable(): Promise<void> {
    return this.#change(() => this.#tipWriter.makeDurable());
  }

  testBlock(block: Block): Promise<{ readonly ok: true } | api.Rejection> {
    return this.#change(async () => {
      await this.#lookahead.precompute(block);
      const { tip } = this.#tree;
      if (!block.header.previous.equals(tip.hash)) return refuse("refused", "inconclusive-not-best-prevblk");
      const verdict = this.#options.rules.checkBlock(block, tip);
      if (verdict) return toRejection(verdict);
      const result = await this.#tipWriter.verify(block, tip);
      return "reason" in result ? toRejection(result) : { ok: true };
    });
  }

  invalidate(hash: Buffer): Promise<void> {
    return this.#change(async () => {
      const entry = this.#requireEntry(hash);
      if (entry === this.#tree.genesis) throw new BlockchainError("bad-request", "Genesis can't be invalidated.");
      if (entry.height <= Math.max(this.#pruner.last, this.#tree.assumed?.height ?? 0) && this.#tree.isActive(entry))
        throw notUndoableError();
      await this.#activation.fail(entry);
      await this.#activation.run();
    });
  }

  reconsider(hash: Buffer): Promise<void> {
    return this.#change(async () => {
      const freed = this.#tree.reconsider(this.#requireEntry(hash));
      const rows = freed.map((entry) => this.#store.headerRow(entry));
      await this.#store.database.write(rows, { durable: true });
      await this.#activation.run();
    });
  }

  prefer(hash: Buffer): Promise<void> {
    return this.#change(async () => {
      this.#tree.prefer(this.#requireEntry(hash));
      await this.#activation.run();
    });
  }

  inspect(options: api.VerifyOptions): Promise<string | undefined> {
    const parts = { tree: this.#tree, store: this.#store, coins: this.#coins, events: this.#blockListeners };
    return verifyChain({ ...this.#options, ...parts, serial: this.#serial }, options);
  }

  /** Continues to the best stored tip: after the start, and once a full disk has room again. */
  resume(): Promise<void> {
    this.snapshot.resumeValidation();
    return this.#change(() => this.#activation.run());
  }

  rawBlock(entry: api.ChainEntry): Promise<Buffer | undefined> {
    return this.#store.rawBlock(asTreeEntry(entry));
  }

  block(entry: api.ChainEntry): Promise<Block | undefined> {
    return this.#store.block(asTreeEntry(entry));
  }

  spent(entry: api.ChainEntry): Promise<readonly (readonly api.Coin[])[] | undefined> {
    return this.#store.spent(asTreeEntry(entry));
  }

  async spentBy({ tx, entry, position }: api.FoundTransaction): Promise<readonly api.Coin[] | undefined> {
    return (await this.#store.spentBy(asTreeEntry(entry), position)) ?? (await this.#store.kept(txidOf(tx)))?.spent;
  }

  blockSize(entry: api.ChainEntry): Promise<number | undefined> {
    return this.#store.blockSize(asTreeEntry(entry));
  }

  get pruning(): api.Pruning {
    return { mode: this.#options.prune, last: this.#pruner.last };
  }

  holdBlocks(holder: api.BlockHolder): () => void {
    return this.#pruner.hold(holder);
  }

  /** Prunes one height at a time, so that new blocks need not wait for all. */
  async prune(upTo: number, { atLeastBytes = Number.POSITIVE_INFINITY, signal }: api.PruneOptions = {}): Promise<void> {
    if (this.#options.prune.kind === "off") throw new BlockchainError("bad-request", "This node keeps all blocks.");
    const shouldStop = (): boolean => signal?.aborted === true || this.#closing !== undefined;
    const next = () => this.#change(() => this.#pruner.next(upTo));
    if (await freeSpace(next, atLeastBytes, shouldStop)) await compactPruned(this.#store.database, shouldStop);
  }

  blockBytes(): Promise<number> {
    return blockBytes(this.#store.database);
  }

  transaction(txid: Buffer): Promise<api.FoundTransaction | undefined> {
    return findTransaction(this.#store, this.#tree, txid);
  }

  scriptSummary(script: Buffer): api.ScriptSummary {
    return this.#scripts.summary(script);
  }

  scriptHistory(script: Buffer, options?: api.PageOptions): Promise<api.Page<api.HistoryItem>> {
    return this.#scripts.history(script, options);
  }

  scriptCoins(script: Buffer, options?: api.PageOptions): Promise<api.Page<api.CoinItem>> {
    return this.#scripts.coins(script, options);
  }

  async coinStats(hash: api.CoinSetHash = "none", signal?: AbortSignal): Promise<api.CoinStats> {
    return countCoins(await this.#scan(), hash, signal);
  }

  async scanCoins(): Promise<api.CoinScan> {
    const { entry, rows } = await this.#scan();
    return { entry, batches: coinBatches(rows) };
  }

  #scan(): Promise<RowScan> {
    return startScan(this.#serial, this.#database, this.#tree);
  }

  subscribe(listener: api.ChainListener): () => void {
    return this.#blockListeners.add(listener);
  }

  follow(follower: api.ChainFollower): () => void {
    return this.#followers.add(follower);
  }

  onSettled(listener: api.TipListener): () => void {
    return this.#tipListeners.add(listener);
  }

  onRefused(listener: api.RefusedListener): () => void {
    return this.#refusedListeners.add(listener);
  }

  onStateChange(listener: (state: api.ChainState) => void): () => void {
    return this.#stateListeners.add(listener);
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    await this.snapshot.close();
    this.#disk.close();
    await this.#serial.idle();
    await this.#store.database.close();
  }

  async #change<T>(work: () => Promise<T>): Promise<T> {
    return this.#serial.run(async () => {
      const { state } = this.#disk;
      if (state.kind === "closed") throw closedError();
      if (state.kind === "failed") throw new BlockchainError("failed", state.message);
      try {
        return await work();
      } catch (error) {
        throw error instanceof BlockchainError && REQUEST_ERRORS.has(error.code) ? error : this.#disk.failed(error);
      }
    });
  }

  #requireEntry(hash: Buffer): Entry {
    const entry = this.#tree.get(hashKey(hash));
    if (!entry) throw new BlockchainError("not-found", `No block ${hashText(hash)} is known here.`);
    return entry;
  }

  #stateChanged(state: api.ChainState): void {
    logState(this.#options.logger, state);
    this.#stateListeners.notify(state);
  }
}

/** Codes of errors that are about the request and not about the database. */
const REQUEST_ERRORS: ReadonlySet<string> = new Set(["bad-request", "not-found", "bad-snapshot", "busy"]);
