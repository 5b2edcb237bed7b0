/**
 * Leader election on a Kubernetes Lease: one loop reads the Lease, asks `decide` what to do, and does it, one request
 * at a time. A term is one uninterrupted hold of the Lease; its epoch is a fencing token that grows with each term.
 *
 * Three rules make it safe whatever the network does:
 * 1. A term begins only with the acknowledged answer to a compare-and-swap, and its validity counts from before that
 *    request was sent.
 * 2. After a request with an unknown outcome, the Lease is read before anything else. If the write still lands late, it
 *    either fails because of its resourceVersion, or leaves a Lease in our name without a term. That Lease is then
 *    taken again with a new epoch.
 * 3. Every request has a deadline. A term ends by the clock alone, whether or not the loop makes progress.
 */
import { type PodClock, systemClock } from "../clock.ts";
import { ElectionError, messageOf } from "../errors.ts";
import { Listeners } from "../listeners.ts";
import { silentLogger } from "../logging/logger.ts";
import type { Logger } from "../logging/types.ts";
import { type AnnotationChange, PendingAnnotations } from "./annotations.ts";
import { withTimeout } from "./calls.ts";
import { type Action, type Decide, decide, type View } from "./decide.ts";
import { FastFailover } from "./fast-failover.ts";
import { watchLag } from "./lag.ts";
import { acquired, recordOf, renewed } from "./lease.ts";
import { LeaseHandle } from "./lease-handle.ts";
import type { ElectionOptions } from "./options.ts";
import { Sleeper } from "./sleeper.ts";
import { LiveTerm } from "./term.ts";
import { resolveTiming } from "./timing.ts";
import type {
  Candidacy,
  EarlyRules,
  Election,
  ElectionListener,
  ElectionState,
  ElectionTiming,
  LeaseRecord,
  Term,
} from "./types.ts";

/** Throws ElectionError `config` if the timing is not safe. */
export function createElection(options: ElectionOptions): Election {
  return new LeaseElection(options, decide);
}

/** Creates an election with another `decide`. Only for tests which prove that a wrong decision is caught. */
export function createElectionWith(options: ElectionOptions, decision: Decide): Election {
  return new LeaseElection(options, decision);
}

/** A holder retries at once after this many conflicts in a row, then pauses: another client keeps writing. */
const MAX_IMMEDIATE_RETRIES = 5;
const MAX_RELEASE_MS = 5_000;
/** Shortest pause after the `candidacy` callback has declined the Lease, because each attempt costs a read. */
const MIN_ABSTENTION_MS = 50;
/** For how many retry periods the old holder does not contend after a handover. Other pods wait only one. */
const HOLD_OFF_PERIODS = 2;

class LeaseElection implements Election {
  readonly leaseRef: Election["leaseRef"];
  readonly #options: ElectionOptions;
  readonly #decide: Decide;
  readonly #timing: ElectionTiming;
  readonly #clock: PodClock;
  readonly #random: () => number;
  readonly #logger: Logger;
  readonly #listeners: Listeners<ElectionState>;
  readonly #sleeper: Sleeper;
  readonly #lease: LeaseHandle;
  readonly #fastFailover: FastFailover;
  readonly #annotations = new PendingAnnotations();
  /** Aborts requests under way when the election stops. */
  readonly #stopping = new AbortController();
  #term: LiveTerm | undefined;
  /** No term may begin here before this time; see `Election.yieldFor`. */
  #yieldUntil = Number.NEGATIVE_INFINITY;
  /** After stepping down, this process leaves the Lease to others until this time, unless it is handed back. */
  #holdOffUntil = Number.NEGATIVE_INFINITY;
  #conflicts = 0;
  /** One function for each pending release, to be called when it is over. */
  readonly #releases: (() => void)[] = [];
  /** The successor that the last term has named. */
  #handTo: string | undefined;
  #loop: Promise<void> | undefined;
  #stopped: Promise<void> | undefined;
  #lastAbstention = "";
  #isUnavailable = false;
  readonly now = (): number => this.#clock.now();

