/**
 * Group commit: batches the writes of all clients into log entries, so that many writes share one checksum, one disk
 * write and one message per replica. One batch is in flight at a time, and writes queue up meanwhile. So the busier the
 * log is, the larger its entries are and the less each write costs.
 *
 * A batch is dry-run first (planning.ts) if it may be costly, may unblock a client, or has a "plan": a command that
 * reads before it writes, such as a script. A plan or write that is too slow for the event loop ("long") runs
 * asynchronously, in a batch of its own. Between batches, the proposer pauses if LMDB falls behind
 * (write-throttle.ts).
 */

import { LeaseLogError, type ReplicatedLog } from "@coracle/lease-log";
import type { Reply } from "../reply.ts";
import type { DryRunRecord } from "../store/apply/dry-run-record.ts";
import { CostEstimate, hasManyArguments } from "../store/apply/estimate.ts";
import type { Query } from "../store/apply/operations.ts";
import { LONG_MARK } from "../store/apply/prepared.ts";
import { DryRun, ENTRY_SHARE } from "../store/dry-run.ts";
import { encodeEntry, type Operation, operationSize } from "../store/encoding/entry.ts";
import { reportGarbage } from "../store/garbage.ts";
import type { WorkLimits } from "../store/meter.ts";
import type { Store } from "../store/store.ts";
import { pauseMsAfter, THROTTLE_POLL_MS } from "../store/writer/write-throttle.ts";
import { batchLength, MAX_ENTRY_OPERATIONS } from "./batch-size.ts";
import { GroupCommitDelay } from "./group-commit-delay.ts";
import { MAX_ENTRY_BYTES } from "./planned-batch.ts";
import { planBatch, readsData, refuse, withoutDelayed } from "./planning.ts";
import type {
  BlockedClients,
  LongPlan,
  Offload,
  Plan,
  PlannedWrite,
  PriorityWrite,
  Proposal,
  QueuedLongWrite,
  QueuedWrite,
} from "./proposal.ts";
import type { LongWrites, ReplyMode } from "./writes/long-writes.ts";

/** With more changes than this waiting to be flushed to LMDB, a write with very many arguments waits for the flush. */
const THROTTLE_PENDING_BYTES = 16 * 1024 * 1024;
const MAX_BATCHES_IN_FLIGHT = 1;
/** @limit kvstore: all writes queued for the log | further writes get `TRYAGAIN` */
const MAX_QUEUED_BYTES = 128 * 1024 * 1024;

/** The estimated size of a plan's writes. Most scripts write less; a batch ends early if they write more. */
const PLAN_BYTES = 1024;

/** An empty plan, which starts a batch so that blocked clients are served. */
const SERVE_BLOCKED_CLIENTS: QueuedWrite = {
  operations: () => [],
  sizeBytes: 0,
  proposal: { acknowledged() {}, failed() {} },
};

type ProposerLog = Pick<ReplicatedLog, "propose" | "readBarrier" | "isReplaying">;
type ProposerStore = Pick<
  Store,
  "timeMs" | "fill" | "use" | "flush" | "maxOperations" | "reader" | "freezeClock" | "scratch" | "stagedScratch"
> &
  Pick<Store, "clockMs" | "flushMs" | "version" | "tellsNew" | "setPrepared">;

export class Proposer {
  /** Supplies evictions. Called before each ordinary batch, when all earlier batches are applied. */
  takePriorityWrite: (() => PriorityWrite | undefined) | undefined;
  /** Supplies the bytes of changes at which a batch ends. A short command, such as COPY, may add many. */
  maxGrowthBytes: (() => number) | undefined;
  /** Supplies a cheap write that must be applied before this long one begins. Called until it returns undefined. */
  takePrerequisite: ((long: QueuedLongWrite) => PlannedWrite | undefined) | undefined;
  readonly #log: ProposerLog;
  readonly #now: () => number;
  readonly #store: ProposerStore;
  readonly #query: Query;
  readonly #limits: WorkLimits;
  readonly #longWrites: Pick<LongWrites, "prepareEntry" | "runIn">;
  readonly #blockedClients: BlockedClients | undefined;
  #queue: QueuedWrite[] = [];
  #queuedBytes = 0;
  #deferredBytes = 0;
  #pendingLong: QueuedLongWrite | undefined;
  #hasLongWrite = false;
  #batchesInFlight = 0;
  #batchInFlight: readonly PlannedWrite[] = [];
  #isScheduled = false;
  #batchStartedAt = 0;
  #fillBeforeBatch = 0;
  readonly #commitDelay = new GroupCommitDelay();
  #commitDelayTimer: NodeJS.Timeout | undefined;

