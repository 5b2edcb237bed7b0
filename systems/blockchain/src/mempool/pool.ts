/**
 * The mempool: accepted transactions, in the order in which they came.
 *
 * It follows the chain event by event, so no entry ever spends an output that does not exist. Lock times and the
 * maturity of coinbases are checked only once a reorganisation is complete, not at each of its blocks.
 */
import { Listeners } from "../chain/listeners.ts";
import type { ChainEvent, Coin } from "../chain/types.ts";
import { isFinal } from "../consensus/locks.ts";
import { locksSatisfied } from "../consensus/spend-checks.ts";
import { INLINE_BYTES } from "../consensus/verifier.ts";
import { hashKey } from "../primitives/hash.ts";
import { isCoinbase, type OutPoint, type Transaction, totalSize, txid as txidOf } from "../primitives/transaction.ts";
import { Admission, refused } from "./admission.ts";
import { FeeEstimator, MAX_TARGET } from "./fees/estimator.ts";
import { RollingMinimum } from "./fees/rolling-minimum.ts";
import { PoolEntry } from "./graph/entry.ts";
import { PoolGraph, totalOf } from "./graph/graph.ts";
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
const MAX_ADOPTED = 100;

/** Looking for old entries goes through the whole pool, so it is not done for every new one. */
const EXPIRY_EVERY_SECONDS = 5;

const isLarge = (tx: Transaction): boolean => totalSize(tx) > INLINE_BYTES;

export class Pool {
  readonly graph = new PoolGraph();
  readonly estimator = new FeeEstimator();
  readonly #options: ResolvedMempoolOptions;
  readonly #admission: Admission;
  readonly #orphans: Orphans;
  readonly #rolling: RollingMinimum;
  readonly #listeners: Listeners<readonly [api.MempoolEvent]>;
  /** Fee deltas, by key of the transaction id. The transaction may not be in the pool yet. */
  readonly deltas = new Map<string, number>();
  sequence = 0;
  /** When old entries were last looked for. */
  #expiredAt = 0;

