/**
 * Keeps proposals from their acceptance to their answer. They are limited in number and bytes, and each is settled
 * exactly once.
 *
 * Each proposal carries an id, by which this member recognizes it when it applies it, whoever led. Suppose a proposal
 * was sent to a leader of term T. If an entry of a later term is applied first, the proposal never will be, because
 * terms in the log never go down. Only then is it proposed again. So callers don't notice a change of leader, and
 * nothing is applied twice.
 */
import { Slabs } from "@coracle/base/slabs";
import type { LogEntry } from "../core/types.ts";
import { RaftError } from "../errors.ts";

const ORIGIN_BYTES = 6;
const ID_BYTES = 12;
/** Bytes counted for a proposal beyond its command. */
const OVERHEAD_BYTES = 64;
const NOTHING = new Uint8Array(0);

/** The command that the system proposed, without the proposal's id. */
export const commandOf = ({ command }: LogEntry): Uint8Array => command?.subarray(ID_BYTES) ?? NOTHING;

export interface Proposal {
  readonly number: number;
  /** The proposal's id, then the command. */
  readonly bytes: Buffer;
  readonly at: number;
  /** The term of the leader that it was sent to; undefined while it waits for one. */
  term: number | undefined;
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: RaftError) => void;
}

export interface ProposalLimits {
  readonly maxCommandBytes: number;
  readonly maxPending: number;
  readonly maxPendingBytes: number;
}

export class Proposals {
  readonly #limits: ProposalLimits;
  /** 48 random bits that tell this process's proposals from those of other members and earlier processes. */
  readonly #origin: number;
  readonly #pending = new Map<number, Proposal>();
  #waiting: Proposal[] = [];
  #bytes = 0;
  #nextNumber = 1;
  #appliedTerm = 0;
  /** The log holds proposals until a snapshot. In Node's buffer pool, they would pin unrelated memory that long. */
  readonly #slabs = new Slabs();

  constructor(limits: ProposalLimits, origin: number) {
    this.#limits = limits;
    this.#origin = origin;
  }

  get hasWaiting(): boolean {
    return this.#waiting.length > 0;
  }

  get count(): number {
    return this.#pending.size;
  }