  constructor(
    log: ProposerLog,
    store: ProposerStore,
    query: Query,
    limits: WorkLimits,
    longWrites: Pick<LongWrites, "prepareEntry" | "runIn">,
    blockedClients?: BlockedClients,
    now: () => number = () => store.clockMs(),
  ) {
    this.#log = log;
    this.#store = store;
    this.#query = query;
    this.#limits = limits;
    this.#longWrites = longWrites;
    this.#blockedClients = blockedClients;
    this.#now = () => Math.max(now(), store.timeMs);
  }

  /** Whether the batch in flight is a long write. If so, the caller must report its changes to the blocked clients. */
  get hasLongWrite(): boolean {
    return this.#hasLongWrite;
  }

  propose(operations: readonly Operation[] | Plan, proposal: Proposal): void {
    let sizeBytes = proposal.hasReads ? PLAN_BYTES : 0;
    if (typeof operations === "function") sizeBytes = PLAN_BYTES;
    else for (const operation of operations) sizeBytes += operationSize(operation);
    const backlogBytes = this.#queuedBytes + this.#deferredBytes;
    if (backlogBytes > 0 && backlogBytes + sizeBytes > MAX_QUEUED_BYTES) {
      proposal.failed(new LeaseLogError("overloaded", `${this.#queue.length} clients' writes are waiting already`));
      return;
    }
    const queued = { operations, sizeBytes, proposal };
    const hasManyArgs = typeof operations !== "function" && operations.some(this.#hasManyArgs);
    if (hasManyArgs && this.#store.use.pendingBytes > THROTTLE_PENDING_BYTES) void this.#enqueueAfterFlush(queued);
    else this.#enqueue(queued);
  }

  readonly #hasManyArgs = (operation: Operation): boolean => hasManyArguments(operation, this.#limits);

  #enqueue(queued: QueuedWrite): void {
    this.#commitDelay.arrived(performance.now());
    this.#queue.push(queued);
    this.#queuedBytes += queued.sizeBytes;
    this.#schedule();
  }

  /** Holds back a write with many arguments. If such writes filled the store's buffer, everyone would wait for LMDB. */
  async #enqueueAfterFlush(queued: QueuedWrite): Promise<void> {
    this.#deferredBytes += queued.sizeBytes;
    await this.#store.flush().catch(() => {});
    this.#deferredBytes -= queued.sizeBytes;
    this.#enqueue(queued);
  }

  /** Runs the plan as the next batch, alone. Only call this from a plan's `failed`, so that at most one is pending. */
  proposeLong(plan: LongPlan, proposal: Proposal): void {
    this.#pendingLong = { work: plan, proposal };
    this.#schedule();
  }

  refuseWaiting(reason: unknown): void {
    const queued = this.#queue;
    this.#queue = [];
    this.#queuedBytes = 0;
    for (const { proposal } of queued) proposal.failed(reason);
  }

  #schedule(): void {
    if (this.#isScheduled || this.#batchesInFlight >= MAX_BATCHES_IN_FLIGHT) return;
    this.#isScheduled = true;
    setImmediate(() => {
      this.#isScheduled = false;
      this.#sendWhenReady();
    });
  }

  /** Begins the next batch, unless it has room and waits for more writes. */
  #sendWhenReady(): void {
    if (this.#batchesInFlight >= MAX_BATCHES_IN_FLIGHT || this.#queue.length === 0) {
      this.#send();
      return;
    }
    const isFull = this.#pendingLong !== undefined || this.#queuedBytes >= MAX_ENTRY_BYTES;
    const leftMs = isFull ? 0 : this.#commitDelay.leftMs(this.#queue.length, performance.now());
    const hasWaited = this.#commitDelayTimer !== undefined;
    clearTimeout(this.#commitDelayTimer);
    // Timers run before sockets are read. `#schedule` lets the writes in that have arrived meanwhile.
    this.#commitDelayTimer = leftMs > 0 ? setTimeout(() => this.#schedule(), Math.ceil(leftMs)) : undefined;
    if (leftMs > 0) return;
    if (hasWaited && !isFull) this.#commitDelay.waited(this.#queue.length, performance.now());
    this.#send();
  }

  /** Who proposed the operation at this index of the entry that is being applied. */
  authorAt(index: number): object | undefined {
    let left = index;
    for (const { operations, proposal } of this.#batchInFlight) {
      if (left < operations.length) return proposal.author;
      left -= operations.length;
    }
    return undefined;
  }

