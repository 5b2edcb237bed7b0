/**
 * Group commit: batches the writes of all clients into log entries, so that many writes share one checksum, one disk
 * write and one message per replica. A batch (a "round") contains the writes that arrive in one turn of the event loop,
 * or while the previous entry is under way. So the busier the log is, the larger its entries are and the less each
 * write costs.
 */
import { LeaseLogError, type ReplicatedLog } from "@coracle/lease-log";
import type { Reply } from "../reply.ts";
import { encodeEntry, type Operation, operationSize } from "../store/entry.ts";
import { Estimate, isWide } from "../store/estimate.ts";
import { dropped } from "../store/garbage.ts";
import type { WorkLimits } from "../store/meter.ts";
import type { Query } from "../store/operations.ts";
import { LONG_MARK } from "../store/prepared.ts";
import type { Store } from "../store/store.ts";
import { ENTRY_SHARE, Trial } from "../store/trial.ts";
import { GroupCommitDelay } from "./group-commit-delay.ts";
import { MAX_ENTRY_BYTES, planRound, refuse, withoutObstacles } from "./planning.ts";
import type {
  Followers,
  LongPlan,
  LongWaiting,
  Offload,
  Opening,
  Plan,
  Planned,
  Proposal,
  Waiting,
} from "./proposal.ts";
import type { LongWrites, Replies } from "./writes/long-writes.ts";

const MAX_ENTRY_OPERATIONS = 4096;
/** Up to this fill of the store's buffer, rounds follow each other without a pause. */
export const EASY_FILL = 0.5;
const MAX_PAUSE_MS = 10;
/** With more changes than this waiting to be flushed to LMDB, a write of very many words waits for them. */
const EASY_PENDING_BYTES = 16 * 1024 * 1024;
/** The most entries under way at once. */
const MAX_ROUNDS = 1;
/** The most bytes of operations that may wait for a round. Further ones are refused. */
const MAX_WAITING_BYTES = 128 * 1024 * 1024;

/**
 * The assumed size of what a plan will write, for filling a round. Most scripts write less. A round ends early if its
 * plans have written more.
 */
const PLAN_BYTES = 1024;

/** Writes nothing, but the clients that wait for keys are served behind it. */
const FOLLOWING: Waiting = { operations: () => [], sizeBytes: 0, proposal: { acknowledged() {}, failed() {} } };

type ProposerStore = Pick<
  Store,
  "fill" | "use" | "flush" | "maxOperations" | "reader" | "holdTime" | "scratch" | "stagedScratch"
>;

export class Proposer {
  /** Asked before each round of ordinary writes, when the store shows the data that the round will find. */
  open: (() => Opening | undefined) | undefined;
  readonly #log: Pick<ReplicatedLog, "propose" | "readBarrier">;
  readonly #now: () => number;
  readonly #store: ProposerStore;
  readonly #query: Query;
  readonly #limits: WorkLimits;
  readonly #longWrites: Pick<LongWrites, "attempt" | "runIn">;
  readonly #followers: Followers | undefined;
  #waiting: Waiting[] = [];
  #waitingBytes = 0;
  #asideBytes = 0;
  #long: LongWaiting | undefined;
  #hasLongWrite = false;
  #rounds = 0;
  /** The round that is under way. */
  #sent: readonly Planned[] = [];
  #isScheduled = false;
  #startedAt = 0;
  readonly #commitDelay = new GroupCommitDelay();
  /** Runs while the next round waits for more writes. */
  #gatherTimer: NodeJS.Timeout | undefined;

  constructor(
    log: Pick<ReplicatedLog, "propose" | "readBarrier">,
    store: ProposerStore,
    query: Query,
    limits: WorkLimits,
    longWrites: Pick<LongWrites, "attempt" | "runIn">,
    followers?: Followers,
    now: () => number = Date.now,
  ) {
    this.#log = log;
    this.#store = store;
    this.#query = query;
    this.#limits = limits;
    this.#longWrites = longWrites;
    this.#followers = followers;
    this.#now = now;
  }

