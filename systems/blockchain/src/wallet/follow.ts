/**
 * Keeps a wallet's ledger (its transactions and coins) in sync with the chain and the mempool.
 *
 * The history is not stored. It is read from the chain's script index whenever a wallet is loaded. So a restarted
 * wallet, a rescanned one and one that was always running show the same.
 *
 * Blocks may come and go during a scan. Their events are held back and applied afterwards. This gives the right result
 * whenever each script's history was read: connecting a known block changes nothing, nor does disconnecting an unknown
 * one, and there is an event for every block that changed after the scan began. The old ledger gets the events at once,
 * since it stays in use if a rescan fails.
 */
import { hashKey } from "../primitives/hash.ts";
import { type Transaction, txid } from "../primitives/transaction.ts";
import { inSlices, type Steps, sortSteps, Turns } from "../turns.ts";
import { WalletError } from "../wallet-error.ts";
import { conflictsOf } from "./conflicts.ts";
import type { Branch, KeyRing } from "./keys/ring.ts";
import { Ledger, type RowChange } from "./ledger/ledger.ts";
import { type Note, noNote, type Row } from "./ledger/row.ts";
import type { ChainEvent, Placed, PoolEvent, WalletChain, WalletPool } from "./ports.ts";
import type { Scan } from "./types.ts";

/** What the wallet file remembers about a transaction that is in no block. */
export interface Remembered {
  readonly transaction: Transaction;
  readonly received: number;
  readonly abandoned: boolean;
}

export interface FollowOptions {
  readonly chain: WalletChain;
  readonly pool: WalletPool;
  readonly ring: KeyRing;
  readonly now: () => number;
  readonly onChange: (change: RowChange) => void;
}

/** Blocks in which to look for payments from before the wallet's birthdays. Default of `last`: the tip. */
export interface HeightRange {
  readonly first: number;
  readonly last?: number | undefined;
}

type Held = { readonly of: "chain"; readonly event: ChainEvent } | { readonly of: "pool"; readonly event: PoolEvent };

/**
 * The most events to hold back during a scan. If there are more, the scan starts again, so that memory stays limited.
 */
const MAX_HELD = 2_000;
const MAX_SCANS = 10;

export class Follower {
  readonly #options: FollowOptions;
  #ledger: Ledger;
  #height: number;
  #held: Held[] | undefined;
  readonly #stops: (() => void)[] = [];
  #stopped = false;
  #ready = false;
  #scan: Scan | undefined;
  /** Payments that were taken back during the scan, which still remembers them. */
  readonly #takenBack = new Set<string>();
  #aborted = false;

  constructor(options: FollowOptions) {
    this.#options = options;
    this.#ledger = this.#newLedger();
    this.#height = options.chain.tip().height;
  }

  get ledger(): Ledger {
    return this.#ledger;
  }

  /** The height of the last block that was processed. */
  get height(): number {
    return this.#height;
  }

  get scanning(): boolean {
    return this.#held !== undefined;
  }

  get scan(): Scan | undefined {
    return this.#scan;
  }

  /** Whether the history has been read at least once. */
  get ready(): boolean {
    return this.#ready;
  }

