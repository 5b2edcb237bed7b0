/** ECDSA signatures of blocks, commitments and proofs: r, s and the parity. */
import { type Address, type Bytes, concat, type Hash, recoverAddress, sign, toInteger, toWord } from "@coracle/evm";

export const SIGNATURE_BYTES = 65;

export function signatureOf(hash: Hash, key: Bytes): Bytes {
  const { r, s, yParity } = sign(hash, key);
  return concat(toWord(r), toWord(s), Uint8Array.of(yParity));
}

/** Undefined if the signature is invalid. */
export function signerOf(hash: Hash, signature: Bytes): Address | undefined {
  if (signature.length !== SIGNATURE_BYTES) return undefined;
  const [r, s] = [toInteger(signature.subarray(0, 32)), toInteger(signature.subarray(32, 64))];
  return recoverAddress(hash, { r, s, yParity: signature[64] as number });
}