  /** Whether the round that is under way is a long write. Tell the followers of its changes as it is applied. */
  get hasLongWrite(): boolean {
    return this.#hasLongWrite;
  }

  propose(operations: readonly Operation[] | Plan, proposal: Proposal): void {
    let sizeBytes = 0;
    if (typeof operations === "function") sizeBytes = PLAN_BYTES;
    else for (const operation of operations) sizeBytes += operationSize(operation);
    const heldBytes = this.#waitingBytes + this.#asideBytes;
    if (heldBytes > 0 && heldBytes + sizeBytes > MAX_WAITING_BYTES) {
      proposal.failed(new LeaseLogError("overloaded", `${this.#waiting.length} clients' writes are waiting already`));
      return;
    }
    const waiting = { operations, sizeBytes, proposal };
    const isAnyWide = typeof operations !== "function" && operations.some(this.#isWide);
    if (isAnyWide && this.#store.use.pendingBytes > EASY_PENDING_BYTES) void this.#enqueueAfterFlush(waiting);
    else this.#enqueue(waiting);
  }

  readonly #isWide = (operation: Operation): boolean => isWide(operation, this.#limits);

  #enqueue(waiting: Waiting): void {
    this.#waiting.push(waiting);
    this.#waitingBytes += waiting.sizeBytes;
    this.#schedule();
  }

  /** Others go first meanwhile. If wide writes filled the store's buffer, all writers would wait for the tree. */
  async #enqueueAfterFlush(waiting: Waiting): Promise<void> {
    this.#asideBytes += waiting.sizeBytes;
    await this.#store.flush().catch(() => {});
    this.#asideBytes -= waiting.sizeBytes;
    this.#enqueue(waiting);
  }

  /**
   * Gives the plan the next round alone. Only call this while a plan is being told that it has failed, so that there is
   * only one long plan.
   */
  proposeLong(plan: LongPlan, proposal: Proposal): void {
    this.#long = { work: plan, proposal };
    this.#schedule();
  }

