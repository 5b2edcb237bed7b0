/** The interface through which a sequencer or a node offers its blocks to other nodes. `serve.ts` serves it. */
import type { Bytes, Chain, ChainNode, Hash } from "@coracle/evm";
import type { Records } from "../records/records.ts";

export interface FeedSource {
  /** Every block on this chain is final. */
  readonly chain: Chain;
  /** The chain's folder, from which new nodes get a snapshot. Undefined if none is offered. */
  readonly dir?: string | undefined;
  /** Contains the sequencers' signatures of the blocks. */
  readonly records: Records;
  /** Followers are told about the transactions that wait in its pool. */
  readonly node: Pick<ChainNode, "pool" | "service">;
  /** The epoch of the current leader; 0 before there was one. */
  readonly epoch: () => number;
  /** The lowest tip to suggest to wallets, in wei. Default: 0. */
  readonly minimumTip?: () => bigint;
  /**
   * Accepts transactions. Resolves once they can no longer be lost, with a result for each. Rejects with `unreachable`
   * while there is no leader.
   */
  submit(raw: readonly Bytes[]): Promise<readonly SubmitResult[]>;
  /** Answers a request of `deposits/relay.ts`. Default: refuses it. */
  readonly deposits?: (payload: Bytes) => Promise<Bytes>;
  /** Calls the listener when the chain has grown. */
  subscribe(listener: () => void): () => void;
}

/** The error is in JSON-RPC's form, with geth's message. Sending a known transaction again is not an error. */
export type SubmitResult =
  { readonly hash: Hash } | { readonly error: { readonly code: number; readonly message: string } };
