/** The proof of a batch of blocks: a prover's signature of the result of executing them, and its RLP encoding. */
import { type Address, type Bytes, decodeRlp, encodeRlp, recoverAddress, sign, toInteger, toWord } from "@coracle/evm";
import { MojaveError } from "../errors.ts";
import { numberOf } from "../records/names.ts";
import type { Records } from "../records/records.ts";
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

const SIGNATURE_BYTES = 65;

export function signBatch(batch: Batch, chainId: bigint, privateKey: Bytes): Proof {
  const { r, s, yParity } = sign(batchId(batch, chainId), privateKey);
  return { kind: "signature", signature: Buffer.concat([toWord(r), toWord(s), Uint8Array.of(yParity)]) };
}

/**
 * The prover's account. If something else was signed, the result is some other account. Undefined if the signature is
 * invalid.
 */
export function proverOf({ signature }: Proof, batch: Batch, chainId: bigint): Address | undefined {
  if (signature.length !== SIGNATURE_BYTES) return undefined;
  const [r, s] = [toInteger(signature.subarray(0, 32)), toInteger(signature.subarray(32, 64))];
  return recoverAddress(batchId(batch, chainId), { r, s, yParity: signature[64] as number });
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
export function lastProven(records: Records): bigint {
  for (const [name] of records.list("proof/", { isReversed: true, limit: 1 })) return numberOf(name);
  return 0n;
}
