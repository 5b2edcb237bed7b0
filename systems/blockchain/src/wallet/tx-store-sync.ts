/**
 * Keeps a wallet's transactions and coins (its `TxStore`) in sync with the chain and the mempool.
 *
 * The history is not stored. It is read from the chain's script index whenever a wallet is loaded. So a restarted
 * wallet, a rescanned one and one that was always running show the same. Old mining rewards are not even read.
 *
 * Blocks may come and go during a scan. Their events are queued and applied afterwards. This gives the right result
 * whenever each script's history was read: connecting a known block changes nothing, nor does disconnecting an unknown
 * one, and there is an event for every block that changed after the scan began. The old transaction store gets the
 * events at once, since it stays in use if a rescan fails.
 */
import type { Transaction } from "../primitives/transaction.ts";
import { inSlices, type Steps, sortSteps, TimeSlicer } from "../time-slices.ts";
import { WalletError } from "../wallet-error.ts";
import { conflictsOf } from "./conflicts.ts";
import type { Branch, KeyPool, OwnedScript } from "./keys/key-pool.ts";
import type { ChainEvent, ConfirmedTransaction, PoolEvent, WalletPool } from "./ports.ts";
import { RewardSync, type RewardSyncOptions } from "./reward-sync.ts";
import { TxStore } from "./tx-store/tx-store.ts";
import { noNote, type TxChange, type TxNote, type WalletTx } from "./tx-store/wallet-tx.ts";
import type { Scan } from "./types.ts";

/** What the wallet file remembers about a transaction that is in no block. */
export interface UnconfirmedRecord {
  readonly transaction: Transaction;
  readonly received: number;
  readonly abandoned: boolean;
}

export interface TxStoreSyncOptions extends RewardSyncOptions {
  readonly pool: WalletPool;
  readonly keyPool: KeyPool;
  readonly now: () => number;
  readonly onChange: (change: TxChange) => void;
}

/** Blocks in which to look for payments from before the wallet's birthdays. Default of `last`: the tip. */
export interface HeightRange {
  readonly first: number;
  readonly last?: number | undefined;
}

type QueuedEvent =
  { readonly of: "chain"; readonly event: ChainEvent } | { readonly of: "pool"; readonly event: PoolEvent };

/** The maximum number of events to queue during a scan. Beyond it, the scan restarts, so that memory stays bounded. */
const MAX_QUEUED = 2_000;
const MAX_SCANS = 10;

export class TxStoreSync {
  readonly #options: TxStoreSyncOptions;
  readonly #rewards: RewardSync;
  #txStore: TxStore;
  #height: number;
  /** The events since the current scan began. Undefined while no scan runs. */
  #queued: QueuedEvent[] | undefined;
  readonly #unsubscribers: (() => void)[] = [];
  #stopped = false;
  #ready = false;
  #scan: Scan | undefined;
  /** The notes in the wallet file at the start. Their transactions may be in blocks that this node has yet to fetch. */
  #storedNotes: ReadonlyMap<string, TxNote> = new Map();
  #aborted = false;

  constructor(options: TxStoreSyncOptions) {
    this.#options = options;
    this.#rewards = new RewardSync(options, () => (this.scanning || this.#stopped ? undefined : this.#txStore));
    this.#txStore = this.#newTxStore();
    this.#height = options.chain.tip().height;
  }

  get txStore(): TxStore {
    return this.#txStore;
  }

  /** The height of the last block that was processed. */
  get height(): number {
    return this.#height;
  }

  get scanning(): boolean {
    return this.#queued !== undefined;
  }

  get scan(): Scan | undefined {
    return this.#scan;
  }

  /** Whether the history has been read at least once. */
  get ready(): boolean {
    return this.#ready;
  }