  /** Starts to follow the chain. Resolves once the history has been read, for each script from its birthday on. */
  async start(remembered: readonly Remembered[], notes: ReadonlyMap<string, Note>): Promise<void> {
    this.#held = [];
    this.#stops.push(
      this.#options.chain.subscribe((event) => this.#take({ of: "chain", event: slim(event) })),
      this.#options.pool.subscribe((event) => this.#take({ of: "pool", event })),
    );
    await this.#scanAll({ first: Number.POSITIVE_INFINITY }, remembered, notes);
  }

  /**
   * Reads the history again, for each descriptor from its birthday on or from `first`, if that is lower. Reads it from
   * `first` only for descriptors that were paid there, up to `last`. Rejects with `aborted` after `abort`, and then changes
   * nothing.
   */
  async rescan({ first, last }: HeightRange = { first: Number.POSITIVE_INFINITY }): Promise<void> {
    this.requireIdle();
    this.#held = [];
    await this.#scanAll({ first, last }, rememberedOf(this.#ledger), notesOf(this.#ledger));
  }

  /** Removes a payment that was never sent. Without this, a scan would bring it back, and it would be sent after all. */
  takeBack(row: Row): void {
    this.#ledger.discard(row);
    if (this.scanning) this.#takenBack.add(row.key);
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
    for (const stop of this.#stops.splice(0)) stop();
  }

  async #scanAll(
    from: HeightRange,
    remembered: readonly Remembered[],
    notes: ReadonlyMap<string, Note>,
  ): Promise<void> {
    this.#aborted = false;
    this.#takenBack.clear();
    try {
      for (let attempt = 1; !(await this.#scanOnce(from, remembered, notes)); attempt++)
        if (attempt === MAX_SCANS)
          throw new WalletError("scanning", "The chain changes faster than it can be looked through; try again later.");
    } finally {
      this.#held = undefined;
      this.#scan = undefined;
    }
  }

  /** Returns false if too many events came meanwhile. */
  async #scanOnce(
    from: HeightRange,
    remembered: readonly Remembered[],
    notes: ReadonlyMap<string, Note>,
  ): Promise<boolean> {
    this.#held = [];
    const { height } = this.#options.chain.tip();
    const [found, ledger] = [await this.#collect(from), this.#newLedger()];
    await inSlices(replayAll(ledger, found));
    const { chain, ring } = this.#options;
    const waiting = remembered.map(({ transaction }) => transaction);
    const conflicts = await conflictsOf(chain, (script) => ring.ownerOf(script) !== undefined, waiting);
    if (this.#stopped) return true;
    if (this.#held.length > MAX_HELD) return false;

    for (const { transaction, ...facts } of remembered)
      if (!this.#takenBack.has(hashKey(txid(transaction)))) ledger.restore(transaction, facts);
    for (const placed of conflicts) ledger.replay(placed);
    addPool(ledger, this.#options.pool);
    for (const [key, note] of notes) {
      const row = ledger.row(key);
      if (row) ledger.note(row, note);
    }
    const wasReported = this.#ready;
    this.#ledger = ledger;
    this.#ready = true;
    this.#height = height;
    const held = this.#held;
    this.#held = undefined;
    for (const event of held) this.#apply(event, wasReported);
    return true;
  }

  /**
   * All transactions that the index has for our scripts, in the order of the chain. A transaction can make the key pool
   * add scripts, which are then looked up too.
   */
  async #collect(from: HeightRange): Promise<Placed[]> {
    const { chain, ring, now } = this.#options;
    const sinceMs = this.#scan?.sinceMs ?? now();
    const found = new Map<string, Placed>();
    const turns = new Turns();
    let done = 0;
    for (const branch of ring.branches) {
      const first = await this.#firstOf(branch, from);
      for (const owned of branch.scripts) {
        this.#scan = { sinceMs, progress: done++ / ring.size };
        if (turns.isOver) await turns.next();
        await chain.requireHistory(owned.script, first);
        for await (const placed of chain.historyOf(owned.script, first)) {
          if (this.#stopped) return [];
          ring.markUsed(owned);
          found.set(`${placed.height}/${placed.index}/${placed.blockHash.toString("hex")}`, placed);
        }
        this.#requireWanted();
      }
    }
    return inSlices(sortSteps([...found.values()], (a, b) => a.height - b.height || a.index - b.index));
  }

  /** The height from which to read the history of a descriptor. */
  async #firstOf({ scripts, birthday }: Branch, { first, last }: HeightRange): Promise<number> {
    if (last === undefined || first >= birthday) return Math.min(first, birthday);
    const { chain } = this.#options;
    for (const { script } of scripts) {
      if (!chain.isUsed(script)) continue;
      await chain.requireHistory(script, first);
      for await (const { height } of chain.historyOf(script, first)) if (height <= last) return first;
      this.#requireWanted();
    }
    return birthday;
  }

  #requireWanted(): void {
    if (this.#aborted) throw new WalletError("aborted", "Rescan aborted by user.");
  }

  #newLedger(): Ledger {
    const { ring, now } = this.#options;
    return new Ledger({
      now,
      ownerOf: (script) => ring.ownerOf(script),
      onPaid: (owned) => {
        ring.markUsed(owned);
      },
    });
  }

  #take(held: Held): void {
    if (this.#held && this.#held.length <= MAX_HELD) this.#held.push(held);
    if (!this.#held || this.#ready) this.#apply(held);
  }

  /** `wasReported`: its changes were reported before. */
  #apply(held: Held, wasReported = false): void {
    const changes = held.of === "chain" ? this.#applyChain(held.event) : this.#applyPool(held.event);
    if (!wasReported) for (const change of changes) this.#options.onChange(change);
  }

  #applyChain({ kind, block, height, hash }: ChainEvent): RowChange[] {
    this.#height = kind === "connected" ? height : height - 1;
    return kind === "connected" ? this.#ledger.connect(block, height, hash) : this.#ledger.disconnect(block, hash);
  }

  #applyPool(event: PoolEvent): RowChange[] {
    // Ignore this: the event of the block itself says the same and more.
    if (event.kind === "removed" && event.reason === "block") return [];
    const { kind, transaction } = event;
    const change = kind === "added" ? this.#ledger.poolAdded(transaction) : this.#ledger.poolRemoved(transaction);
    return change ? [change] : [];
  }
}

/** Empties the list as it goes: a transaction takes more memory than its row, and both together might not fit. */
function* replayAll(ledger: Ledger, history: Placed[]): Steps<void> {
  for (history.reverse(); history.length > 0; yield) ledger.replay(history.pop() as Placed);
}

/**
 * After a reorganisation, the mempool lists children before their parents. A payment without change is known as ours
 * only once its parent is, so it takes a second pass.
 */
function addPool(ledger: Ledger, pool: WalletPool): void {
  const before = ledger.size;
  for (const transaction of pool.transactions()) ledger.poolAdded(transaction);
  if (ledger.size > before) for (const transaction of pool.transactions()) ledger.poolAdded(transaction);
}

/** Keeps only the needed fields of an event, so that the others need not stay in memory. */
const slim = ({ kind, block, height, hash }: ChainEvent): ChainEvent => ({ kind, block, height, hash });

/**
 * The transactions that we paid for and that are in no block, and those in no block that they spend from. Without the
 * latter, a wallet could not tell that a payment is void because its parent is, and would keep its other coins reserved.
 */
export function rememberedOf(ledger: Ledger): Remembered[] {
  const unconfirmed: Row[] = [];
  for (const row of ledger.rows()) if (row.transaction) unconfirmed.push(row);
  const isNeeded = (row: Row): boolean => ledger.debitOf(row).value > 0 || ledger.childrenOf(row).length > 0;
  return unconfirmed
    .filter(isNeeded)
    .map(({ transaction, received, abandoned }) => ({ transaction: transaction!, received, abandoned }));
}

export function notesOf(ledger: Ledger): Map<string, Note> {
  const notes = new Map<string, Note>();
  for (const { key, note } of ledger.rows()) if (note !== noNote && Object.keys(note).length > 0) notes.set(key, note);
  return notes;
}