  #send(): void {
    while ((this.#queue.length > 0 || this.#pendingLong) && this.#batchesInFlight < MAX_BATCHES_IN_FLIGHT) {
      this.#fillBeforeBatch = this.#store.fill;
      const priority = this.#pendingLong ? undefined : this.takePriorityWrite?.();
      const taken = this.#pendingLong || priority?.needsOwnBatch ? [] : this.#takeBatch();
      const batch = withoutDelayed(priority ? [priority, ...taken] : taken, this.#log, (item) => this.#enqueue(item));
      if (this.#pendingLong) this.#sendLong(this.#pendingLong);
      else if (batch.length > 0) this.#sendOrdinary(batch);
    }
  }

  #sendLong(long: QueuedLongWrite): void {
    this.#batchesInFlight++;
    const now = this.#now();
    const prerequisite = this.takePrerequisite?.(long);
    if (prerequisite) {
      this.#proposeBatch([prerequisite], now);
      return;
    }
    const { work, proposal } = long;
    this.#pendingLong = undefined;
    // Freeze the clock: reads are ordered before this write, so none may see a key expire whose TTL it extends.
    this.#store.freezeClock(now);
    if (typeof work === "function") this.#sendLongPlan(work, proposal, now);
    else this.#sendLongWrite({ operations: [work], proposal }, now, proposal.respVersion ?? "values");
  }

  #sendLongWrite({ operations, proposal }: PlannedWrite, now: number, replyMode: ReplyMode): void {
    for (const operation of operations) operation.setTime?.(now);
    const marked: PlannedWrite = {
      operations: [LONG_MARK, ...operations],
      proposal: {
        ...proposal,
        acknowledged: (replies) => proposal.acknowledged(replies, 1, operations.length),
        failed: (error) => refuse(proposal, error),
      },
    };
    this.#batchInFlight = [marked];
    this.#batchStartedAt = performance.now();
    this.#hasLongWrite = true;
    const done = this.#longWrites.prepareEntry(now, marked.operations, replyMode);
    this.#settleWhenDone(this.#batchInFlight, done.then(this.#append));
  }

  #sendLongPlan(plan: LongPlan, proposal: Proposal, now: number): void {
    const dryRun = this.#newDryRun(now);
    const run: Offload["run"] = (operation, version) => this.#longWrites.runIn(dryRun, operation, version);
    plan(dryRun.space, now, { isLong: (operation) => dryRun.isLong(operation), run }).then(
      (operations) => {
        if (dryRun.areLong(operations)) return this.#sendLongWrite({ operations, proposal }, now, "none");
        const batch: PlannedWrite[] = [{ operations, proposal }];
        dryRun.begin();
        if (this.#blockedClients?.serve(dryRun.space, now, batch) === false) this.#blockedClients.serveLater();
        this.#proposeBatch(batch, now);
      },
      (error: unknown) => this.#failed([{ operations: [], proposal }], error),
    );
  }

  /** As many proposals as fit into one entry, but at least one. */
  #takeBatch(): readonly QueuedWrite[] {
    const count = batchLength(this.#queue, this.#maxOperations);
    for (let i = 0; i < count; i++) this.#queuedBytes -= (this.#queue[i] as QueuedWrite).sizeBytes;
    if (count < this.#queue.length) return this.#queue.splice(0, count);
    const all = this.#queue;
    this.#queue = [];
    return all;
  }

  get #maxOperations(): number {
    return Math.min(MAX_ENTRY_OPERATIONS, this.#store.maxOperations);
  }

  #sendOrdinary(queued: readonly QueuedWrite[]): void {
    const lastToDryRun = this.#isCheap(queued) ? queued.findLastIndex(this.#needsDryRun) : queued.length - 1;
    const now = this.#now();
    for (const { operations } of queued)
      if (typeof operations !== "function") for (const operation of operations) operation.setTime?.(now);
    const [batch, peakBytes, record] =
      lastToDryRun < 0 ? [queued as readonly PlannedWrite[], 0] : this.#dryRunBatch(queued, lastToDryRun, now);
    reportGarbage(peakBytes);
    this.#batchesInFlight++;
    this.#proposeBatch(batch, now, record);
  }

