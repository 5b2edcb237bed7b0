/** The package's error class and its codes. */
import type { RpcCode } from "./rpc-codes.ts";

export type BlockchainErrorCode =
  /** A setting or argument is wrong. Both names mean the same. */
  | "config"
  | "bad-config"
  /** The request can't be right; nothing was done. */
  | "bad-request"
  | "bad-argument"
  | "bad-address"
  | "bad-cursor"
  | "bad-descriptor"
  /** Bytes or text can't be decoded. */
  | "malformed"
  /** The caller has no key, or not the one that this needs. */
  | "unauthorized"
  | "forbidden"
  | "too-many"
  /** The chain or the mempool refuses a block or transaction. */
  | "rejected"
  | "refused"
  | "insufficient"
  | "exists"
  /** Another request has, or had, the same Idempotency-Key. */
  | "in-progress"
  | "key-reused"
  | "not-found"
  /** The node has no such index, or has removed the block. */
  | "no-index"
  | "pruned"
  /** Try again later. */
  | "busy"
  /** Another process has the file open. */
  | "locked"
  /** Nothing more is stored until there is space. The node then goes on by itself. */
  | "disk-full"
  /** The chain on disk can't be used. The message says what is safe. */
  | "damaged"
  | "database"
  | "failed"
  /** The file is not a UTXO snapshot, or has other coins than it should. */
  | "bad-snapshot"
  /** A thread that checks signatures or looks for blocks has ended. */
  | "verifier"
  | "miner"
  /** No node was reached. */
  | "connection"
  /** The chain, the miner or the verifier was stopped, or the client has left. */
  | "closed"
  | P2pErrorCode
  /** A refusal of JSON-RPC. */
  | `rpc-${RpcCode}`;

/** An error for users of blockchain. `code` is for programs, the message for people. */
export class BlockchainError extends Error {
  override readonly name = "BlockchainError";
  readonly code: BlockchainErrorCode;

  constructor(code: BlockchainErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

export { messageOf } from "@coracle/pod/reason";

export type P2pErrorCode =
  /**
   * The bytes are not a valid message. The message is ignored. The connection is closed only if it is unclear where the
   * next message begins.
   */
  | "malformed"
  /** The message is well-formed but breaks the rules of the protocol. The sender is disconnected and discouraged. */
  | "misbehaving"
  /** The peer is on another network, is this node itself, or is too old. */
  | "unsuitable"
  /** Never raised: an attempt to connect that times out fails with `connection`. */
  | "timeout"
  /** The peer was not reached, or the node can't listen on its port. */
  | "connection";
