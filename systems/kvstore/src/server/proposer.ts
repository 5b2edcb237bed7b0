/**
 * Gathers the writes of all clients into log entries, so that many writes share one checksum, one disk write and one
 * message per replica. A round contains the writes that arrive in one turn of the event loop, or while the previous
 * entry is under way. So the busier the log is, the larger its entries are and the less each write costs.
 */
import { LeaseLogError, type ReplicatedLog } from "@coracle/lease-log";
import type { Reply } from "../reply.ts";
import { type DecodedOperation, encodeEntry, type Operation, operationSize } from "../store/entry.ts";
import type { Keyspace } from "../store/keyspace.ts";
import { type Query, runOperation } from "../store/operations.ts";
import type { Store } from "../store/store.ts";
import { Gathering } from "./gathering.ts";

const MAX_ENTRY_BYTES = 256 * 1024;
const MAX_ENTRY_OPERATIONS = 4096;
/** Up to this fill of the store's buffer, rounds follow each other without a pause. */
const EASY_FILL = 0.5;
const MAX_PAUSE_MS = 10;
/** The most entries under way at once. */
const MAX_ROUNDS = 1;
/** The most bytes of operations that may wait for a round. Further ones are refused. */
const MAX_WAITING_BYTES = 128 * 1024 * 1024;

/** Receives the outcome of its operations: `count` answers from `first` on in `replies`, or the log's error. */
export interface Proposal {
  /** Who proposed the operations, so that others can be told whose change it was. */
  readonly author?: object;
  /** Asked when the operations' turn has come, after all writes before them. If it returns true, none of them runs. */
  readonly isCalledOff?: (() => boolean) | undefined;
  acknowledged(replies: readonly Reply[], first: number, count: number): void;
  failed(error: unknown): void;
}

/**
 * Decides what to write when its turn has come. `space` is the data as it will be then. The plan must make its changes
 * to `space` too, and return operations that make the same ones.
 */
export type Plan = (space: Keyspace, now: number) => readonly Operation[];

/** A plan that takes long. Other work runs meanwhile, but no other round, so `space` stays valid. */
export type LongPlan = (space: Keyspace, now: number) => Promise<readonly Operation[]>;

interface Waiting {
  readonly operations: readonly Operation[] | Plan;
  readonly sizeBytes: number;
  readonly proposal: Proposal;
}

interface LongWaiting {
  readonly plan: LongPlan;
  readonly proposal: Proposal;
}

export interface Planned {
  readonly operations: readonly Operation[];
  readonly proposal: Proposal;
}

/** Clients that wait for the writes of others, and are served in the same round. */
export interface Followers {
  /** Whether somebody may be waiting for a key that these operations write. */
  concerns(operations: readonly Operation[]): boolean;
  /** Called for each key that changes while a round is planned; without a key, all have changed. */
  touched(key: Uint8Array | undefined, isGone: boolean): void;
  /**
   * Serves the waiting clients from the present data and adds their operations to the round. Returns false if `space`
   * can no longer be used.
   */
  follow(space: Keyspace, now: number, round: Planned[]): boolean;
}

/**
 * The assumed size of what a plan will write, for filling a round. Most scripts write less. A round ends early if its
 * plans have written more.
 */
const PLAN_BYTES = 1024;
/**
 * Once the plans of a round have taken this long, the others wait for the next round, because no client is served
 * meanwhile.
 */
const PLANNING_MS = 20;

export class Proposer {
  readonly #log: Pick<ReplicatedLog, "propose" | "readBarrier">;
  readonly #now: () => number;
  readonly #store: Pick<Store, "fill" | "maxOperations" | "scratch">;
  readonly #query: Query;
  readonly #followers: Followers | undefined;
  #waiting: Waiting[] = [];
  #waitingBytes = 0;
  #long: LongWaiting | undefined;
  #rounds = 0;
  /** The round that is under way. */
  #sent: readonly Planned[] = [];
  #isScheduled = false;
  #startedAt = 0;
  readonly #gathering = new Gathering();
  /** Runs while the next round waits for more writes. */
  #gatherTimer: NodeJS.Timeout | undefined;

  constructor(
    log: Pick<ReplicatedLog, "propose" | "readBarrier">,
    store: Pick<Store, "fill" | "maxOperations" | "scratch">,
    query: Query,
    followers?: Followers,
    now: () => number = Date.now,
  ) {
    this.#log = log;
    this.#store = store;
    this.#query = query;
    this.#followers = followers;
    this.#now = now;
  }

  propose(operations: readonly Operation[] | Plan, proposal: Proposal): void {
    let sizeBytes = 0;
    if (typeof operations === "function") sizeBytes = PLAN_BYTES;
    else for (const operation of operations) sizeBytes += operationSize(operation);
    if (this.#waitingBytes > 0 && this.#waitingBytes + sizeBytes > MAX_WAITING_BYTES) {
      proposal.failed(new LeaseLogError("overloaded", `${this.#waiting.length} clients' writes are waiting already`));
      return;
    }
    this.#waiting.push({ operations, sizeBytes, proposal });
    this.#waitingBytes += sizeBytes;
    this.#schedule();
  }

