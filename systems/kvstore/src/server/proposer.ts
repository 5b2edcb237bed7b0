/**
 * Group commit: batches the writes of all clients into log entries, so that many writes share one checksum, one disk
 * write and one message per replica. A batch contains the writes that arrive in one turn of the event loop, or while
 * the previous entry is under way. So the busier the log is, the larger its entries are and the less each write costs.
 * Commands that read before they write ("plans", such as scripts) are dry-run first (planning.ts). A plan or write that
 * is too slow for the event loop ("long") runs asynchronously, in a batch of its own.
 */
import { LeaseLogError, type ReplicatedLog } from "@coracle/lease-log";
import type { Reply } from "../reply.ts";
import { DryRun, ENTRY_SHARE } from "../store/dry-run.ts";
import { encodeEntry, type Operation, operationSize } from "../store/entry.ts";
import { CostEstimate, hasManyArguments } from "../store/estimate.ts";
import { reportGarbage } from "../store/garbage.ts";
import type { WorkLimits } from "../store/meter.ts";
import type { Query } from "../store/operations.ts";
import { LONG_MARK } from "../store/prepared.ts";
import type { Store } from "../store/store.ts";
import { GroupCommitDelay } from "./group-commit-delay.ts";
import { MAX_ENTRY_BYTES, planBatch, refuse, withoutDelayed } from "./planning.ts";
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

const MAX_ENTRY_OPERATIONS = 4096;
/** Batches are throttled once this fraction of the store's write buffer is in use. */
export const THROTTLE_FILL = 0.5;
const MAX_PAUSE_MS = 10;
/** With more changes than this waiting to be flushed to LMDB, a write with very many arguments waits for the flush. */
const THROTTLE_PENDING_BYTES = 16 * 1024 * 1024;
const MAX_BATCHES_IN_FLIGHT = 1;
/** The maximum size of the queue. Further writes are refused. */
const MAX_WAITING_BYTES = 128 * 1024 * 1024;

/** The estimated size of a plan's writes. Most scripts write less; a batch ends early if they write more. */
const PLAN_BYTES = 1024;

/** An empty plan, which starts a batch so that blocked clients are served. */
const SERVE_BLOCKED_CLIENTS: QueuedWrite = {
  operations: () => [],
  sizeBytes: 0,
  proposal: { acknowledged() {}, failed() {} },
};

type ProposerStore = Pick<
  Store,
  "timeMs" | "fill" | "use" | "flush" | "maxOperations" | "reader" | "freezeClock" | "scratch" | "stagedScratch"
>;

export class Proposer {
  /** Supplies evictions. Called before each ordinary batch, when all earlier batches are applied. */
  takePriorityWrite: (() => PriorityWrite | undefined) | undefined;
  readonly #log: Pick<ReplicatedLog, "propose" | "readBarrier">;
  readonly #now: () => number;
  readonly #store: ProposerStore;
  readonly #query: Query;
  readonly #limits: WorkLimits;
  readonly #longWrites: Pick<LongWrites, "prepareEntry" | "runIn">;
  readonly #blockedClients: BlockedClients | undefined;
  #waiting: QueuedWrite[] = [];
  #waitingBytes = 0;
  #deferredBytes = 0;
  #pendingLong: QueuedLongWrite | undefined;
  #hasLongWrite = false;
  #batchesInFlight = 0;
  #batchInFlight: readonly PlannedWrite[] = [];
  #isScheduled = false;
  #startedAt = 0;
  readonly #commitDelay = new GroupCommitDelay();
  /** Runs while the next batch waits for more writes. */
  #commitDelayTimer: NodeJS.Timeout | undefined;

  constructor(
    log: Pick<ReplicatedLog, "propose" | "readBarrier">,
    store: ProposerStore,
    query: Query,
    limits: WorkLimits,
    longWrites: Pick<LongWrites, "prepareEntry" | "runIn">,
    blockedClients?: BlockedClients,
    now: () => number = Date.now,
  ) {
    this.#log = log;
    this.#store = store;
    this.#query = query;
    this.#limits = limits;
    this.#longWrites = longWrites;
    this.#blockedClients = blockedClients;
    this.#now = () => Math.max(now(), store.timeMs);
  }

