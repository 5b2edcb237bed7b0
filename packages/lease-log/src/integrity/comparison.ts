/**
 * Compares the members' states. For each part, the primary names the end of its log: nobody has applied more, and the
 * request reaches a replica before any later commit does. Every member then judges the same digests for itself.
 */
import {
  compareMembers,
  DigestRequests,
  judgeDigests,
  type MemberDigest,
  type Pace,
  type PartDigest,
  type PartDigests,
} from "@coracle/base/integrity";
import { LeaseLogError } from "../errors.ts";
import type { LogClock, LogSink } from "../options.ts";
import type { LogStatus, StateMachine } from "../types.ts";
import type { CallPeer, ComparisonResult, DigestRequest } from "./peer-calls.ts";

const TIMEOUT_MS = 5000;

interface Dependencies {
  readonly id: string;
  readonly stateMachine: Pick<StateMachine, "applied" | "digest" | "digestVersion">;
  readonly clock: Pick<LogClock, "after">;
  readonly logger: Pick<LogSink, "error">;
  readonly call: CallPeer;
  status(): LogStatus;
  /** Runs a task that reads the state, and reports the damage that it finds. */
  read<T>(task: () => Promise<T>): Promise<T>;
  onOutvoted(problem: string): void;
}

export class Comparison {
  readonly requests = new DigestRequests();
  readonly #deps: Dependencies;
  #digests: readonly MemberDigest[] = [];
  #groups: readonly (readonly string[])[] = [];
  /** Whether this state has given the first part. A verdict on the state that it replaced does not count. */
  #hasTakenPart = false;

  constructor(deps: Dependencies) {
    this.#deps = deps;
  }

  get digests(): readonly MemberDigest[] {
    return this.#digests;
  }

  /** How the members differ, if no majority says who is wrong. */
  get divergence(): string | undefined {
    if (this.#groups.length === 0) return undefined;
    const groups = this.#groups.map((members) => members.join(", ")).join(" versus ");
    return `members hold different data (${groups}), and no majority says which is right: empty the wrong one's volume`;
  }

  /** Does nothing on a replica. Rejects if this member's own digest can't be completed. */
  async run(pace: Pace): Promise<void> {
    const { id, stateMachine, status, call } = this.#deps;
    const { role, epoch, replicas } = status();
    if (role !== "primary" || !stateMachine.digest) {
      this.#digests = [];
      return;
    }
    const others = replicas.filter(({ state }) => state === "streaming").map((replica) => replica.id);
    const digests = await compareMembers((members, cursor) => this.#ask(epoch, members, cursor), id, others, pace);
    this.#digests = digests;
    if (digests.length === 0) throw new LeaseLogError("blocked", "the primary could not digest its state");
    const result = { digests, memberCount: 1 + Math.max(replicas.length, status().replicas.length) };
    await Promise.all(others.map((peer) => call(peer, "compared", result, TIMEOUT_MS)));
    this.judge(result);
  }

  async #ask(epoch: number, members: readonly string[], cursor: string | undefined): Promise<PartDigests> {
    const { id, stateMachine, status, call } = this.#deps;
    const { role, last } = status();
    if (role !== "primary" || last.epoch !== epoch)
      throw new LeaseLogError("not-primary", "the primary changed during the comparison");
    const request = { at: last, cursor, version: stateMachine.digestVersion ?? 0 };
    const byMember = new Map<string, PartDigest>();
    const ask = async (member: string) => {
      const part = await (member === id ? this.digest(request) : call(member, "digest", request, TIMEOUT_MS));
      if (part) byMember.set(member, part);
    };
    await Promise.all(members.map(ask));
    return { index: last.index, byMember };
  }

  async digest({ at, cursor, version }: DigestRequest): Promise<PartDigest | undefined> {
    const { stateMachine, clock, read } = this.#deps;
    if (cursor === undefined) this.#hasTakenPart = true;
    if (!this.#hasTakenPart || version !== (stateMachine.digestVersion ?? 0)) return undefined;
    const digest = async () => (stateMachine.applied().epoch === at.epoch ? stateMachine.digest?.(cursor) : undefined);
    const cancel = clock.after(TIMEOUT_MS, () => this.requests.cancel());
    return this.requests.request(at.index, stateMachine.applied().index, () => read(digest)).finally(cancel);
  }

  judge({ digests, memberCount }: ComparisonResult): void {
    const { id, logger, onOutvoted } = this.#deps;
    if (!this.#hasTakenPart) return;
    const verdict = judgeDigests(digests, memberCount);
    const wasCompared = (member: string) => digests.some((digest) => digest.member === member);
    if (verdict.kind === "undecided") {
      this.#groups = verdict.groups;
      logger.error({ digests }, `${this.divergence}`);
    } else if (digests.length >= memberCount || this.#groups.flat().every(wasCompared)) this.#groups = [];
    if (verdict.kind === "outvoted" && verdict.members.includes(id))
      onOutvoted("its content differs from that of a majority of the members");
  }

  /** Call this before the state is replaced or closed. */
  reset(): void {
    this.#hasTakenPart = false;
    this.requests.cancel();
  }
}