  /** By the `hashKey` of the transaction's id. */
  notes(): ReadonlyMap<string, TxNote> {
    return new Map([...this.#storedNotes, ...notesOf(this.#txStore)]);
  }

  /** Starts to follow the chain. Resolves once the history has been read, for each script from its birthday on. */
  async start(unconfirmedRecords: readonly UnconfirmedRecord[], notes: ReadonlyMap<string, TxNote>): Promise<void> {
    this.#queued = [];
    this.#storedNotes = notes;
    this.#unsubscribers.push(
      this.#options.chain.subscribe((event) => this.#onEvent({ of: "chain", event: essentialFields(event) })),
      this.#options.pool.subscribe((event) => this.#onEvent({ of: "pool", event })),
    );
    const { chain, keyPool } = this.#options;
    const stop = chain.beforeBlock?.((block) => this.#txStore.screen(block, () => keyPool.version));
    if (stop) this.#unsubscribers.push(stop);
    // The scan starts at the lower of `first` and each birthday, so Infinity means the birthdays.
    await this.#scanAll({ first: Number.POSITIVE_INFINITY }, () => unconfirmedRecords);
  }

  /**
   * Reads each descriptor's history again, from its birthday or from `first`, whichever is lower. With `last`, `first`
   * applies only to descriptors that were paid up to that height. After `abort` or `stop`, it rejects with `aborted` and
   * changes nothing.
   */
  async rescan({ first, last }: HeightRange = { first: Number.POSITIVE_INFINITY }): Promise<void> {
    this.requireIdle();
    this.#queued = [];
    await this.#scanAll({ first, last }, () => unconfirmedRecordsOf(this.#txStore));
  }

  /** Throws `scanning` while the history is read. */
  requireIdle(): void {
    if (this.scanning)
      throw new WalletError("scanning", "Wallet is currently rescanning. Abort existing rescan or wait.");
  }

  /** Ends a rescan. Returns whether there was one. */
  abort(): boolean {
    if (!this.#ready || !this.scanning || this.#aborted) return false;
    this.#aborted = true;
    return true;
  }

  stop(): void {
    this.#stopped = true;
    for (const stop of this.#unsubscribers.splice(0)) stop();
  }

  async #scanAll(range: HeightRange, unconfirmedRecords: () => readonly UnconfirmedRecord[]): Promise<void> {
    this.#aborted = false;
    try {
      for (let attempt = 1; !(await this.#scanOnce(range, unconfirmedRecords)); attempt++)
        if (attempt === MAX_SCANS)
          throw new WalletError("scanning", "The chain changes faster than it can be looked through; try again later.");
    } finally {
      this.#queued = undefined;
      this.#scan = undefined;
    }
  }

  /** Returns false if too many events came meanwhile, or a reorg reached the old rewards. */
  async #scanOnce(range: HeightRange, unconfirmedRecords: () => readonly UnconfirmedRecord[]): Promise<boolean> {
    this.#queued = [];
    const { height } = this.#options.chain.tip();
    const txStore = this.#newTxStore();
    await inSlices(replayAll(txStore, await this.#readHistory(range, txStore, this.#rewards.oldHeight(height))));
    const { chain, keyPool } = this.#options;
    const unconfirmed = unconfirmedRecords().map(({ transaction }) => transaction);
    const conflicts = await conflictsOf(chain, (script) => keyPool.ownerOf(script) !== undefined, unconfirmed);
    this.#throwIfAborted();
    const isDeep = ({ of, event }: QueuedEvent): boolean =>
      of === "chain" && event.kind === "disconnected" && event.height <= txStore.oldRewards.height;
    if (this.#queued.length > MAX_QUEUED || this.#queued.some(isDeep)) return false;

    // Ask again: payments may have been abandoned or discarded, or have lost their block meanwhile.
    for (const { transaction, ...facts } of unconfirmedRecords()) txStore.restore(transaction, facts);
    for (const confirmed of conflicts) txStore.replay(confirmed);
    addMempoolTransactions(txStore, this.#options.pool);
    for (const branch of keyPool.branches) branch.keptFrom = branch.birthday;
    const previous = this.#txStore;
    const wasReported = this.#ready;
    this.#txStore = txStore;
    this.#ready = true;
    this.#height = height;
    const queued = this.#queued;
    this.#queued = undefined;
    for (const event of queued) this.#apply(event, wasReported);
    carryOver(previous, txStore);
    return true;
  }

  /**
   * All transactions that the index has for our scripts, in the order of the chain. A transaction can make the key pool
   * add scripts, which are then looked up too. Rewards up to `oldHeight` may go straight to `txStore` instead.
   */
  async #readHistory(range: HeightRange, txStore: TxStore, oldHeight: number): Promise<ConfirmedTransaction[]> {
    const { keyPool, now } = this.#options;
    const sinceMs = this.#scan?.sinceMs ?? now();
    const history = new Map<string, ConfirmedTransaction>();
    const slicer = new TimeSlicer();
    let scannedScripts = 0;
    for (const branch of keyPool.branches) {
      const first = await this.#scanStartHeight(branch, range);
      for (const owned of branch.scripts) {
        this.#scan = { sinceMs, progress: scannedScripts++ / keyPool.size };
        if (slicer.isOver) await slicer.next();
        // The index of rewards may be older than the pruning, and have some whose spending is gone.
        const indexedHeight = (await this.#requireHistory(owned, first)) === "whole" ? oldHeight : -1;
        for await (const confirmed of this.#rewards.historyOf(txStore, owned, first, indexedHeight)) {
          this.#throwIfAborted();
          keyPool.markUsed(owned);
          history.set(`${confirmed.height}/${confirmed.index}/${confirmed.blockHash.toString("hex")}`, confirmed);
        }
        if (txStore.oldRewards.has(owned)) keyPool.markUsed(owned);
        this.#throwIfAborted();
      }
    }
    return inSlices(sortSteps([...history.values()], (a, b) => a.height - b.height || a.index - b.index));
  }

  /**
   * Rejects if the script's history from `first` on is incomplete. The index shows that transactions were pruned, but
   * not at which heights. Pruning has kept this branch's transactions since `keptFrom`, so the missing ones should be
   * older. The UTXO set must confirm that, since the wallet file may have come from another node.
   */
  async #requireHistory(owned: OwnedScript, first: number): Promise<"whole" | "pruned"> {
    const { chain, keyPool } = this.#options;
    try {
      await chain.requireHistory(owned.script, first);
      return "whole";
    } catch (error) {
      const isPruned = error instanceof WalletError && error.code === "pruned";
      // No payment is older than block 1.
      const mayBeOlder = first > 1 && first >= (owned.branch.keptFrom ?? Infinity);
      if (!isPruned || !mayBeOlder || !(await chain.historyMatchesCoins?.(owned.script, first))) throw error;
      keyPool.markUsed(owned);
      return "pruned";
    }
  }

  /** The height from which to read the history of a descriptor. */
  async #scanStartHeight({ scripts, birthday }: Branch, { first, last }: HeightRange): Promise<number> {
    if (last === undefined || first >= birthday) return Math.min(first, birthday);
    const { chain } = this.#options;
    for (const { script } of scripts) {
      if (!chain.isUsed(script)) continue;
      await chain.requireHistory(script, first);
      for await (const { height } of chain.historyOf(script, first)) if (height <= last) return first;
      this.#throwIfAborted();
    }
    return birthday;
  }

  #throwIfAborted(): void {
    if (this.#aborted || this.#stopped) throw new WalletError("aborted", "Rescan aborted by user.");
  }

  #newTxStore(): TxStore {
    const { chain, keyPool, now } = this.#options;
    return new TxStore({
      now,
      rewards: chain.rewards?.index,
      ownerOf: (script) => keyPool.ownerOf(script),
      noteOf: (key) => this.#storedNotes.get(key),
      onPaid: (owned) => {
        keyPool.markUsed(owned);
      },
    });
  }

  #onEvent(queued: QueuedEvent): void {
    if (this.#queued && this.#queued.length <= MAX_QUEUED) this.#queued.push(queued);
    if (!this.#queued || this.#ready) this.#apply(queued);
  }

  /** With `wasReported`, listeners are not notified, since they heard of the event when it was queued. */
  #apply(queued: QueuedEvent, wasReported = false): void {
    const changes = queued.of === "chain" ? this.#applyChain(queued.event) : this.#applyPool(queued.event);
    if (!wasReported) for (const change of changes) this.#options.onChange(change);
  }

  #applyChain({ kind, block, height, hash }: ChainEvent): TxChange[] {
    this.#height = kind === "connected" ? height : height - 1;
    if (kind === "disconnected") {
      this.#rewards.beforeDisconnect(this.#txStore, height);
      return this.#txStore.disconnect(block, hash);
    }
    const changes = this.#txStore.connect(block, height, hash);
    this.#rewards.afterConnect(height);
    return changes;
  }

  #applyPool(event: PoolEvent): TxChange[] {
    // Ignore this: the event of the block itself says the same and more.
    if (event.kind === "removed" && event.reason === "block") return [];
    const { kind, transaction } = event;
    const change = kind === "added" ? this.#txStore.poolAdded(transaction) : this.#txStore.poolRemoved(transaction);
    return change ? [change] : [];
  }
}

/** Copies what the user has recorded. This comes last, since a queued event may be older than an abandonment. */
function carryOver(from: TxStore, to: TxStore): void {
  for (const { key, note, abandoned } of from.wtxs()) {
    const wtx = (abandoned || note !== noNote) && to.wtx(key);
    if (!wtx) continue;
    to.note(wtx, note);
    if (abandoned && !wtx.block && !wtx.inPool) to.abandon(wtx);
  }
}

/** Empties `history` as it goes: the full transactions and their `WalletTx` might not fit in memory together. */
function* replayAll(txStore: TxStore, history: ConfirmedTransaction[]): Steps<void> {
  for (history.reverse(); history.length > 0; yield) txStore.replay(history.pop() as ConfirmedTransaction);
}

/**
 * After a reorganisation, the mempool lists children before their parents. A payment without change is known as ours
 * only once its parent is, so it takes a second pass.
 */
function addMempoolTransactions(txStore: TxStore, pool: WalletPool): void {
  const before = txStore.size;
  for (const transaction of pool.transactions()) txStore.poolAdded(transaction);
  if (txStore.size > before) for (const transaction of pool.transactions()) txStore.poolAdded(transaction);
}

/** Keeps only the needed fields of an event, so that the others need not stay in memory. */
const essentialFields = ({ kind, block, height, hash }: ChainEvent): ChainEvent => ({ kind, block, height, hash });

/**
 * Our unconfirmed payments and their unconfirmed parents. Without the parents, a wallet could not tell that a payment
 * is conflicted because its parent is, and would keep its other coins reserved. Abandoned and restored transactions
 * stay too: while a node fetches its chain, it can't tell yet that they spend our coins.
 */
export function unconfirmedRecordsOf(txStore: TxStore): UnconfirmedRecord[] {
  const unconfirmed: WalletTx[] = [];
  for (const wtx of txStore.wtxs()) if (wtx.transaction) unconfirmed.push(wtx);
  const isNeeded = (wtx: WalletTx): boolean =>
    wtx.abandoned || txStore.isUnsent(wtx) || txStore.debitOf(wtx).value > 0 || txStore.childrenOf(wtx).length > 0;
  return unconfirmed
    .filter(isNeeded)
    .map(({ transaction, received, abandoned }) => ({ transaction: transaction!, received, abandoned }));
}

function notesOf(txStore: TxStore): Map<string, TxNote> {
  const notes = new Map<string, TxNote>();
  for (const { key, note } of txStore.wtxs()) if (note !== noNote && Object.keys(note).length > 0) notes.set(key, note);
  return notes;
}
