/** Signatures that prove who owns a P2PKH address. Each has 65 bytes, from which the public key can be recovered. */
import { recover, signRecoverable } from "tiny-secp256k1";
import { ByteWriter } from "../primitives/bytes.ts";
import { hash160, sha256d } from "../primitives/hash.ts";
import type { WifKey } from "./wif.ts";

/** Starts every signed message, so that no signature of a message is one of a transaction. */
const MAGIC = Buffer.from("Bitcoin Signed Message:\n");
/** The first byte of a signature is this, plus the recovery id (0 to 3), plus 4 for a compressed key. */
const HEADER_BASE = 27;
const COMPRESSED_FLAG = 4;

function messageHash(message: string): Buffer {
  const bytes = Buffer.from(message, "utf8");
  return sha256d(new ByteWriter(bytes.length + 40).varBytes(MAGIC).varBytes(bytes).take());
}

export function signMessage(message: string, { privateKey, compressed }: WifKey): Buffer {
  const { signature, recoveryId } = signRecoverable(messageHash(message), privateKey);
  return Buffer.concat([Buffer.of(HEADER_BASE + recoveryId + (compressed ? COMPRESSED_FLAG : 0)), signature]);
}

/** Whether the owner of the key with this hash signed the message. */
export function isSignedBy(keyHash: Buffer, message: string, signature: Buffer): boolean {
  const code = (signature[0] ?? 0) - HEADER_BASE;
  if (signature.length !== 65 || code < 0 || code > 7) return false;
  try {
    const isCompressed = (code & COMPRESSED_FLAG) !== 0;
    const key = recover(messageHash(message), signature.subarray(1), (code & 3) as 0 | 1 | 2 | 3, isCompressed);
    return key !== null && hash160(key).equals(keyHash);
  } catch {
    // Its numbers are not below the curve's order.
    return false;
  }
}
