/** Proposes commands to Raft, and translates Raft's errors to etcd's. */
import type { Raft } from "@coracle/raft";
import type { AuthInfo } from "../accounts/access.ts";
import { withAuthInfo } from "../accounts/commands.ts";
import type { Draft } from "../proto/message.ts";
import { refuse } from "../refusals.ts";
import { Refused } from "../refused.ts";
import type { Results } from "../store/apply.ts";
import { type CommandName, encodeCommand, type Request, wrapCommand } from "../store/commands.ts";
import { throwClientError } from "./failure.ts";

export interface ProposerOptions {
  readonly raft: Pick<Raft, "propose" | "readBarrier" | "status">;
  readonly maxRequestBytes: number;
}

/** The parts of an `alarm` command, with etcd's numbers. */
export const ALARMS = { noSpace: 1, activate: 1, deactivate: 2 } as const;

export interface ProposeOptions {
  readonly signal?: AbortSignal | undefined;
  /** The sender, whose permissions are checked when the command is applied. */
  readonly authInfo?: AuthInfo | undefined;
  /** Default: the limit for clients' requests. */
  readonly maxBytes?: number | undefined;
}

export class Proposer {
  readonly #options: ProposerOptions;

  constructor(options: ProposerOptions) {
    this.#options = options;
  }

  get memberId(): bigint {
    return BigInt(`0x${this.#options.raft.status().id}`);
  }

  get isLeader(): boolean {
    return this.#options.raft.status().role === "leader";
  }

  /** Names the leader and its term. Undefined while nobody leads. */
  get leaderTerm(): string | undefined {
    const { leader, term } = this.#options.raft.status();
    return leader && `${leader} ${term}`;
  }

  /** `encoded` is the request as it arrived, if it need not be encoded again. */
  propose<N extends CommandName>(
    name: N,
    request: Draft<Request<N>>,
    options?: ProposeOptions,
    encoded?: Uint8Array,
  ): Promise<Results[N]> {
    return this.submit<N>(encoded === undefined ? encodeCommand(name, request) : wrapCommand(name, encoded), options);
  }

  async submit<N extends CommandName>(
    command: Buffer,
    { signal, authInfo, maxBytes = this.#options.maxRequestBytes }: ProposeOptions = {},
  ): Promise<Results[N]> {
    if (command.length - 1 > maxBytes) throw refuse("request-too-large");
    const proposal = authInfo === undefined ? command : withAuthInfo(command, authInfo);
    const result = await this.#options.raft.propose(proposal, signal).catch(throwClientError);
    if (result instanceof Refused) throw result.toError();
    return result as Results[N];
  }

  /** Resolves once this member has applied everything that was acknowledged before the call. */
  barrier(signal?: AbortSignal): Promise<void> {
    return this.#options.raft.readBarrier(signal).catch(throwClientError);
  }
}