  /** Fails all proposals that wait for a round. */
  refuseWaiting(reason: unknown): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    this.#waitingBytes = 0;
    for (const { proposal } of waiting) proposal.failed(reason);
  }

  #schedule(): void {
    if (this.#isScheduled || this.#rounds >= MAX_ROUNDS) return;
    this.#isScheduled = true;
    setImmediate(() => {
      this.#isScheduled = false;
      this.#sendBatch();
    });
  }

  /** Begins the next round, unless it has room and waits for more writes. */
  #sendBatch(): void {
    if (this.#rounds >= MAX_ROUNDS || this.#waiting.length === 0) {
      this.#send();
      return;
    }
    const isFull = this.#long !== undefined || this.#waitingBytes >= MAX_ENTRY_BYTES;
    const leftMs = isFull ? 0 : this.#commitDelay.leftMs(this.#waiting.length, performance.now());
    if (leftMs > 0) {
      this.#gatherTimer ??= setTimeout(() => this.#endCommitDelay(false), leftMs);
      return;
    }
    if (this.#gatherTimer) this.#endCommitDelay(true);
    else this.#send();
  }

  #endCommitDelay(isComplete: boolean): void {
    clearTimeout(this.#gatherTimer);
    this.#gatherTimer = undefined;
    this.#commitDelay.waited(isComplete);
    this.#send();
  }

  /** Who proposed the operation at this index of the entry that is being applied. */
  authorAt(index: number): object | undefined {
    let left = index;
    for (const { operations, proposal } of this.#sent) {
      if (left < operations.length) return proposal.author;
      left -= operations.length;
    }
    return undefined;
  }

  #send(): void {
    while ((this.#waiting.length > 0 || this.#long) && this.#rounds < MAX_ROUNDS) {
      const opening = this.#long ? undefined : this.open?.();
      const taken = this.#long || opening?.isAlone ? [] : this.#takeRound();
      const round = withoutObstacles(opening ? [opening, ...taken] : taken, (item) => this.#enqueue(item));
      if (this.#long) this.#sendLong(this.#long);
      else if (round.length > 0) this.#sendRound(round);
    }
  }

  #sendLong({ work, proposal }: LongWaiting): void {
    this.#long = undefined;
    this.#rounds++;
    const now = this.#now();
    // Reads come before this write. One that saw a key expire meanwhile would be contradicted if the write renews it.
    this.#store.holdTime(now);
    if (typeof work === "function") this.#sendLongPlan(work, proposal, now);
    else this.#sendLongWrite({ operations: [work], proposal }, now, proposal.respVersion ?? "values");
  }

  #sendLongWrite({ operations, proposal }: Planned, now: number, answers: Replies): void {
    const marked: Planned = {
      operations: [LONG_MARK, ...operations],
      proposal: {
        ...proposal,
        acknowledged: (replies) => proposal.acknowledged(replies, 1, operations.length),
        failed: (error) => refuse(proposal, error),
      },
    };
    const entry = encodeEntry(now, marked.operations);
    this.#sent = [marked];
    this.#startedAt = performance.now();
    this.#hasLongWrite = true;
    const done = this.#longWrites.attempt(entry, answers).then(() => this.#log.propose(entry, { isGathered: true }));
    this.#await(this.#sent, done);
  }

  #sendLongPlan(plan: LongPlan, proposal: Proposal, now: number): void {
    const trial = this.#trial(now);
    const aside: Offload = { isLong: (one) => trial.isLong(one), run: (one) => this.#longWrites.runIn(trial, one) };
    plan(trial.space, now, aside).then(
      (operations) => {
        if (trial.steps > (this.#limits.longSteps ?? Number.POSITIVE_INFINITY))
          return this.#sendLongWrite({ operations, proposal }, now, "none");
        const round: Planned[] = [{ operations, proposal }];
        trial.begin();
        if (this.#followers?.follow(trial.space, now, round) === false) this.#followers.followLater();
        this.#commit(round, now);
      },
      (error: unknown) => this.#failed([{ operations: [], proposal }], error),
    );
  }

  /** As many proposals as fit into one entry, but at least one. */
  #takeRound(): readonly Waiting[] {
    const maxOperations = this.#maxOperations;
    let [count, operations, sizeBytes] = [0, 0, 0];
    for (const item of this.#waiting) {
      operations += typeof item.operations === "function" ? 1 : item.operations.length;
      sizeBytes += item.sizeBytes;
      if (count > 0 && (operations > maxOperations || sizeBytes > MAX_ENTRY_BYTES)) break;
      count++;
      this.#waitingBytes -= item.sizeBytes;
      if (item.proposal.endsRound) break;
    }
    if (count < this.#waiting.length) return this.#waiting.splice(0, count);
    const all = this.#waiting;
    this.#waiting = [];
    return all;
  }

  get #maxOperations(): number {
    return Math.min(MAX_ENTRY_OPERATIONS, this.#store.maxOperations);
  }

  #sendRound(waiting: readonly Waiting[]): void {
    const last = this.#isCheap(waiting) ? waiting.findLastIndex(this.#isPlanned) : waiting.length - 1;
    const now = this.#now();
    const [round, peakBytes] = last < 0 ? [waiting as readonly Planned[], 0] : this.#plan(waiting, last, now);
    dropped(peakBytes);
    this.#rounds++;
    this.#commit(round, now);
  }

  #commit(round: readonly Planned[], now: number): void {
    const operations: Operation[] = [];
    // `flatMap` takes fifteen times as long.
    for (const item of round) for (const operation of item.operations) operations.push(operation);
    this.#sent = round;
    this.#startedAt = performance.now();
    // If the plans only read, the replies are valid if this member is still the primary.
    const done: Promise<unknown> =
      operations.length === 0
        ? this.#log.readBarrier().then(() => [])
        : this.#log.propose(encodeEntry(now, operations), { isGathered: true });
    this.#await(round, done);
  }

  #await(round: readonly Planned[], done: Promise<unknown>): void {
    done.then(
      (replies) => this.#acknowledged(round, replies as readonly Reply[]),
      (error: unknown) => this.#failed(round, error),
    );
  }

  /**
   * Whether the proposal must be dry-run first: it reads before it writes, like a script (a "plan"), it depends on the
   * writes before it, or somebody waits for what it writes.
   */
  readonly #isPlanned = ({ operations, proposal }: Waiting): boolean =>
    typeof operations === "function" ||
    proposal.isCalledOff !== undefined ||
    this.#followers?.concerns(operations) === true;

  /** Whether the operations are known to be cheap together. Nobody knows that of a plan. */
  #isCheap(waiting: readonly Waiting[]): boolean {
    const estimate = new Estimate(this.#store.reader(), this.#limits.maxBytes * ENTRY_SHARE);
    for (const { operations } of waiting) {
      if (typeof operations === "function") return false;
      for (const operation of operations) if (this.#isWide(operation) || !estimate.add(operation)) return false;
    }
    return true;
  }

  #plan(waiting: readonly Waiting[], last: number, now: number): [round: readonly Planned[], peakBytes: number] {
    const trial = this.#trial(now);
    const defer = (work: Operation, proposal: Proposal): void => {
      this.#long = { work, proposal };
    };
    const planning = { trial, followers: this.#followers, now, maxOperations: this.#maxOperations, defer };
    const { round, rest } = planRound(waiting, last, planning);
    if (rest.length > 0) this.#putBack(rest);
    return [round, trial.peakBytes];
  }

  #trial(now: number): Trial {
    const trial = new Trial(this.#store, this.#query, this.#limits, now);
    trial.space.onChange = this.#followers?.touched;
    return trial;
  }

  #putBack(waiting: readonly Waiting[]): void {
    this.#waiting = [...waiting, ...this.#waiting];
    for (const { sizeBytes } of waiting) this.#waitingBytes += sizeBytes;
  }

  #acknowledged(round: readonly Planned[], replies: readonly Reply[]): void {
    const writers = this.#writers;
    let first = 0;
    for (const { operations, proposal } of round) {
      proposal.acknowledged(replies, first, operations.length);
      first += operations.length;
    }
    this.#endRound(writers);
  }

  #failed(round: readonly Planned[], error: unknown): void {
    const writers = this.#writers;
    for (const { proposal } of round) proposal.failed(error);
    this.#endRound(writers);
  }

  /** How many clients are writing. Read this before they are answered, because some then write again at once. */
  get #writers(): number {
    return this.#sent.length + this.#waiting.length;
  }

  /**
   * The next round leaves one turn of the event loop after the replies, and then waits for the clients that have just
   * been answered (group-commit-delay.ts). Disk and replicas are idle meanwhile. But most of a write's cost is its share of the
   * round, so fewer and larger rounds are faster (bench/results/kvstore.md).
   */
  #endRound(writers: number): void {
    this.#commitDelay.ended(writers, this.#startedAt, performance.now());
    this.#sent = [];
    this.#store.holdTime();
    if (this.#hasLongWrite && this.#followers?.isDue()) this.#putBack([FOLLOWING]);
    this.#hasLongWrite = false;
    setImmediate(() => setImmediate(() => this.#nextRound()));
  }

  /**
   * If clients write faster than the tree can, each round is delayed: the less room there is, the longer. Without room,
   * no round is sent.
   */
  #nextRound(): void {
    const { fill } = this.#store;
    if (fill >= 1) setTimeout(() => this.#nextRound(), MAX_PAUSE_MS).unref();
    else if (fill > EASY_FILL)
      setTimeout(() => this.#release(), (MAX_PAUSE_MS * (fill - EASY_FILL)) / (1 - EASY_FILL)).unref();
    else this.#release();
  }

  #release(): void {
    this.#rounds--;
    this.#sendBatch();
  }
}
