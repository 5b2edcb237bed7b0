/** The proof of a batch of blocks: a prover's signature of the result of executing them, and its RLP encoding. */
import { type Address, type Bytes, decodeRlp, encodeRlp } from "@coracle/evm";
import { MojaveError } from "../errors.ts";
import { lastNumber } from "../records/names.ts";
import type { Records } from "../records/records.ts";
import { signatureOf, signerOf } from "../signature.ts";
import { type Batch, batchId } from "./batch.ts";

/**
 * `signature` means that a prover has executed the batch's blocks from their witness and signed the result. Whoever
 * relies on it must trust the prover's key. It is not a validity proof, which would need no trust and would be another
 * kind.
 */
export interface Proof {
  readonly kind: "signature";
  /** The signature of the batch's id: r, s and the parity, 65 bytes in total. */
  readonly signature: Bytes;
}

export function signBatch(batch: Batch, chainId: bigint, privateKey: Bytes): Proof {
  return { kind: "signature", signature: signatureOf(batchId(batch, chainId), privateKey) };
}

/**
 * The prover's account. If something else was signed, the result is some other account. Undefined if the signature is
 * invalid.
 */
export function proverOf({ signature }: Proof, batch: Batch, chainId: bigint): Address | undefined {
  return signerOf(batchId(batch, chainId), signature);
}

export const encodeProof = ({ kind, signature }: Proof): Bytes => encodeRlp([Buffer.from(kind), signature]);

/** Throws `invalid`. */
export function decodeProof(bytes: Bytes): Proof {
  const [kind, signature] = decodeRlp(bytes) as readonly unknown[];
  if (
    !(kind instanceof Uint8Array) ||
    !(signature instanceof Uint8Array) ||
    Buffer.from(kind).toString() !== "signature"
  )
    throw new MojaveError("invalid", "This version does not know this kind of proof. Upgrade to the newest one.");
  return { kind: "signature", signature };
}

/** The number of the last batch up to which all have proofs; 0 if none has. */
export const lastProven = (records: Records): bigint => lastNumber(records, "proof");