  /** Whether the batch that is under way is a long write. Tell the blocked clients of its changes as it is applied. */
  get hasLongWrite(): boolean {
    return this.#hasLongWrite;
  }

  propose(operations: readonly Operation[] | Plan, proposal: Proposal): void {
    let sizeBytes = 0;
    if (typeof operations === "function") sizeBytes = PLAN_BYTES;
    else for (const operation of operations) sizeBytes += operationSize(operation);
    const heldBytes = this.#waitingBytes + this.#deferredBytes;
    if (heldBytes > 0 && heldBytes + sizeBytes > MAX_WAITING_BYTES) {
      proposal.failed(new LeaseLogError("overloaded", `${this.#waiting.length} clients' writes are waiting already`));
      return;
    }
    const waiting = { operations, sizeBytes, proposal };
    const hasManyArgs = typeof operations !== "function" && operations.some(this.#hasManyArgs);
    if (hasManyArgs && this.#store.use.pendingBytes > THROTTLE_PENDING_BYTES) void this.#enqueueAfterFlush(waiting);
    else this.#enqueue(waiting);
  }

  readonly #hasManyArgs = (operation: Operation): boolean => hasManyArguments(operation, this.#limits);

  #enqueue(waiting: QueuedWrite): void {
    this.#waiting.push(waiting);
    this.#waitingBytes += waiting.sizeBytes;
    this.#schedule();
  }

  /** Lets other writes go first. If writes with many arguments filled the store's buffer, all would wait for LMDB. */
  async #enqueueAfterFlush(waiting: QueuedWrite): Promise<void> {
    this.#deferredBytes += waiting.sizeBytes;
    await this.#store.flush().catch(() => {});
    this.#deferredBytes -= waiting.sizeBytes;
    this.#enqueue(waiting);
  }

  /** Runs the plan as the next batch, alone. Only call this from a plan's `failed`, so that at most one is pending. */
  proposeLong(plan: LongPlan, proposal: Proposal): void {
    this.#pendingLong = { work: plan, proposal };
    this.#schedule();
  }

  /** Fails all proposals that wait for a batch. */
  refuseWaiting(reason: unknown): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    this.#waitingBytes = 0;
    for (const { proposal } of waiting) proposal.failed(reason);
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
    if (this.#batchesInFlight >= MAX_BATCHES_IN_FLIGHT || this.#waiting.length === 0) {
      this.#send();
      return;
    }
    const isFull = this.#pendingLong !== undefined || this.#waitingBytes >= MAX_ENTRY_BYTES;
    const leftMs = isFull ? 0 : this.#commitDelay.leftMs(this.#waiting.length, performance.now());
    if (leftMs > 0) {
      this.#commitDelayTimer ??= setTimeout(() => this.#endCommitDelay(false), leftMs);
      return;
    }
    if (this.#commitDelayTimer) this.#endCommitDelay(true);
    else this.#send();
  }

