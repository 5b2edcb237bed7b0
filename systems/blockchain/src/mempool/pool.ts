/**
 * The mempool: accepted transactions, in the order in which they came.
 *
 * It follows the chain event by event, so no entry ever spends an output that does not exist. Lock times and the
 * maturity of coinbases are checked only once a reorganisation is complete, not at each of its blocks.
 */
import { Listeners } from "../chain/listeners.ts";
import type { ChainEvent, Coin, TipChange } from "../chain/types.ts";
import { isFinal } from "../consensus/locks.ts";
import { locksSatisfied } from "../consensus/spend-checks.ts";
import { INLINE_BYTES } from "../consensus/verifier.ts";
import { hashKey } from "../primitives/hash.ts";
import { type OutPoint, type Transaction, totalSize, txid as txidOf } from "../primitives/transaction.ts";
import type { Steps } from "../time-slices.ts";
import { Admission, type AdmissionDependencies, refused } from "./admission.ts";
import { BlockUpdates } from "./block-updates.ts";
import { FeeEstimator, MAX_TARGET } from "./fees/estimator.ts";
import { RollingMinimum } from "./fees/rolling-minimum.ts";
import { PoolEntry } from "./graph/entry.ts";
import { PoolGraph } from "./graph/graph.ts";
import { totalOf, withDescendants } from "./graph/relatives.ts";
import type { ResolvedMempoolOptions } from "./options.ts";
import { Orphans } from "./orphans.ts";
import {
  isReconsidered,
  type PackageDependencies,
  packageFailure,
  packageProblem,
  rejection,
  validatePackage,
  withoutEvicted,
} from "./packages.ts";
import type * as api from "./types.ts";

/** After a new transaction or block, waiting orphans are looked up for at most this many transactions. */
const MAX_ORPHAN_PARENTS = 100;

/** Looking for expired entries goes through the whole pool, so it is not done for every new one. */
const EXPIRY_EVERY_SECONDS = 5;

/** How much is evicted in one step after a disconnected block has overfilled the pool. */
const EVICTED_BYTES_PER_STEP = 64 * 1024;

const isLarge = (tx: Transaction): boolean => totalSize(tx) > INLINE_BYTES;

export class Pool {
  readonly graph = new PoolGraph();
  readonly estimator = new FeeEstimator();
  readonly #options: ResolvedMempoolOptions;
  readonly #admission: Admission;
  readonly #orphans: Orphans;
  readonly #blocks: BlockUpdates;
  readonly #rollingMinimumFee: RollingMinimum;
  readonly #listeners: Listeners<readonly [api.MempoolEvent]>;
  /** Fee deltas, by key of the transaction id. The transaction may not be in the pool yet. */
  readonly deltas = new Map<string, number>();
  sequence = 0;
  #lastExpiryCheck = 0;
  /** No entry came before this time. */
  #earliestTime = Number.POSITIVE_INFINITY;
  /** By how much a disconnected block has overfilled the pool. `cleanUp` evicts that, not the next transaction. */
  #excessBytes = 0;

  constructor(options: ResolvedMempoolOptions) {
    const { chain, policy, scripts } = options;
    this.#options = options;
    this.#orphans = new Orphans(policy.maxOrphans);
    this.#rollingMinimumFee = new RollingMinimum(policy.incrementalFeeRate);
    this.#listeners = new Listeners(options.logger);
    const admission: AdmissionDependencies = {
      chain,
      graph: this.graph,
      policy,
      scripts,
      now: () => this.now,
      rollingMinimum: () => this.#rollingMinimum,
      feeDelta: (id) => this.deltas.get(hashKey(id)) ?? 0,
    };
    this.#admission = new Admission(admission);
    const { graph, estimator, deltas } = this;
    const notify = (event: api.MempoolEvent): void => this.#notify(event);
    this.#blocks = new BlockUpdates({ admission, graph, estimator, deltas, orphans: this.#orphans, notify });
  }

  get now(): number {
    return Math.floor(this.#options.clock.wallMs() / 1000);
  }

  get size(): number {
    return this.graph.size;
  }

  get #rollingMinimum(): number {
    return this.#rollingMinimumFee.rate(this.graph.usageBytes / this.#options.policy.maxSizeBytes, this.now);
  }