  /**
   * Gives the plan the next round alone. Only call this while a plan is being told that it has failed, so that there is
   * only one long plan.
   */
  proposeLong(plan: LongPlan, proposal: Proposal): void {
    this.#long = { plan, proposal };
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
      this.#sendGathered();
    });
  }

  /** Begins the next round, unless it has room and waits for more writes. */
  #sendGathered(): void {
    if (this.#rounds >= MAX_ROUNDS || this.#waiting.length === 0) {
      this.#send();
      return;
    }
    const isFull = this.#long !== undefined || this.#waitingBytes >= MAX_ENTRY_BYTES;
    const leftMs = isFull ? 0 : this.#gathering.leftMs(this.#waiting.length, performance.now());
    if (leftMs > 0) {
      this.#gatherTimer ??= setTimeout(() => this.#endGathering(false), leftMs);
      return;
    }
    if (this.#gatherTimer) this.#endGathering(true);
    else this.#send();
  }

  #endGathering(isComplete: boolean): void {
    clearTimeout(this.#gatherTimer);
    this.#gatherTimer = undefined;
    this.#gathering.waited(isComplete);
    this.#send();
  }

  /** Who proposed the operation at this place of the entry that is being applied. */
  authorAt(place: number): object | undefined {
    let left = place;
    for (const { operations, proposal } of this.#sent) {
      if (left < operations.length) return proposal.author;
      left -= operations.length;
    }
    return undefined;
  }

  #send(): void {
    while ((this.#waiting.length > 0 || this.#long) && this.#rounds < MAX_ROUNDS) {
      if (this.#long) this.#sendLong(this.#long);
      else this.#sendRound(this.#takeRound());
    }
  }

  #sendLong({ plan, proposal }: LongWaiting): void {
    this.#long = undefined;
    this.#rounds++;
    const now = this.#now();
    const space = this.#scratch(now);
    plan(space, now).then(
      (operations) => {
        const round: Planned[] = [{ operations, proposal }];
        this.#followers?.follow(space, now, round);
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
    const now = this.#now();
    const round = waiting.some(this.#isPlanned) ? this.#plan(waiting, now) : (waiting as readonly Planned[]);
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
    done.then(
      (replies) => this.#acknowledged(round, replies as readonly Reply[]),
      (error: unknown) => this.#failed(round, error),
    );
  }

  /**
   * Whether the proposal must run on scratch data first: it is a plan, it depends on the writes before it, or somebody
   * waits for what it writes.
   */
  readonly #isPlanned = ({ operations, proposal }: Waiting): boolean =>
    typeof operations === "function" ||
    proposal.isCalledOff !== undefined ||
    this.#followers?.concerns(operations) === true;

  /**
   * Runs the round on scratch data, where each plan sees the changes before it. Since no other round is under way,
   * nothing can change the data in between.
   */
  #plan(waiting: readonly Waiting[], now: number): readonly Planned[] {
    const space = this.#scratch(now);
    const followers = this.#followers;
    const last = waiting.findLastIndex(this.#isPlanned);
    const deadline = performance.now() + PLANNING_MS;
    const planned: Planned[] = [];
    let [count, sizeBytes] = [0, 0];
    for (const [index, item] of waiting.entries()) {
      const isPlan = typeof item.operations === "function";
      if (!isPlan && index > last) {
        planned.push(item as Planned);
        continue;
      }
      const first = planned.length;
      // A plan that failed may have left changes in `space` that will never be made.
      const isSpoilt = !this.#run(item, space, now, planned) || followers?.follow(space, now, planned) === false;
      // Plans may write much more than was assumed, and the log refuses entries that are too large.
      for (const { operations } of planned.slice(first)) {
        count += operations.length;
        for (const operation of operations) sizeBytes += operationSize(operation);
      }
      const isFull = sizeBytes >= MAX_ENTRY_BYTES || count >= this.#maxOperations;
      if (!isSpoilt && !isFull && (!isPlan || performance.now() < deadline)) continue;
      this.#putBack(waiting.slice(index + 1));
      break;
    }
    return planned;
  }

  #scratch(now: number): Keyspace {
    const space = this.#store.scratch(now);
    const followers = this.#followers;
    if (followers) space.onChange = (key, stored) => followers.touched(key, stored === undefined);
    return space;
  }

  /** Makes the changes to `space` and adds the proposal to the round. Returns false if the plan failed. */
  #run({ operations, proposal }: Waiting, space: Keyspace, now: number, planned: Planned[]): boolean {
    if (typeof operations !== "function") {
      const wanted = proposal.isCalledOff?.() ? [] : operations;
      for (const operation of wanted) runOperation(space, operation as DecodedOperation, this.#query);
      planned.push({ operations: wanted, proposal });
      return true;
    }
    try {
      planned.push({ operations: operations(space, now), proposal });
      return true;
    } catch (error) {
      proposal.failed(error);
      return false;
    }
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
   * been answered (gathering.ts). Disk and replicas are idle meanwhile. But most of a write's cost is its share of the
   * round, so fewer and larger rounds are faster (bench/results/kvstore.md).
   */
  #endRound(writers: number): void {
    this.#gathering.ended(writers, this.#startedAt, performance.now());
    this.#sent = [];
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
    this.#sendGathered();
  }
}