  #endCommitDelay(isComplete: boolean): void {
    clearTimeout(this.#commitDelayTimer);
    this.#commitDelayTimer = undefined;
    this.#commitDelay.waited(isComplete);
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
    while ((this.#waiting.length > 0 || this.#pendingLong) && this.#batchesInFlight < MAX_BATCHES_IN_FLIGHT) {
      const priority = this.#pendingLong ? undefined : this.takePriorityWrite?.();
      const taken = this.#pendingLong || priority?.needsOwnBatch ? [] : this.#takeBatch();
      const batch = withoutDelayed(priority ? [priority, ...taken] : taken, (item) => this.#enqueue(item));
      if (this.#pendingLong) this.#sendLong(this.#pendingLong);
      else if (batch.length > 0) this.#sendOrdinary(batch);
    }
  }

  #sendLong({ work, proposal }: QueuedLongWrite): void {
    this.#pendingLong = undefined;
    this.#batchesInFlight++;
    const now = this.#now();
    // Stop expiry. Reads are ordered before this write, so none may see a key expire that the write then renews.
    this.#store.freezeClock(now);
    if (typeof work === "function") this.#sendLongPlan(work, proposal, now);
    else this.#sendLongWrite({ operations: [work], proposal }, now, proposal.respVersion ?? "values");
  }

  #sendLongWrite({ operations, proposal }: PlannedWrite, now: number, answers: ReplyMode): void {
    const marked: PlannedWrite = {
      operations: [LONG_MARK, ...operations],
      proposal: {
        ...proposal,
        acknowledged: (replies) => proposal.acknowledged(replies, 1, operations.length),
        failed: (error) => refuse(proposal, error),
      },
    };
    this.#batchInFlight = [marked];
    this.#startedAt = performance.now();
    this.#hasLongWrite = true;
    const done = this.#longWrites.prepareEntry(now, marked.operations, answers);
    this.#await(this.#batchInFlight, done.then(this.#propose));
  }

  #sendLongPlan(plan: LongPlan, proposal: Proposal, now: number): void {
    const dryRun = this.#dryRun(now);
    const run: Offload["run"] = (operation, version) => this.#longWrites.runIn(dryRun, operation, version);
    plan(dryRun.space, now, { isLong: (operation) => dryRun.isLong(operation), run }).then(
      (operations) => {
        if (dryRun.areLong(operations)) return this.#sendLongWrite({ operations, proposal }, now, "none");
        const batch: PlannedWrite[] = [{ operations, proposal }];
        dryRun.begin();
        if (this.#blockedClients?.serve(dryRun.space, now, batch) === false) this.#blockedClients.serveLater();
        this.#commit(batch, now);
      },
      (error: unknown) => this.#failed([{ operations: [], proposal }], error),
    );
  }

  /** As many proposals as fit into one entry, but at least one. */
  #takeBatch(): readonly QueuedWrite[] {
    const maxOperations = this.#maxOperations;
    let [count, operations, sizeBytes] = [0, 0, 0];
    for (const item of this.#waiting) {
      operations += typeof item.operations === "function" ? 1 : item.operations.length;
      sizeBytes += item.sizeBytes;
      if (count > 0 && (operations > maxOperations || sizeBytes > MAX_ENTRY_BYTES)) break;
      count++;
      this.#waitingBytes -= item.sizeBytes;
      if (item.proposal.endsBatch) break;
    }
    if (count < this.#waiting.length) return this.#waiting.splice(0, count);
    const all = this.#waiting;
    this.#waiting = [];
    return all;
  }

  get #maxOperations(): number {
    return Math.min(MAX_ENTRY_OPERATIONS, this.#store.maxOperations);
  }

  #sendOrdinary(waiting: readonly QueuedWrite[]): void {
    const last = this.#isCheap(waiting) ? waiting.findLastIndex(this.#needsDryRun) : waiting.length - 1;
    const now = this.#now();
    const [batch, peakBytes] = last < 0 ? [waiting as readonly PlannedWrite[], 0] : this.#plan(waiting, last, now);
    reportGarbage(peakBytes);
    this.#batchesInFlight++;
    this.#commit(batch, now);
  }

