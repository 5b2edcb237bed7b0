/**
 * Raft's elections, for one or three members. One member at a time may lose its disk, and with it what it has confirmed.
 * So an empty member votes only to found the cluster, until a leader has sent it everything.
 */
import { join } from "node:path";
import { hasBug } from "./bugs.ts";
import { Leader, type Result } from "./leader.ts";
import { type Position, readRecords, writeRecords } from "./log.ts";
import type { Peer } from "./peers.ts";
import { type Append, Replica } from "./replica.ts";
import type { Command } from "./state.ts";

const ELECTION_TIMEOUT_MS = 800;

interface Vote {
  readonly type: "vote";
  readonly term: number;
  readonly candidate: string;
  readonly last: Position;
}

export type Request =
  Vote | Append | { readonly type: "term" } | { readonly type: "perform"; readonly command: Command };

interface Ballot {
  readonly term: number;
  readonly votedFor?: string | undefined;
  readonly hasJoined?: boolean;
}

export class Raft {
  readonly #name: string;
  readonly #peers: readonly Peer[];
  readonly #replica: Replica;
  readonly #ballotFile: string;
  #ballot: Ballot;
  #leading: Leader | undefined;
  #following: Peer | undefined;
  #electionAt = 0;

  constructor(name: string, peers: readonly Peer[], dir: string) {
    this.#name = name;
    this.#peers = peers;
    this.#replica = new Replica(join(dir, "log"));
    this.#ballotFile = join(dir, "ballot");
    this.#ballot = (readRecords(this.#ballotFile)[0] as Ballot | undefined) ?? { term: 0 };
  }

  get isLeader(): boolean {
    return this.#leading !== undefined;
  }

  /** An empty member first learns the term, so that it follows no deposed leader. Then it offers to found the cluster. */
  async start(): Promise<void> {
    this.#putOffElection();
    if (this.#ballot.hasJoined) return;
    const terms = await Promise.all(this.#peers.map((peer) => peer.call<number>({ type: "term" })));
    for (const term of terms) this.#onTerm(term ?? 0);
    await this.#campaign();
  }

  tick(): void {
    if (this.#leading) this.#leading.replicate();
    else if (performance.now() > this.#electionAt) void this.#campaign();
  }

  /** One attempt, here or at the leader. */
  async perform(command: Command): Promise<Result> {
    if (this.#leading) return this.#leading.perform(command);
    if (command.op === "get" && hasBug("follower-read")) return this.#replica.state.get(command.key);
    return this.#following?.call<Result>({ type: "perform", command });
  }

  answer(request: Request): unknown {
    if (request.type === "term") return this.#ballot.term;
    if (request.type === "perform") return this.#leading?.perform(request.command);
    this.#onTerm(request.term);
    const { term } = this.#ballot;
    if (request.type === "vote") return { term, isGranted: request.term === term && this.#vote(request) };
    if (request.term === term) this.#follow(request);
    return { term, last: this.#replica.log.last };
  }

  #follow(request: Append): void {
    this.#following = this.#peers.find(({ host }) => host === request.leader);
    if (this.#replica.accept(request) && !this.#ballot.hasJoined) this.#save({ hasJoined: true });
    this.#putOffElection();
  }

  #vote({ candidate, last }: Vote): boolean {
    const { votedFor = candidate, hasJoined } = this.#ballot;
    const own = this.#replica.log.last;
    const isFounder = last.index === 0;
    const isBehind = (last.term - own.term || last.index - own.index) < 0;
    const isExcused = hasBug(isFounder ? "empty-elected" : "lagging-elected");
    if (votedFor !== candidate || (isBehind && !isExcused) || !(hasJoined || isFounder)) return false;
    this.#save({ votedFor, hasJoined: true });
    this.#putOffElection();
    return true;
  }

  async #campaign(): Promise<void> {
    const [name, peers, term] = [this.#name, this.#peers, this.#ballot.term + 1];
    this.#save({ term, votedFor: name });
    this.#following = undefined;
    this.#putOffElection();
    let votes = 0;
    const count = (): void => {
      if (++votes <= (peers.length + 1) / 2 || this.#ballot.term !== term || this.#leading) return;
      this.#save({ hasJoined: true });
      this.#leading = new Leader(this.#replica, { name, term, peers, onTerm: (seen) => this.#onTerm(seen) });
      this.#leading.replicate();
    };
    const request: Vote = { type: "vote", term, candidate: name, last: this.#replica.log.last };
    const ask = async (peer: Peer): Promise<void> => {
      const reply = await peer.call<{ term: number; isGranted: boolean }>(request);
      if (reply) this.#onTerm(reply.term);
      if (reply?.isGranted) count();
    };
    count();
    await Promise.all(peers.map(ask));
  }

  #onTerm(term: number): void {
    if (term <= this.#ballot.term) return;
    this.#save({ term, votedFor: undefined });
    this.#following = undefined;
    if (!this.#leading) return;
    this.#leading.isDeposed = true;
    this.#leading = undefined;
    this.#putOffElection();
  }

  #putOffElection(): void {
    this.#electionAt = performance.now() + ELECTION_TIMEOUT_MS * (1 + Math.random());
  }

  #save(change: Partial<Ballot>): void {
    this.#ballot = { ...this.#ballot, ...change };
    writeRecords(this.#ballotFile, [this.#ballot]);
  }
}