  #proposeBatch(batch: readonly PlannedWrite[], now: number, record?: DryRunRecord): void {
    const operations: Operation[] = [];
    // `flatMap` takes fifteen times as long.
    for (const item of batch) for (const operation of item.operations) operations.push(operation);
    this.#batchInFlight = batch;
    this.#batchStartedAt = performance.now();
    const entry = operations.length > 0 ? encodeEntry(now, operations) : undefined;
    const recorded = entry && record?.entryFor(entry, operations);
    if (recorded) this.#store.setPrepared(recorded);
    // If the plans only read, nothing is logged. The read barrier confirms that this member is still the primary.
    this.#settleWhenDone(batch, entry ? this.#append(entry) : this.#log.readBarrier().then(() => []));
  }

  readonly #append = (entry: Buffer): Promise<unknown> => this.#log.propose(entry, { isGathered: true });

  #settleWhenDone(batch: readonly PlannedWrite[], done: Promise<unknown>): void {
    done.then(
      (replies) => this.#acknowledged(batch, replies as readonly Reply[]),
      (error: unknown) => this.#failed(batch, error),
    );
  }

  /** Whether a dry run is needed: for a plan, reads or WATCH, or because a client is blocked on one of the keys. */
  readonly #needsDryRun = (item: QueuedWrite): boolean =>
    readsData(item) || this.#blockedClients?.mayUnblock(item.operations as readonly Operation[]) === true;

  /** Whether the estimated cost of all operations is low enough to skip the dry run. A plan's cost is unknown. */
  #isCheap(queued: readonly QueuedWrite[]): boolean {
    const estimate = new CostEstimate(this.#store.reader(), this.#limits.maxBytes * ENTRY_SHARE);
    for (const { operations, proposal } of queued) {
      if (typeof operations === "function" || proposal.hasReads) return false;
      for (const operation of operations)
        if (this.#hasManyArgs(operation) || !estimate.add(operation) || !estimate.isReliable) return false;
    }
    return !this.maxGrowthBytes || estimate.paddingBytes <= this.maxGrowthBytes();
  }

  #dryRunBatch(
    queued: readonly QueuedWrite[],
    lastToDryRun: number,
    now: number,
  ): [batch: readonly PlannedWrite[], peakBytes: number, record: DryRunRecord | undefined] {
    const dryRun = this.#newDryRun(now);
    if (this.maxGrowthBytes) dryRun.maxChangedBytes = this.maxGrowthBytes();
    const record = dryRun.record(this.#store);
    const defer = (work: Operation, proposal: Proposal): void => {
      this.#pendingLong = { work, proposal };
    };
    const planning = { dryRun, blockedClients: this.#blockedClients, now, maxOperations: this.#maxOperations, defer };
    const { batch, rest } = planBatch(queued, lastToDryRun, planning);
    if (rest.length > 0) this.#requeue(rest);
    return [batch, dryRun.peakBytes, record.isUsable ? record : undefined];
  }

  #newDryRun(now: number): DryRun {
    const dryRun = new DryRun(this.#store, this.#query, this.#limits, now);
    dryRun.space.onChange = this.#blockedClients?.touched;
    return dryRun;
  }

  #requeue(queued: readonly QueuedWrite[]): void {
    this.#queue = [...queued, ...this.#queue];
    for (const { sizeBytes } of queued) this.#queuedBytes += sizeBytes;
  }

  #acknowledged(batch: readonly PlannedWrite[], replies: readonly Reply[]): void {
    // Some clients write again as soon as they are answered.
    const queued = this.#queue.length;
    if (replies.length > 0) this.#commitDelay.committed(performance.now() - this.#batchStartedAt);
    let first = 0;
    for (const { operations, proposal } of batch) {
      proposal.acknowledged(replies, first, operations.length);
      first += operations.length;
    }
    this.#endBatch(queued);
  }

  #failed(batch: readonly PlannedWrite[], error: unknown): void {
    const queued = this.#queue.length;
    for (const { proposal } of batch) proposal.failed(error);
    this.#endBatch(queued);
  }

  /**
   * The next batch leaves one turn of the event loop after the replies, and then waits for the clients that have just
   * been answered (group-commit-delay.ts). Disk and replicas are idle meanwhile. But most of a write's cost is its
   * share of the batch, so fewer and larger batches are faster.
   */
  #endBatch(queued: number): void {
    const answered = this.#batchInFlight.reduce((count, { proposal }) => count + (proposal.isPart ? 0 : 1), 0);
    this.#commitDelay.ended(answered, queued, performance.now());
    this.#batchInFlight = [];
    this.#store.freezeClock();
    if (this.#hasLongWrite && this.#blockedClients?.hasReadyKeys()) this.#requeue([SERVE_BLOCKED_CLIENTS]);
    this.#hasLongWrite = false;
    const addedFill = this.#store.fill - this.#fillBeforeBatch;
    setImmediate(() => setImmediate(() => this.#throttleNextBatch(addedFill, performance.now())));
  }

  #throttleNextBatch(addedFill: number, since: number): void {
    const leftMs = since + pauseMsAfter(addedFill, this.#store.fill, this.#store.flushMs) - performance.now();
    // No timer is shorter than a millisecond.
    if (leftMs >= 1) {
      setTimeout(() => this.#throttleNextBatch(addedFill, since), Math.min(leftMs, THROTTLE_POLL_MS)).unref();
      return;
    }
    this.#batchesInFlight--;
    this.#sendWhenReady();
  }
}
