/**
 * The requests that CometBFT's RPC sends to the thread of consensus. It reads transactions and receipts directly from
 * the stores, so it needs no more than these few requests.
 */
import type { ChainState, Commit, Evidence, Header, HeightState, ValidatorSet } from "@coracle/bft";
import type { Backend } from "@coracle/evm";

type Extension = NonNullable<Backend["extension"]>;

/** A decided block without its payload, and the validators that voted on it. */
export interface DecidedSummary {
  readonly header: Header;
  readonly lastCommit: Commit | undefined;
  readonly evidence: readonly Evidence[];
  readonly payloadBytes: number;
  readonly commit: Commit;
  readonly validators: ValidatorSet;
  /** The validators that voted on the previous block. */
  readonly lastValidators: ValidatorSet;
}

export interface NodeStatus {
  readonly height: number;
  readonly firstHeight: number;
  readonly isCatchingUp: boolean;
  /** The validators that vote on the next block. */
  readonly validators: ValidatorSet;
  readonly peers: readonly { readonly id: string; readonly height: number }[];
}

export interface UnconfirmedTransactions {
  readonly total: number;
  readonly bytes: number;
  /** At most as many as requested, encoded as in a block. */
  readonly transactions: readonly Uint8Array[];
}

export interface Consensus {
  status(): Promise<NodeStatus>;
  block(height: number): Promise<DecidedSummary | undefined>;
  state(): Promise<HeightState & Pick<ChainState, "time" | "validators">>;
  waiting(limit: number): Promise<UnconfirmedTransactions>;
}

const CONSENSUS_METHODS = ["status", "block", "state", "waiting"] as const satisfies readonly (keyof Consensus)[];

/** The two ends of the connection. They use the port through which JSON-RPC calls the chain's own methods. */
export const extensionOf = (consensus: Consensus): Extension => {
  const answers = consensus as unknown as Readonly<Record<string, (...values: readonly unknown[]) => Promise<unknown>>>;
  return { methods: [], call: async (method, values) => answers[method]?.(...values) };
};

export const consensusClient = ({ call }: Extension): Consensus =>
  Object.fromEntries(
    CONSENSUS_METHODS.map((method) => [method, (...values: readonly unknown[]) => call(method, values)]),
  ) as unknown as Consensus;
