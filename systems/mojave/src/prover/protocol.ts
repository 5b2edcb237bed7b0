/** The protocol between sequencers and provers. */
import { type Bytes, decodeRlp, keccak256, splitRlpList, toHex } from "@coracle/evm";
import { MojaveError } from "../errors.ts";

/**
 * The calls of JSON-RPC:
 * - `moj_sendProofInput` takes a `ProofInput` and returns the job's id.
 * - `moj_getPendingJobIds` takes nothing.
 * - `moj_getProof` takes an id and returns a `ProofAnswer`, or null while the job is pending.
 */
export const calls = {
  send: "moj_sendProofInput",
  pending: "moj_getPendingJobIds",
  proof: "moj_getProof",
} as const;

export interface ProofInput {
  /** The number of the batch, in hexadecimal. */
  readonly batchNumber: string;
  /** The result of `encodeWitness` in Base64. In hexadecimal, the text could be too long for JavaScript. */
  readonly witness: string;
}

export interface ProofAnswer {
  readonly kind: "signature";
  /** The batch that was executed and signed, in hexadecimal. */
  readonly batch: string;
  readonly signature: string;
  readonly prover: string;
}

export const codes = {
  /** The same blocks are already pending here. */
  duplicate: -32020,
  /** There is no room. Send the batch again later, or to another prover. */
  full: -32021,
  /** The job was never sent here, or was sent before this prover's last start. */
  unknown: -32022,
  /** The batch could not be executed; the message says why. It may be sent again. */
  failed: -32023,
} as const;

/** Maximum size of a witness with its blocks, before Base64. */
export const MAX_INPUT_BYTES = 272 << 20;

/** Maximum number of blocks per batch: sixteen times what the leader puts into one. */
const MAX_BLOCKS = 4096;

/** The id of the job for these blocks, independent of their order: a hash of their sorted hashes. Throws `invalid`. */
export function jobIdOf(witness: Bytes): string {
  try {
    const [blocks] = splitRlpList(witness, 4);
    const hashes = splitRlpList(blocks as Bytes, MAX_BLOCKS).map((block) => {
      const [header] = splitRlpList(decodeRlp(block) as Bytes, 4);
      return Buffer.from(keccak256(header as Bytes));
    });
    return toHex(keccak256(Buffer.concat(hashes.sort(Buffer.compare))));
  } catch (error) {
    throw new MojaveError("invalid", "This is not a witness: its blocks can't be read.", { cause: error });
  }
}
