/** A Lease in memory and its arbiters, for tests of the driver. They use short times. */
import type { Candidacy, EarlyTakeoverRules, LeaderElection, LeaderTerm, ObservedLease } from "../../src/index.ts";

export interface MemoryLease {
  record: ObservedLease | undefined;
  expiresAt: number;
  reservedFor: { id: string; until: number } | undefined;
  isAway: boolean;
}

export function memoryLease(): MemoryLease {
  return { record: undefined, expiresAt: 0, reservedFor: undefined, isAway: false };
}

const TTL_MS = 1200;
const RENEW_MS = 50;

const MAX_STEP_MS = 100;
const clock = { ms: 0, readAt: performance.now() };

/**
 * Real time, without the stalls of this process, any of which could otherwise end a term. All members are in this
 * process, and their arbiters read the clock far more often than every MAX_STEP_MS.
 */
export function runningMs(): number {
  const realMs = performance.now();
  clock.ms += Math.min(realMs - clock.readAt, MAX_STEP_MS);
  clock.readAt = realMs;
  return clock.ms;
}

const isOlder = (a: ObservedLease, b: ObservedLease) =>
  a.epoch < b.epoch || (a.epoch === b.epoch && (a.renewal ?? 0) < (b.renewal ?? 0));

export class MemoryElection implements LeaderElection {
  readonly id: string;
  readonly lease: MemoryLease;
  /** The log goes by this clock, too. */
  readonly now = runningMs;
  /** Replaced by the log's own function. */
  candidacy: (record: ObservedLease | undefined) => Candidacy = () => ({ abstain: "no log" });
  observed: ObservedLease | undefined;
  term: LeaderTerm | undefined;
  lastAbstention: string | undefined;
  /** The API refuses only this member, as it refuses a pod that was deleted by force. */
  isRefused = false;
  #early: EarlyTakeoverRules | undefined;
  /** The record as this member last wrote it in this term. */
  #own: ObservedLease | undefined;
  #renewedAt = 0;
  #deadline = 0;
  #yieldUntil = 0;
  #abort = new AbortController();
  #timer: NodeJS.Timeout | undefined;
  readonly #listeners = new Set<Parameters<LeaderElection["subscribe"]>[0]>();

  constructor(id: string, lease: MemoryLease) {
    this.id = id;
    this.lease = lease;
  }

  start(): void {
    this.#timer = setInterval(() => this.#turn(), 10);
  }

  /** Behaves as if the process had died: the Lease remains as it is. */
  kill(): void {
    clearInterval(this.#timer);
    this.#endTerm("killed");
  }

  #turn(): void {
    const now = this.now();
    if (this.term && now >= this.#deadline) this.#endTerm("not renewed");
    if (this.lease.isAway || this.isRefused) return;
    this.#see(this.lease.record);
    if (this.term) this.#renew(now);
    else this.#contend(now);
  }

  #renew(now: number): void {
    if (now - this.#renewedAt < RENEW_MS) return;
    const found = this.lease.record;
    const record = found && this.#own && isOlder(found, this.#own) ? this.#own : found;
    if (record?.holder !== this.id || record.epoch !== this.term?.epoch) {
      this.#endTerm("lost");
      return;
    }
    this.#write({ ...record, renewal: (record.renewal ?? 0) + 1 }, now);
  }

  #write(record: ObservedLease, now: number): void {
    this.#own = record;
    this.lease.record = record;
    this.lease.expiresAt = now + TTL_MS;
    this.#renewedAt = now;
    this.#deadline = now + (TTL_MS * 2) / 3;
  }

  #contend(now: number): void {
    const { lease } = this;
    const isLeft = lease.record !== undefined && this.#early?.mayTake(lease.record) === true;
    const isFree = lease.record?.holder === undefined || now > lease.expiresAt || isLeft;
    const isReserved = lease.reservedFor && lease.reservedFor.id !== this.id && now < lease.reservedFor.until;
    if (!isFree || isReserved || now < this.#yieldUntil) return;
    const answer = this.candidacy(lease.record);
    this.lastAbstention = "abstain" in answer ? answer.abstain : undefined;
    if ("abstain" in answer) return;
    const epoch = Math.max(lease.record?.epoch ?? 0, answer.epochAbove ?? 0) + 1;
    const annotations = changed(lease.record?.annotations, answer.annotations);
    this.#write({ holder: this.id, epoch, renewal: 0, annotations }, now);
    this.#abort = new AbortController();
    this.term = {
      epoch,
      signal: this.#abort.signal,
      isValid: () => this.now() < this.#deadline,
      remainingMs: () => Math.max(0, this.#deadline - this.now()),
    };
    this.#see(lease.record);
  }

  async stepDown(_reason: string, handTo?: string): Promise<void> {
    if (!this.term) return;
    this.#endTerm("stepped down");
    if (this.lease.isAway || this.isRefused) return;
    const now = this.now();
    this.lease.record = { ...(this.lease.record as ObservedLease), holder: undefined };
    this.lease.reservedFor = handTo === undefined ? undefined : { id: handTo, until: now + TTL_MS };
    this.#yieldUntil = now + TTL_MS;
  }

  async annotate(change: Parameters<LeaderElection["annotate"]>[0]): Promise<ObservedLease> {
    await new Promise((resolve) => setImmediate(resolve));
    while (this.lease.isAway && this.term) await new Promise((resolve) => setTimeout(resolve, 5));
    const { record } = this.lease;
    if (!this.term || record?.holder !== this.id) throw new RangeError("not-leader");
    const annotations = changed(record.annotations, change(record.annotations));
    this.#own = { ...record, renewal: (record.renewal ?? 0) + 1, annotations };
    this.lease.record = this.#own;
    this.#see(this.#own);
    return this.#own;
  }

  takeEarly(rules: EarlyTakeoverRules): void {
    this.#early = rules;
  }

  subscribe(listener: Parameters<LeaderElection["subscribe"]>[0]): () => void {
    this.#listeners.add(listener);
    listener(this);
    return () => this.#listeners.delete(listener);
  }

  #endTerm(reason: string): void {
    if (!this.term) return;
    this.term = undefined;
    this.#abort.abort(reason);
    this.#tell();
  }

  #see(record: ObservedLease | undefined): void {
    const { observed } = this;
    this.observed = record;
    const isRenewal = observed?.epoch === record?.epoch && observed?.holder === record?.holder;
    if (!isRenewal || observed?.annotations !== record?.annotations) this.#tell();
  }

  #tell(): void {
    for (const listener of [...this.#listeners]) listener({ observed: this.observed, term: this.term });
  }
}

function changed(
  current: ObservedLease["annotations"] | undefined,
  changes: Readonly<Record<string, string | null>> | undefined,
): Record<string, string> {
  const entries = Object.entries({ ...current, ...changes });
  return Object.fromEntries(entries.filter((entry): entry is [string, string] => entry[1] !== null));
}
