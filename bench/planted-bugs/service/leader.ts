/**
 * One term of a leader. It answers reads while it has a lease: a majority has accepted a message that it sent less than
 * LEASE_MS ago. A new leader waits that long before it serves, so no earlier lease is left.
 */
import { hasBug } from "./bugs.ts";
import type { Position } from "./log.ts";
import { CALL_TIMEOUT_MS, type Peer } from "./peers.ts";
import type { Append, Replica } from "./replica.ts";
import type { Command } from "./state.ts";

const LEASE_MS = 600;
/** Writes within this time share a sync. */
const BATCH_MS = 10;

const leaseClock = (): number => (hasBug("wall-clock-lease") ? Date.now() : performance.now());

/** Undefined asks the caller to try again. */
export type Result = string | null | undefined;

interface Follower {
  readonly peer: Peer;
  /** The end of its log, once it has replied. */
  last?: Position;
  matched: number;
  leaseEndsAt: number;
  isBusy?: boolean;
  isSilent?: boolean;
}

export interface Office {
  readonly name: string;
  readonly term: number;
  readonly peers: readonly Peer[];
  onTerm(term: number): void;
}

export class Leader {
  readonly #replica: Replica;
  readonly #office: Office;
  readonly #followers: readonly Follower[];
  readonly #servesAt = performance.now() + LEASE_MS;
  readonly #batch: { readonly command: Command; resolve(result: Result): void }[] = [];
  readonly #waiting = new Map<number, (result: Result) => void>();
  isDeposed = false;

  constructor(replica: Replica, office: Office) {
    this.#replica = replica;
    this.#office = office;
    this.#followers = office.peers.map((peer) => ({ peer, matched: 0, leaseEndsAt: 0 }));
    replica.log.append([{ index: replica.log.last.index + 1, term: office.term }]);
  }

  perform(command: Command): Result | Promise<Result> {
    const { log, applied, state } = this.#replica;
    // Until an entry of its own term is committed, a leader does not know which earlier ones are.
    if (log.termAt(applied) !== this.#office.term) return undefined;
    const hasLease = leaseClock() < this.#reachedByMajority(Infinity, ({ leaseEndsAt }) => leaseEndsAt);
    if (command.op === "get") return hasLease || hasBug("stale-read") ? this.#read(command.key) : undefined;
    if (!hasLease) return undefined;
    return this.#propose(hasBug("lost-update") ? { ...command, op: "set", value: state.resultOf(command) } : command);
  }

  /** Sends new entries, or a heartbeat. */
  replicate(): void {
    for (const follower of this.#followers) if (!follower.isBusy) void this.#sendTo(follower);
    this.#commit();
  }

  #read(key: string): Result {
    const { log, applied, state } = this.#replica;
    const pending = hasBug("dirty-read") ? log.after(applied) : [];
    return pending.findLast(({ command }) => command?.key === key)?.command?.value ?? state.get(key);
  }

  #propose(command: Command): Promise<Result> {
    return new Promise((resolve) => {
      if (this.#batch.push({ command, resolve }) === 1) setTimeout(() => this.#flush(), BATCH_MS);
      setTimeout(resolve, CALL_TIMEOUT_MS / 2, undefined);
    });
  }

  #flush(): void {
    if (this.isDeposed) return;
    const { log } = this.#replica;
    const entries = this.#batch.splice(0).map(({ command, resolve }, n) => {
      const index = log.last.index + 1 + n;
      this.#waiting.set(index, resolve);
      return { index, term: this.#office.term, command };
    });
    log.append(entries);
    this.replicate();
  }

  async #sendTo(follower: Follower): Promise<void> {
    const { log, applied } = this.#replica;
    const { name, term, onTerm } = this.#office;
    const from = hasBug("no-replication") || follower.isSilent ? log.last : (follower.last ?? log.last);
    const previous = log.termAt(from.index) === from.term ? from : log.snapshot;
    const entries = log.after(previous.index);
    const request: Append = { type: "append", term, leader: name, previous, entries, committed: applied };
    const sentAt = leaseClock();
    follower.isBusy = true;
    const reply = await follower.peer.call<{ term: number; last: Position }>(request);
    follower.isBusy = false;
    follower.isSilent = !reply;
    if (reply) onTerm(reply.term);
    if (!reply || this.isDeposed) return;
    follower.last = reply.last;
    follower.matched = reply.last.term === term ? reply.last.index : 0;
    follower.leaseEndsAt = sentAt + LEASE_MS;
    this.#commit();
    if (follower.matched < log.last.index && !hasBug("no-replication")) void this.#sendTo(follower);
  }

  #commit(): void {
    const { log } = this.#replica;
    const isAlone = hasBug("no-replication") || hasBug("async-replication");
    const index = isAlone ? log.last.index : this.#reachedByMajority(log.last.index, ({ matched }) => matched);
    if (performance.now() < this.#servesAt || log.termAt(index) !== this.#office.term) return;
    this.#replica.commit(index, (at, result) => {
      this.#waiting.get(at)?.(result);
      this.#waiting.delete(at);
    });
  }

  #reachedByMajority(own: number, of: (follower: Follower) => number): number {
    const counted = this.#followers.filter(({ isSilent }) => !(isSilent && hasBug("split-brain")));
    const descending = [own, ...counted.map(of)].sort((a, b) => b - a);
    return descending[Math.floor(descending.length / 2)] ?? 0;
  }
}