  #commit(batch: readonly PlannedWrite[], now: number): void {
    const operations: Operation[] = [];
    // `flatMap` takes fifteen times as long.
    for (const item of batch) for (const operation of item.operations) operations.push(operation);
    this.#batchInFlight = batch;
    this.#startedAt = performance.now();
    // If the plans only read, the replies are valid if this member is still the primary.
    const done =
      operations.length === 0 ? this.#log.readBarrier().then(() => []) : this.#propose(encodeEntry(now, operations));
    this.#await(batch, done);
  }

  readonly #propose = (entry: Buffer): Promise<unknown> => this.#log.propose(entry, { isGathered: true });

  #await(batch: readonly PlannedWrite[], done: Promise<unknown>): void {
    done.then(
      (replies) => this.#acknowledged(batch, replies as readonly Reply[]),
      (error: unknown) => this.#failed(batch, error),
    );
  }

  /** Whether a dry run is needed: for a plan, for WATCH, or because a client is blocked on one of the keys. */
  readonly #needsDryRun = ({ operations, proposal }: QueuedWrite): boolean =>
    typeof operations === "function" ||
    proposal.isCancelled !== undefined ||
    this.#blockedClients?.mayUnblock(operations) === true;

  /** Whether the estimated cost of all operations is low enough to skip the dry run. A plan's cost is unknown. */
  #isCheap(waiting: readonly QueuedWrite[]): boolean {
    const estimate = new CostEstimate(this.#store.reader(), this.#limits.maxBytes * ENTRY_SHARE);
    for (const { operations } of waiting) {
      if (typeof operations === "function") return false;
      for (const operation of operations) if (this.#hasManyArgs(operation) || !estimate.add(operation)) return false;
    }
    return true;
  }

  #plan(
    waiting: readonly QueuedWrite[],
    last: number,
    now: number,
  ): [batch: readonly PlannedWrite[], peakBytes: number] {
    const dryRun = this.#dryRun(now);
    const defer = (work: Operation, proposal: Proposal): void => {
      this.#pendingLong = { work, proposal };
    };
    const planning = { dryRun, blockedClients: this.#blockedClients, now, maxOperations: this.#maxOperations, defer };
    const { batch, rest } = planBatch(waiting, last, planning);
    if (rest.length > 0) this.#requeue(rest);
    return [batch, dryRun.peakBytes];
  }

  #dryRun(now: number): DryRun {
    const dryRun = new DryRun(this.#store, this.#query, this.#limits, now);
    dryRun.space.onChange = this.#blockedClients?.touched;
    return dryRun;
  }

  #requeue(waiting: readonly QueuedWrite[]): void {
    this.#waiting = [...waiting, ...this.#waiting];
    for (const { sizeBytes } of waiting) this.#waitingBytes += sizeBytes;
  }

  #acknowledged(batch: readonly PlannedWrite[], replies: readonly Reply[]): void {
    const writers = this.#writerCount;
    let first = 0;
    for (const { operations, proposal } of batch) {
      proposal.acknowledged(replies, first, operations.length);
      first += operations.length;
    }
    this.#endBatch(writers);
  }

  #failed(batch: readonly PlannedWrite[], error: unknown): void {
    const writers = this.#writerCount;
    for (const { proposal } of batch) proposal.failed(error);
    this.#endBatch(writers);
  }

  /** How many clients are writing. Read this before they are answered, because some then write again at once. */
  get #writerCount(): number {
    return this.#batchInFlight.length + this.#waiting.length;
  }

  /**
   * The next batch leaves one turn of the event loop after the replies, and then waits for the clients that have just
   * been answered (group-commit-delay.ts). Disk and replicas are idle meanwhile. But most of a write's cost is its
   * share of the batch, so fewer and larger batches are faster (bench/results/kvstore.md).
   */
  #endBatch(writers: number): void {
    this.#commitDelay.ended(writers, this.#startedAt, performance.now());
    this.#batchInFlight = [];
    this.#store.freezeClock();
    if (this.#hasLongWrite && this.#blockedClients?.hasReadyKeys()) this.#requeue([SERVE_BLOCKED_CLIENTS]);
    this.#hasLongWrite = false;
    setImmediate(() => setImmediate(() => this.#nextBatch()));
  }

  /** Backpressure from LMDB: the fuller the store's write buffer, the longer the delay. If it is full, wait. */
  #nextBatch(): void {
    const { fill } = this.#store;
    if (fill >= 1) setTimeout(() => this.#nextBatch(), MAX_PAUSE_MS).unref();
    else if (fill > THROTTLE_FILL)
      setTimeout(() => this.#release(), (MAX_PAUSE_MS * (fill - THROTTLE_FILL)) / (1 - THROTTLE_FILL)).unref();
    else this.#release();
  }

  #release(): void {
    this.#batchesInFlight--;
    this.#sendWhenReady();
  }
}