  constructor(options: ElectionOptions, decision: Decide) {
    this.#options = options;
    this.leaseRef = { name: options.access.name, namespace: options.access.namespace };
    this.#decide = decision;
    this.#timing = resolveTiming(options.timing);
    this.#clock = options.clock ?? systemClock;
    this.#random = options.random ?? Math.random;
    this.#logger = options.logger ?? silentLogger;
    this.#listeners = new Listeners(this.#logger);
    this.#sleeper = new Sleeper(this.#clock);
    this.#fastFailover = new FastFailover(options.identity.name);
    this.#lease = new LeaseHandle({
      access: options.access,
      me: options.identity,
      timing: this.#timing,
      clock: this.#clock,
      logger: this.#logger,
      onChange: () => this.#notify(),
      isHolding: (sinceMs) => this.#term?.isValid() === true && this.#fastFailover.isUndisputed(sinceMs),
      // Half the renew deadline, so that there is time for a second call if one hangs.
      callTimeoutMs: () => this.#fastFailover.callTimeoutMs(this.observed, this.#timing.renewDeadlineMs / 2),
    });
  }

  get observed(): LeaseRecord | undefined {
    return this.#lease.observation?.record;
  }

  get term(): Term | undefined {
    return this.#term;
  }

  async start(): Promise<void> {
    if (this.#stopping.signal.aborted) throw new ElectionError("stopped", "the election was stopped; create a new one");
    if (this.#loop) return;
    this.#loop = this.#run();
    void this.#wakeOnChanges();
    this.#watchLag();
  }

  stop(): Promise<void> {
    this.#stopped ??= this.#stopOnce();
    return this.#stopped;
  }

  async stepDown(reason: string, handTo?: string): Promise<void> {
    if (!this.#term) return;
    const { leaseDurationMs, retryPeriodMs } = this.#timing;
    const holdOffMs = handTo === undefined ? leaseDurationMs : retryPeriodMs * HOLD_OFF_PERIODS;
    this.#holdOffUntil = this.#clock.now() + holdOffMs;
    this.#handTo = handTo;
    const done = new Promise<void>((resolve) => this.#releases.push(resolve));
    this.#term.end(handTo === undefined ? reason : `${reason}; handing over to ${handTo}`);
    await done;
  }

  annotate(change: AnnotationChange, options?: { readonly retries?: boolean }): Promise<LeaseRecord> {
    if (!this.#term?.isValid())
      return Promise.reject(new ElectionError("not-leader", "this pod does not hold the Lease"));
    const written = this.#annotations.add(change, options?.retries);
    this.#sleeper.wake();
    return written;
  }

  yieldFor(ms: number): void {
    this.#yieldUntil = Math.max(this.#yieldUntil, this.#clock.now() + ms);
  }

  takeEarly(rules: EarlyRules): void {
    this.#fastFailover.enable(rules);
    this.#sleeper.wake();
  }

  subscribe(listener: ElectionListener): () => void {
    this.#listeners.notifyOne(listener, this.#state());
    return this.#listeners.add(listener);
  }

  async #run(): Promise<void> {
    const { signal } = this.#stopping;
    while (!signal.aborted) {
      const pauseMs = await this.#step().then(
        (ms) => this.#pauseAfterSuccess(ms),
        (error: unknown) => this.#pauseAfterFailure(error),
      );
      if (!signal.aborted) await this.#sleeper.sleep(pauseMs);
    }
  }

  /** Does one round. Returns the milliseconds to wait before the next. */
  async #step(): Promise<number> {
    if (this.#releases.length > 0) await this.#runPendingReleases();
    if (!this.#term || this.#lease.isUncertain) await this.#lease.read(this.#stopping.signal);
    if (this.#isHeldByAnother) this.#holdOffUntil = Number.NEGATIVE_INFINITY;
    return this.#perform(this.#decide(this.#view(), this.#clock.now()));
  }

  /** Once another pod has taken the Lease, the hold-off after stepping down has served its purpose. */
  get #isHeldByAnother(): boolean {
    const holder = this.observed?.holder;
    return holder !== undefined && holder !== this.#options.identity.name;
  }

  #perform(action: Action): Promise<number> | number {
    switch (action.kind) {
      case "take":
        return this.#take();
      case "renew":
        return this.#renew();
      case "end":
        this.#term?.end(action.reason);
        return 0;
      case "release":
        return this.#releasePredecessor();
      case "wait":
        return Math.max(1, Math.min(this.#candidatePause(), action.until - this.#clock.now()));
    }
  }

  async #take(): Promise<number> {
    const candidacy = await this.#askCandidate();
    if ("abstain" in candidacy) return this.#abstain(candidacy.abstain, candidacy.retryMs);
    this.#lastAbstention = "";
    this.#handTo = undefined;
    const epoch = Math.max(this.#lease.highestEpoch, candidacy.epochAbove ?? 0) + 1;
    const taken = acquired(this.#lease.observation?.lease, this.#options.access.name, {
      me: this.#options.identity,
      epoch,
      durationMs: this.#timing.leaseDurationMs,
      wallMs: this.#clock.wallMs(),
      annotations: candidacy.annotations ?? {},
    });
    const sentAt = this.#clock.now();
    if (!(await this.#lease.write("take the Lease", taken, this.#stopping.signal))) return this.#afterConflict();
    return this.#beginTerm(epoch, sentAt + this.#timing.renewDeadlineMs);
  }

  /** Begins a term. Releases the Lease instead if the answer came too late, or after a `yieldFor` or `stop`. */
  #beginTerm(epoch: number, validUntil: number): number {
    this.#conflicts = 0;
    const now = this.#clock.now();
    if (now >= validUntil || now < this.#yieldUntil || this.#stopping.signal.aborted) {
      this.#releases.push(() => undefined);
      return 0;
    }
    this.#term = new LiveTerm(epoch, validUntil, this.#clock, (reason) => this.#onTermEnded(epoch, reason));
    this.#logger.info("became leader", { lease: this.#options.access.name, epoch });
    this.#notify();
    return this.#holderPause();
  }

  /** Releases the Lease that this pod held before its restart, so that a pod that is already up can lead. */
  async #releasePredecessor(): Promise<number> {
    this.#logger.info("releasing the Lease that an earlier process of this pod held", { epoch: this.observed?.epoch });
    await this.#lease.release(undefined, this.#stopping.signal);
    this.yieldFor(this.#timing.retryPeriodMs);
    return this.#timing.retryPeriodMs;
  }

  async #renew(): Promise<number> {
    const term = this.#term;
    const base = this.#lease.observation?.lease;
    if (!term || !base) return 0;
    const { change, written } = this.#annotations.apply(base.metadata?.annotations ?? {});
    const sentAt = this.#clock.now();
    const lease = renewed(base, this.#clock.wallMs(), change);
    if (!(await this.#lease.write("renew the Lease", lease, this.#stopping.signal))) return this.#afterConflict();
    this.#conflicts = 0;
    term.extend(sentAt + this.#timing.renewDeadlineMs);
    if (!term.isValid()) return 0;
    written(this.#lease.observation?.record ?? recordOf(lease));
    return this.#holderPause();
  }

  /** Reads the Lease at once, so that a process that still holds it can retry at once. */
  async #afterConflict(): Promise<number> {
    await this.#lease.read(this.#stopping.signal);
    this.#conflicts++;
    if (this.#term && this.#conflicts <= MAX_IMMEDIATE_RETRIES) return 0;
    return this.#fastFailover.pauseMs(this.observed, this.#candidatePause() / 2);
  }

  /** The API is down or slow: a holder leads until its term expires, a candidate retries. Logs once per outage. */
  #pauseAfterFailure(error: unknown): number {
    if (!this.#stopping.signal.aborted && !this.#isUnavailable) {
      this.#isUnavailable = true;
      const remainingMs = this.#term && Math.round(this.#term.remainingMs());
      this.#logger.warn("the Lease can't be reached; retrying", { reason: messageOf(error), remainingMs });
    }
    this.#annotations.rejectUnretried(error);
    this.#fastFailover.failed();
    return this.#fastFailover.pauseMs(this.observed, this.#candidatePause() / 2);
  }

  #pauseAfterSuccess(pauseMs: number): number {
    if (this.#isUnavailable) this.#logger.info("the Lease can be reached again");
    this.#isUnavailable = false;
    this.#fastFailover.succeeded();
    return pauseMs;
  }

  async #askCandidate(): Promise<Candidacy> {
    const { candidacy } = this.#options;
    if (!candidacy) return {};
    try {
      const ask = async () => candidacy(this.observed);
      const reply = await withTimeout("candidacy", this.#clock, this.#timing.retryPeriodMs, this.#stopping.signal, ask);
      return this.#clock.now() < this.#yieldUntil ? { abstain: "promised to hold back" } : reply;
    } catch (error) {
      return { abstain: messageOf(error) };
    }
  }

  #abstain(reason: string, retryMs = Number.POSITIVE_INFINITY): number {
    if (reason !== this.#lastAbstention) this.#logger.info("not taking the Lease", { reason });
    this.#lastAbstention = reason;
    return Math.max(MIN_ABSTENTION_MS, Math.min(retryMs, this.#candidatePause()));
  }

  #onTermEnded(epoch: number, reason: string): void {
    this.#term = undefined;
    this.#logger.info("no longer leader", { lease: this.#options.access.name, epoch, reason });
    this.#annotations.rejectAll(new ElectionError("not-leader", `epoch ${epoch} is over: ${reason}`));
    this.#notify();
    this.#sleeper.wake();
  }

  async #runPendingReleases(): Promise<void> {
    const releases = this.#releases.splice(0);
    try {
      await this.#lease.release(this.#handTo, this.#stopping.signal);
    } finally {
      for (const done of releases) done();
    }
  }

  /** Ends the term first and releases the Lease afterwards, never the other way round. */
  async #stopOnce(): Promise<void> {
    this.#term?.end("the election stops");
    this.#stopping.abort(new ElectionError("stopped", "the election stops"));
    this.#sleeper.wake();
    await this.#loop;
    await this.#lease.releaseWithin(Math.min(this.#timing.renewDeadlineMs, MAX_RELEASE_MS), this.#handTo);
    for (const done of this.#releases.splice(0)) done();
    this.#listeners.clear();
  }

  /**
   * Wakes the loop when a watch event arrives. The loop then reads the Lease itself, because events may come late or
   * out of order. Renewals wake it, too: a candidate that sees each renewal when it happens knows to the millisecond
   * when the holder's claim expires.
   */
  #wakeOnChanges(): Promise<void> {
    return this.#lease.watchChanges(this.#stopping.signal, () => {
      if (!this.#term) this.#sleeper.wake();
    });
  }

  #watchLag(): void {
    const { renewDeadlineMs } = this.#timing;
    const stop = watchLag(this.#clock, { everyMs: renewDeadlineMs / 10, warnMs: renewDeadlineMs / 4 }, (lagMs) =>
      this.#logger.warn("the event loop is starved; a term may be lost by it", { lagMs: Math.round(lagMs) }),
    );
    this.#stopping.signal.addEventListener("abort", stop, { once: true });
  }

  #view(): View {
    const { observation } = this.#lease;
    const { identity: me, predecessor = "release" } = this.#options;
    const [yieldUntil, holdOffUntil] = [this.#yieldUntil, this.#holdOffUntil];
    const mayTakeEarly = this.#fastFailover.mayTake(observation?.record);
    return {
      me,
      timing: this.#timing,
      observation,
      term: this.#term,
      yieldUntil,
      holdOffUntil,
      mayTakeEarly,
      predecessor,
    };
  }

  #state(): ElectionState {
    return { observed: this.observed, term: this.#term };
  }

  #notify(): void {
    this.#listeners.notify(this.#state());
  }

  /** Candidates wait between one and two periods, so that they don't all try at the same moment. */
  #candidatePause(): number {
    return this.#timing.retryPeriodMs * (1 + this.#random());
  }

  /** The time until the next renewal: one retry period, with 20 % of jitter. */
  #holderPause(): number {
    return this.#timing.retryPeriodMs * (0.8 + 0.4 * this.#random());
  }
}