  /** Returns the proposal's number, for `giveUp`. Throws `too-large` or `overloaded`. */
  add(command: Uint8Array, now: number, { resolve, reject }: Pick<Proposal, "resolve" | "reject">): number {
    const { maxCommandBytes, maxPending, maxPendingBytes } = this.#limits;
    if (command.length > maxCommandBytes)
      throw new RaftError("too-large", `a command of ${command.length} bytes is longer than ${maxCommandBytes}`);
    const isFull = this.#pending.size >= maxPending || this.#bytes + command.length > maxPendingBytes;
    if (isFull && this.#pending.size > 0)
      throw new RaftError("overloaded", `${this.#pending.size} proposals are waiting; retry later`);
    const number = this.#nextNumber++;
    const proposal = { number, bytes: this.#encode(number, command), at: now, term: undefined, resolve, reject };
    this.#pending.set(number, proposal);
    this.#bytes += proposal.bytes.length + OVERHEAD_BYTES;
    this.#waiting.push(proposal);
    return number;
  }

  #encode(number: number, command: Uint8Array): Buffer {
    const bytes = this.#slabs.allocate(ID_BYTES + command.length);
    bytes.writeUIntBE(this.#origin, 0, ORIGIN_BYTES);
    bytes.writeUIntBE(number, ORIGIN_BYTES, ID_BYTES - ORIGIN_BYTES);
    bytes.set(command, ID_BYTES);
    return bytes;
  }

  /** The next proposals to send: up to `maxBytes`, but at least one. */
  take(maxBytes: number): Proposal[] {
    let bytes = 0;
    let count = 0;
    for (const proposal of this.#waiting) {
      bytes += proposal.bytes.length + OVERHEAD_BYTES;
      if (bytes > maxBytes && count > 0) break;
      count++;
    }
    return this.#waiting.splice(0, count).filter((proposal) => this.#pending.has(proposal.number));
  }

  sent(proposals: readonly Proposal[], term: number): void {
    for (const proposal of proposals) proposal.term = term;
  }

  /** Requeues proposals that the leader of `term` did not take, unless they have since gone to another leader. */
  putBack(proposals: readonly Proposal[], term: number): void {
    this.#requeue(this.#sentIn(proposals, term));
  }

  #requeue(unanswered: readonly Proposal[]): void {
    for (const proposal of unanswered) proposal.term = undefined;
    this.#waiting = [...unanswered, ...this.#waiting];
  }

  /** Like `putBack`, but rejects them, because they would only be refused again. */
  refuse(proposals: readonly Proposal[], term: number, error: RaftError): void {
    for (const proposal of this.#sentIn(proposals, term)) this.#settle(proposal)?.reject(error);
  }

  #sentIn(proposals: readonly Proposal[], term: number): Proposal[] {
    return proposals.filter((proposal) => this.#pending.has(proposal.number) && proposal.term === term);
  }

  /** Answers the proposals that this member made. Returns how many there were, and when the first was made. */
  applied(
    entries: readonly LogEntry[],
    results: readonly unknown[],
  ): { readonly count: number; readonly since: number } {
    let count = 0;
    let since = Infinity;
    for (const [i, { command }] of entries.entries()) {
      const proposal = command && this.#pending.get(this.#numberOf(command as Buffer));
      if (!proposal) continue;
      count++;
      since = Math.min(since, proposal.at);
      this.#settle(proposal)?.resolve(results[i]);
    }
    const term = entries.at(-1)?.term ?? 0;
    if (term > this.#appliedTerm) this.#requeueFromEarlierTerms(term);
    return { count, since };
  }

  /** Returns 0 if another member, or an earlier run, made the proposal. */
  #numberOf(command: Buffer): number {
    const isOwn = command.length >= ID_BYTES && command.readUIntBE(0, ORIGIN_BYTES) === this.#origin;
    return isOwn ? command.readUIntBE(ORIGIN_BYTES, ID_BYTES - ORIGIN_BYTES) : 0;
  }

  /** Requeues proposals that were sent in an earlier term. They are not applied by now, so they are certainly lost. */
  #requeueFromEarlierTerms(term: number): void {
    this.#appliedTerm = term;
    this.#requeue(
      [...this.#pending.values()].filter((proposal) => proposal.term !== undefined && proposal.term < term),
    );
  }

  /** Gives up proposals when a newer snapshot replaces the state: nobody can tell whether it contains them. */
  giveUpThrough(term: number): void {
    for (const proposal of [...this.#pending.values()])
      if (proposal.term !== undefined && proposal.term <= term)
        this.giveUp(proposal.number, "this member skipped ahead by a snapshot");
  }

  /** Times out the proposals that were made before `before`. */
  expire(before: number): void {
    for (const proposal of [...this.#pending.values()])
      if (proposal.at < before) this.giveUp(proposal.number, "there was no leader, or no answer from it, in time");
    // Without a leader nothing takes settled proposals from the queue, and they no longer count towards the limits.
    this.#waiting = this.#waiting.filter(({ number }) => this.#pending.has(number));
  }

  /** Settles all proposals: with `error` if they were not sent, and with `indeterminate` otherwise. */
  end(error: RaftError): void {
    for (const proposal of [...this.#pending.values()]) {
      if (proposal.term === undefined) this.#settle(proposal)?.reject(error);
      else this.giveUp(proposal.number, error.message);
    }
  }

  /** Rejects the proposal because nobody waits for it any more. If it was sent, it may still take effect. */
  giveUp(number: number, reason: string): void {
    const proposal = this.#pending.get(number);
    if (!proposal) return;
    const error =
      proposal.term === undefined
        ? new RaftError("no-leader", `nothing was proposed: ${reason}`)
        : new RaftError("indeterminate", `${reason}: the command may or may not take effect`);
    this.#settle(proposal)?.reject(error);
  }

  #settle(proposal: Proposal): Proposal | undefined {
    if (!this.#pending.delete(proposal.number)) return undefined;
    this.#bytes -= proposal.bytes.length + OVERHEAD_BYTES;
    return proposal;
  }
}
