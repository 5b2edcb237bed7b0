/** What sequencers and nodes do with the leader's answer to a transaction. */
import { type Address, type Bytes, type ChainNode, EvmError, type Hash, keccak256, PoolError } from "@coracle/evm";
import { MojaveError } from "../errors.ts";
import type { SubmitResult } from "./source.ts";

/** Throws the leader's refusal, with its code of JSON-RPC. */
export function hashOrThrow(result: SubmitResult): Hash {
  if ("hash" in result) return result.hash;
  throw Object.assign(new MojaveError("refused", result.error.message), result.error);
}

/** Adds a transaction that the leader has accepted to this pool at once, since its sender may ask for the next nonce. */
export function addAccepted(node: ChainNode, raw: Bytes, sender?: Address): void {
  const hash = keccak256(raw);
  if (node.pool.get(hash) || node.chain.reader.position(hash)) return;
  try {
    node.submit(raw, sender);
  } catch (error) {
    // This chain may be a block behind, or a source may have sent something invalid.
    if (!(error instanceof PoolError || error instanceof EvmError)) throw error;
  }
}