  constructor(options: ResolvedMempoolOptions) {
    const { chain, policy, scripts } = options;
    this.#options = options;
    this.#orphans = new Orphans(policy.maxOrphans);
    this.#rolling = new RollingMinimum(policy.incrementalFeeRate);
    this.#listeners = new Listeners(options.logger);
    this.#admission = new Admission({
      chain,
      graph: this.graph,
      policy,
      scripts,
      now: () => this.now,
      rollingMinimum: () => this.#rollingMinimum,
      feeDelta: (id) => this.deltas.get(hashKey(id)) ?? 0,
    });
  }

  get now(): number {
    return Math.floor(this.#options.clock.wallMs() / 1000);
  }

  get size(): number {
    return this.graph.entries.size;
  }

  get #rollingMinimum(): number {
    return this.#rolling.rate(this.graph.usageBytes / this.#options.policy.maxSizeBytes, this.now);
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
    if (result.ok) this.adopt([tx]);
    else if (result.kind === "orphan" && options.keepOrphan !== false) this.keepOrphan(tx, options.sender);
    return result;
  }

  /**
   * As `accept`, but other threads first check a large transaction's scripts. Its many signatures would block this
   * thread for long.
   */
  async submit(tx: Transaction, options: api.AcceptOptions = {}): Promise<api.AcceptResult> {
    const fault = isLarge(tx) ? await this.#admission.prevalidateScripts(tx, options) : undefined;
    return fault ?? this.accept(tx, options);
  }

  testPackage(transactions: readonly Transaction[]): api.PackageResult {
    const fault = packageProblem(transactions);
    return fault ? packageFailure(fault) : validatePackage(this.#packageParts, transactions, false);
  }

  async submitPackage(transactions: readonly Transaction[]): Promise<api.PackageResult> {
    return withoutEvicted(await this.#submitAll(transactions), this.graph);
  }

  /** Tries each transaction alone first, so that none pays for another that pays enough itself. */
  async #submitAll(transactions: readonly Transaction[]): Promise<api.PackageResult> {
    const fault = packageProblem(transactions) ?? this.#parentsFault(transactions);
    if (fault) return packageFailure(fault);
    const outcomes = new Map<Transaction, api.PackageOutcome>();
    for (const tx of transactions) outcomes.set(tx, await this.#submitAlone(tx));
    const lowFee = transactions.filter((tx) => isReconsidered(outcomes.get(tx)));
    const isHopeless = [...outcomes].some(([tx, { kind }]) => kind === "rejected" && !lowFee.includes(tx));
    if (isHopeless) return { message: "transaction failed", isPolicy: false, outcomes };
    if (lowFee.length === 0) return { message: "success", isPolicy: false, outcomes };
    const { entries, ...judged } = validatePackage(this.#packageParts, lowFee, true);
    if (entries.length === 0) {
      const refusals = [...judged.outcomes].filter(([, { kind }]) => kind === "rejected");
      return { ...judged, outcomes: new Map([...outcomes, ...refusals]) };
    }
    for (const entry of entries) this.#insert(entry);
    this.#trim();
    return { ...judged, outcomes: new Map([...outcomes, ...judged.outcomes]) };
  }

  async #submitAlone(tx: Transaction): Promise<api.PackageOutcome> {
    const known = this.graph.get(txidOf(tx));
    if (known) return { kind: "known", entry: known };
    const result = await this.submit(tx, { keepOrphan: false });
    if (!result.ok) return rejection(result);
    const { entry, replaced } = result;
    const feeRate = Math.trunc((entry.modifiedFee * 1000) / entry.vsize);
    return { kind: "accepted", entry, feeRate, includes: [entry.wtxid], replaced };
  }

  /** All that the child spends must be in the package or the chain. */
  #parentsFault(transactions: readonly Transaction[]): string | undefined {
    const parents = new Set(transactions.slice(0, -1).map((tx) => hashKey(txidOf(tx))));
    const { chain } = this.#options;
    const isKnown = transactions
      .at(-1)
      ?.inputs.every(({ prevout }) => parents.has(hashKey(prevout.hash)) || chain.coin(prevout));
    return isKnown ? undefined : "package-not-child-with-unconfirmed-parents";
  }

  get #packageParts(): PackageDependencies {
    const { chain, policy } = this.#options;
    return { chain, policy, graph: this.graph, admission: this.#admission, rollingMinimum: () => this.#rollingMinimum };
  }

  /**
   * Accepts orphans whose parents have now arrived, then the orphans that spend from those. Large ones are accepted
   * later.
   */
  adopt(parents: readonly Transaction[]): void {
    const queue = [...parents];
    for (let i = 0; i < queue.length && i < MAX_ADOPTED; i++) {
      for (const { tx, sender } of this.#orphans.takeChildren(txidOf(queue[i]!))) {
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
    const delta = (this.deltas.get(key) ?? 0) + feeDelta;
    if (delta === 0) this.deltas.delete(key);
    else this.deltas.set(key, delta);
    const entry = this.graph.get(txid);
    if (entry) this.graph.prioritise(entry, feeDelta);
    this.sequence++;
  }

  /** Removes the entries and all their descendants, the descendants first. */
  remove(roots: Iterable<PoolEntry>, reason: api.RemovalReason): void {
    const all = [...this.graph.withDescendants(roots)].sort((a, b) => b.ancestors.count - a.ancestors.count);
    for (const entry of all) this.#removeOne(entry, reason);
  }

  estimateFee(blocks: number, mode: "economical" | "conservative"): api.FeeEstimate {
    // As in Bitcoin Core, the shortest target is two blocks: a transaction that came too late for the next block says
    // nothing about that block's price.
    const target = Math.max(2, Math.min(Math.floor(blocks), MAX_TARGET));
    const share = mode === "conservative" ? 0.95 : 0.85;
    for (let longer = target; longer <= MAX_TARGET; longer++) {
      const rate = this.estimator.estimate(longer, share);
      if (rate !== undefined) return { feeRate: Math.max(rate, this.info().minFeeRate), blocks: longer, errors: [] };
    }
    return { feeRate: undefined, blocks: target, errors: ["Insufficient data or no feerate found"] };
  }

  onEvent({ kind, block, height }: ChainEvent): void {
    if (kind === "connected") this.#connected(block.transactions, height);
    else this.#disconnected(block.transactions);
  }

  /**
   * The chain has reached its new tip. Removes entries that a reorganisation made invalid for the next block, and those
   * that have waited too long.
   */
  onSettled({ reorganised }: { readonly reorganised: boolean }): void {
    if (reorganised) this.#removeStale();
    this.#expire();
    this.#orphans.expire(this.now);
  }

  #expire(): void {
    this.#expiredAt = this.now;
    const oldest = this.now - this.#options.policy.expirySeconds;
    this.remove(
      [...this.graph.entries.values()].filter(({ time }) => time <= oldest),
      "expired",
    );
  }

  subscribe(listener: (event: api.MempoolEvent) => void): () => void {
    return this.#listeners.add(listener);
  }

  /** Restores a transaction from before a restart, with the time at which it first came. */
  async restore(tx: Transaction, time: number): Promise<boolean> {
    if (time + this.#options.policy.expirySeconds <= this.now) return false;
    if (isLarge(tx) && (await this.#admission.prevalidateScripts(tx))) return false;
    const result = this.#admission.validate(tx);
    if (!result.ok || result.replaced.size > 0) return false;
    const { entry } = result;
    const older = new PoolEntry({ ...entry, bytesPerSigop: this.#options.policy.bytesPerSigop, time });
    older.feeDelta = entry.feeDelta;
    Object.assign(older.ancestors, { fees: entry.modifiedFee });
    Object.assign(older.descendants, { fees: entry.modifiedFee });
    this.#insert(older);
    this.#trim();
    return true;
  }

  #acceptOne(tx: Transaction, options: api.AcceptOptions): api.AcceptResult {
    const result = this.#admission.validate(tx, options);
    if (!result.ok) return result;
    const { entry, replaced } = result;
    this.remove(replaced, "replaced");
    this.#insert(entry);
    // On a chain without new blocks, this is when old entries are dropped.
    if (Math.abs(this.now - this.#expiredAt) >= EXPIRY_EVERY_SECONDS) this.#expire();
    this.#trim();
    if (!this.graph.get(entry.txid)) return refused("mempool full");
    return { ok: true, entry, replaced: [...replaced] };
  }

  #insert(entry: PoolEntry): void {
    this.graph.add(entry);
    this.sequence++;
    const rate = (entry.fee * 1000) / entry.vsize;
    if (entry.parents.size === 0) this.estimator.added(entry.key, rate, this.#options.chain.tip.height);
    this.#listeners.notify({ kind: "added", entry });
  }

  #removeOne(entry: PoolEntry, reason: api.RemovalReason): void {
    this.graph.remove(entry);
    this.sequence++;
    if (reason !== "block") this.estimator.removed(entry.key);
    this.#listeners.notify({ kind: "removed", entry, reason });
  }

  /** Evicts entries until the pool is small enough. The fee rate of evicted entries sets the minimum for new ones. */
  #trim(): void {
    const { maxSizeBytes } = this.#options.policy;
    for (let worst = this.graph.worst; worst && this.graph.usageBytes > maxSizeBytes; worst = this.graph.worst) {
      const leaving = totalOf(this.graph.withDescendants([worst]));
      const rate = (leaving.fees * 1000) / leaving.vsize;
      this.#rolling.evicted(rate, this.now);
      this.#options.logger.debug("minimum fee raised", { rate });
      this.remove([worst], "evicted");
    }
  }

  #connected(transactions: readonly Transaction[], height: number): void {
    const keys = transactions.map((tx) => hashKey(txidOf(tx)));
    this.estimator.block(height, keys);
    for (const [i, tx] of transactions.entries()) {
      const entry = this.graph.entries.get(keys[i]!);
      if (entry) this.#removeOne(entry, "block");
      else this.#removeConflicts(tx);
      this.deltas.delete(keys[i]!);
    }
    this.#rolling.blockConnected(this.now);
    const orphans = this.#orphans.forgetConflicts(transactions);
    if (orphans > 0) this.#options.logger.debug("orphans dropped for a block", { count: orphans });
    this.adopt(transactions);
  }

  #removeConflicts(tx: Transaction): void {
    if (isCoinbase(tx)) return;
    const conflicts = tx.inputs.flatMap(({ prevout }) => this.graph.spender(prevout) ?? []);
    if (conflicts.length > 0) this.remove(conflicts, "conflict");
  }

  /**
   * Returns the transactions of a disconnected block to the pool. Removes what spends its coinbase, which no longer
   * exists.
   */
  #disconnected(transactions: readonly Transaction[]): void {
    for (const tx of transactions) if (!this.#comeBack(tx)) this.#removeSpenders(tx);
    this.#trim();
  }

  /**
   * Removes entries that are too early for the next block. Called only once the chain has reached its new tip: at the
   * fork, most transactions that spend a coinbase are too early, but at the end of the new branch they no longer are.
   */
  #removeStale(): void {
    const { chain } = this.#options;
    const medianTime = chain.medianTimePast(chain.tip);
    const stale = [...this.graph.entries.values()].filter(
      (entry) => entry.isReorgSensitive && !this.#isValidAtTip(entry, medianTime),
    );
    this.remove(stale, "reorganisation");
  }

  /**
   * Returns a confirmed transaction to the pool. Its scripts were valid in the block, so neither they nor the fees are
   * checked again.
   */
  #comeBack(tx: Transaction): boolean {
    if (isCoinbase(tx) || this.graph.get(txidOf(tx))) return false;
    const coins = tx.inputs.map(({ prevout }) => this.coin(prevout));
    if (!coins.every((coin) => coin !== undefined)) return false;
    const entry = this.#admission.entryOf(tx, coins as Coin[], { isReturning: true });
    if ("ok" in entry || this.#admission.chainFault(entry)) return false;
    this.#insert(entry);
    return true;
  }

  #removeSpenders(tx: Transaction): void {
    const hash = txidOf(tx);
    const spenders = [...tx.outputs.keys()].flatMap((index) => this.graph.spender({ hash, index }) ?? []);
    if (spenders.length > 0) this.remove(spenders, "reorganisation");
  }

  #isValidAtTip({ tx, coins }: PoolEntry, medianTime: number): boolean {
    const { tip, network } = this.#options.chain;
    const height = tip.height + 1;
    if (!isFinal(tx, height, medianTime)) return false;
    // An input's coin may be in another block now, or only in the pool, so its height is determined again.
    const now = tx.inputs.map(({ prevout }, i) => this.#admission.coinOf(prevout) ?? coins[i]!);
    if (!locksSatisfied(tx, now, tip)) return false;
    return now.every((coin) => !coin.isCoinbase || height - coin.height >= network.coinbaseMaturity);
  }
}