  info(): api.MempoolInfo {
    const { maxSizeBytes, minRelayFeeRate, incrementalFeeRate, ...policy } = this.#options.policy;
    const { replacement, maxDataBytes, allowsBareMultisig, maxAncestors, maxDescendants } = policy;
    const { vbytes, usageBytes, totalFee } = this.graph;
    const minFeeRate = Math.max(minRelayFeeRate, this.#rollingMinimum);
    const sizes = { vbytes, usageBytes, totalFee, maxSizeBytes };
    const rates = { minFeeRate, minRelayFeeRate, incrementalFeeRate };
    const rules = { replacement, maxDataBytes, allowsBareMultisig, maxAncestors, maxDescendants };
    return { count: this.size, ...sizes, ...rates, ...rules, orphanCount: this.#orphans.size };
  }

  hasOrphan(wtxid: Buffer): boolean {
    return this.#orphans.has(wtxid);
  }

  coin(outpoint: OutPoint): Coin | undefined {
    return this.graph.spender(outpoint) ? undefined : this.#admission.coinOf(outpoint);
  }

  test(tx: Transaction, options?: api.AcceptOptions): api.AcceptResult {
    const result = this.#admission.validate(tx, options);
    return result.ok ? { ...result, replaced: [...result.replaced] } : result;
  }

  accept(tx: Transaction, options: api.AcceptOptions = {}): api.AcceptResult {
    const result = this.#acceptOne(tx, options);
    if (result.ok) this.processOrphans([tx]);
    else if (result.kind === "orphan" && options.keepOrphan !== false) this.keepOrphan(tx, options.sender);
    return result;
  }

  /** As `accept`, but other threads first check a large transaction's scripts, which would block this one for long. */
  async submit(tx: Transaction, options: api.AcceptOptions = {}): Promise<api.AcceptResult> {
    const fault = isLarge(tx) ? await this.#admission.prevalidateScripts(tx, options) : undefined;
    return fault ?? this.accept(tx, options);
  }

  testPackage(transactions: readonly Transaction[]): api.PackageResult {
    const fault = packageProblem(transactions);
    return fault ? packageFailure(fault) : validatePackage(this.#packageDependencies, transactions, false);
  }

  async submitPackage(transactions: readonly Transaction[]): Promise<api.PackageResult> {
    try {
      return withoutEvicted(await this.#submitAll(transactions), this.graph);
    } finally {
      // Orphans come last: one may conflict with a transaction of the package, which would then be reported as failed.
      this.processOrphans(transactions.filter((tx) => this.graph.get(txidOf(tx))));
    }
  }

  /** Tries each transaction alone first, so that only those with too low a fee are validated as a package. */
  async #submitAll(transactions: readonly Transaction[]): Promise<api.PackageResult> {
    const fault = packageProblem(transactions) ?? this.#parentsFault(transactions);
    if (fault) return packageFailure(fault);
    const outcomes = new Map<Transaction, api.PackageOutcome>();
    for (const tx of transactions) outcomes.set(tx, await this.#submitAlone(tx));
    const lowFee = transactions.filter((tx) => isReconsidered(outcomes.get(tx)));
    const hasFinalRejection = [...outcomes].some(([tx, { kind }]) => kind === "rejected" && !lowFee.includes(tx));
    if (hasFinalRejection) return { message: "transaction failed", isPolicy: false, outcomes };
    if (lowFee.length === 0) return { message: "success", isPolicy: false, outcomes };
    const { entries, ...validated } = validatePackage(this.#packageDependencies, lowFee, true);
    if (entries.length === 0) {
      const refusals = [...validated.outcomes].filter(([, { kind }]) => kind === "rejected");
      return { ...validated, outcomes: new Map([...outcomes, ...refusals]) };
    }
    for (const entry of entries) this.#insert(entry, { isInPackage: true });
    this.#trim();
    return { ...validated, outcomes: new Map([...outcomes, ...validated.outcomes]) };
  }

  async #submitAlone(tx: Transaction): Promise<api.PackageOutcome> {
    const known = this.graph.get(txidOf(tx));
    if (known) return { kind: "known", entry: known };
    const fault = isLarge(tx) ? await this.#admission.prevalidateScripts(tx) : undefined;
    const result = fault ?? this.#acceptOne(tx, {});
    if (!result.ok) return rejection(result);
    const { entry, replaced } = result;
    const feeRate = Math.trunc((entry.modifiedFee * 1000) / entry.vsize);
    return { kind: "accepted", entry, feeRate, includes: [entry.wtxid], replaced };
  }

  /** Each input of the package's last transaction, the child, must come from the package or the chain. */
  #parentsFault(transactions: readonly Transaction[]): string | undefined {
    const parents = new Set(transactions.slice(0, -1).map((tx) => hashKey(txidOf(tx))));
    const { chain } = this.#options;
    const isKnown = transactions
      .at(-1)
      ?.inputs.every(({ prevout }) => parents.has(hashKey(prevout.hash)) || chain.coin(prevout));
    return isKnown ? undefined : "package-not-child-with-unconfirmed-parents";
  }

  get #packageDependencies(): PackageDependencies {
    const { chain, policy } = this.#options;
    return { chain, policy, graph: this.graph, admission: this.#admission, rollingMinimum: () => this.#rollingMinimum };
  }

  /** Accepts the orphans that waited for these parents, then their own orphans. Large ones are submitted later. */
  processOrphans(parents: readonly Transaction[]): void {
    const queue = [...parents];
    for (let i = 0; i < queue.length && i < MAX_ORPHAN_PARENTS; i++) {
      for (const { tx, sender } of this.#orphans.takeChildren(txidOf(queue[i]!))) {
        // An orphan may have been accepted in a package with its parent.
        if (this.graph.get(txidOf(tx))) continue;
        if (isLarge(tx)) {
          this.#submitLater(tx, sender);
          continue;
        }
        const result = this.#acceptOne(tx, {});
        if (result.ok) queue.push(tx);
        else if (result.kind === "orphan") this.keepOrphan(tx, sender);
        else sender?.refused(tx, result);
      }
    }
  }

  forgetOrphansOf(sender: number): void {
    const count = this.#orphans.forgetOf(sender);
    if (count > 0) this.#options.logger.debug("orphans of a peer dropped", { count, peer: sender });
  }

  keepOrphan(tx: Transaction, sender?: api.Sender): void {
    const count = this.#orphans.add(tx, this.now, sender);
    if (count > 0) this.#options.logger.debug("too many orphans", { dropped: count });
  }

  #submitLater(tx: Transaction, sender: api.Sender | undefined): void {
    const { logger } = this.#options;
    this.submit(tx, { ...(sender && { sender }) })
      .then((result) => !result.ok && result.kind !== "orphan" && sender?.refused(tx, result))
      .catch((error: unknown) => logger.warn("a transaction was not checked, so not taken", { error }));
  }

  prioritise(txid: Buffer, feeDelta: number): void {
    const key = hashKey(txid);
    const before = this.deltas.get(key) ?? 0;
    const delta = Math.min(Math.max(before + feeDelta, Number.MIN_SAFE_INTEGER), Number.MAX_SAFE_INTEGER);
    if (delta === 0) this.deltas.delete(key);
    else this.deltas.set(key, delta);
    const entry = this.graph.get(txid);
    if (entry) this.graph.prioritise(entry, delta - before);
    this.sequence++;
  }

  /** Removes the entries and all their descendants, the descendants first. */
  protected removeRecursive(roots: Iterable<PoolEntry>, reason: api.RemovalReason): void {
    for (const entry of this.graph.descendantsFirst(roots)) this.#removeOne(entry, reason);
  }

  estimateFee(blocks: number, mode: "economical" | "conservative" = "economical"): api.FeeEstimate {
    // As in Bitcoin Core, the shortest target is two blocks: a transaction that came too late for the next block says
    // nothing about that block's price.
    const target = Math.max(2, Math.min(Math.floor(blocks), MAX_TARGET));
    const successThreshold = mode === "conservative" ? 0.95 : 0.85;
    for (let tried = target; tried <= MAX_TARGET; tried++) {
      const rate = this.estimator.estimate(tried, successThreshold);
      if (rate !== undefined) return { feeRate: Math.max(rate, this.info().minFeeRate), blocks: tried, errors: [] };
    }
    return { feeRate: undefined, blocks: target, errors: ["Insufficient data or no feerate found"] };
  }

  *prepare(change: TipChange): Steps<void> {
    yield* this.cleanUp();
    yield* this.#blocks.prepare(change);
  }

  protected onEvent(event: ChainEvent): void {
    if (event.kind === "connected") this.#connected(event);
    else this.#disconnected(event);
  }

  *cleanUp(): Steps<void> {
    yield* this.#blocks.cleanUp();
    for (; this.#excessBytes > 0; yield) {
      this.#excessBytes = Math.max(0, this.#excessBytes - EVICTED_BYTES_PER_STEP);
      this.#trim();
    }
  }

  /** Once the tip has stopped moving, removes expired entries and those that a reorganisation made invalid. */
  protected onSettled({ reorganised }: { readonly reorganised: boolean }): void {
    if (reorganised) this.#removeStale();
    this.#expire();
    this.#orphans.expire(this.now);
  }

  #expire(): void {
    this.#lastExpiryCheck = this.now;
    const oldest = this.now - this.#options.policy.expirySeconds;
    if (this.#earliestTime > oldest) return;
    const old = this.graph.filter(({ time }) => time <= oldest);
    this.removeRecursive(old, "expired");
    this.#earliestTime = Number.POSITIVE_INFINITY;
    for (const { time } of this.graph.entries()) this.#earliestTime = Math.min(this.#earliestTime, time);
  }

  subscribe(listener: (event: api.MempoolEvent) => void): () => void {
    return this.#listeners.add(listener);
  }

  /** Restores a transaction from before a restart, with the time at which it first came. */
  protected async restore(tx: Transaction, time: number): Promise<boolean> {
    if (time + this.#options.policy.expirySeconds <= this.now) return false;
    if (isLarge(tx) && (await this.#admission.prevalidateScripts(tx))) return false;
    const result = this.#admission.validate(tx);
    if (!result.ok || result.replaced.size > 0) return false;
    const { entry } = result;
    const backdated = new PoolEntry({ ...entry, bytesPerSigop: this.#options.policy.bytesPerSigop, time });
    backdated.feeDelta = entry.feeDelta;
    Object.assign(backdated.ancestors, { fees: entry.modifiedFee });
    Object.assign(backdated.descendants, { fees: entry.modifiedFee });
    this.#insert(backdated);
    this.#trim();
    return true;
  }

  #acceptOne(tx: Transaction, options: api.AcceptOptions): api.AcceptResult {
    const result = this.#admission.validate(tx, options);
    if (!result.ok) return result;
    const { entry, replaced } = result;
    this.removeRecursive(replaced, "replaced");
    this.#insert(entry);
    // On a chain without new blocks, this is when old entries are dropped.
    if (Math.abs(this.now - this.#lastExpiryCheck) >= EXPIRY_EVERY_SECONDS) this.#expire();
    this.#trim();
    if (!this.graph.get(entry.txid)) return refused("mempool full");
    return { ok: true, entry, replaced: [...replaced] };
  }

  /** Fee estimates leave out transactions that are mined for their relatives' fees as well as their own. */
  #insert(entry: PoolEntry, { isInPackage = false } = {}): void {
    this.graph.add(entry);
    const rate = (entry.fee * 1000) / entry.vsize;
    if (entry.parents.size === 0 && !isInPackage) this.estimator.added(entry.key, rate, this.#options.chain.tip.height);
    this.#notify({ kind: "added", entry });
  }

  #removeOne(entry: PoolEntry, reason: api.RemovalReason): void {
    this.graph.remove(entry);
    this.estimator.removed(entry.key);
    this.#notify({ kind: "removed", entry, reason });
  }

  #notify(event: api.MempoolEvent): void {
    this.sequence++;
    if (event.kind === "added") this.#earliestTime = Math.min(this.#earliestTime, event.entry.time);
    this.#listeners.notify(event);
  }

  /** Evicts entries until the pool is small enough. The fee rate of evicted entries sets the minimum for new ones. */
  #trim(): void {
    const maxBytes = this.#options.policy.maxSizeBytes + this.#excessBytes;
    while (this.graph.usageBytes > maxBytes) {
      const { worst } = this.graph;
      if (!worst) return;
      const leaving = totalOf(withDescendants([worst]));
      const rate = (leaving.fees * 1000) / leaving.vsize;
      this.#rollingMinimumFee.evicted(rate, this.now);
      this.#options.logger.debug("minimum fee raised", { rate });
      this.removeRecursive([worst], "evicted");
    }
  }

  #connected(event: ChainEvent): void {
    const orphans = this.#blocks.connected(event);
    if (orphans > 0) this.#options.logger.debug("orphans dropped for a block", { count: orphans });
    this.#rollingMinimumFee.blockConnected(this.now);
    this.processOrphans(event.block.transactions);
  }

  #disconnected(event: ChainEvent): void {
    this.#blocks.disconnected(event);
    this.#excessBytes = Math.max(0, this.graph.usageBytes - this.#options.policy.maxSizeBytes);
  }

  /**
   * Removes entries that are too early for the next block. Called only once the chain has reached its new tip: at the
   * fork, most transactions that spend a coinbase are too early, but at the end of the new branch they no longer are.
   */
  #removeStale(): void {
    const { chain } = this.#options;
    const medianTime = chain.medianTimePast(chain.tip);
    const stale = this.graph.filter((entry) => entry.isReorgSensitive && !this.#isValidAtTip(entry, medianTime));
    this.removeRecursive(stale, "reorganisation");
  }

  #isValidAtTip({ tx, coins }: PoolEntry, medianTime: number): boolean {
    const { tip, network } = this.#options.chain;
    const height = tip.height + 1;
    if (!isFinal(tx, height, medianTime)) return false;
    // An input's coin may be in another block now, or only in the pool, so its height is determined again.
    const currentCoins = tx.inputs.map(({ prevout }, i) => this.#admission.coinOf(prevout) ?? coins[i]!);
    if (!locksSatisfied(tx, currentCoins, tip)) return false;
    return currentCoins.every((coin) => !coin.isCoinbase || height - coin.height >= network.coinbaseMaturity);
  }
}
