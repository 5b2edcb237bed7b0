/** The precompiles SHA-256, RIPEMD-160, identity and ecrecover. */
import { createHash } from "node:crypto";
import { ripemd160 as ripemd } from "@noble/hashes/legacy.js";
import { sha256 as sha2 } from "@noble/hashes/sha2.js";
import { padStart } from "../bytes/integers.ts";
import { recoverAddress } from "../crypto/signature.ts";
import type { Bytes } from "../types.ts";
import { integerAt, priced, slice } from "./precompile.ts";

const perWord =
  (base: bigint, word: bigint) =>
  ({ length }: Bytes): bigint =>
    base + word * BigInt(Math.ceil(length / 32));

/** The minimum length for OpenSSL. For shorter inputs the call costs more than the hash. */
const MIN_OPENSSL_BYTES = 64;

export const sha256 = priced(perWord(60n, 12n), (input) =>
  input.length <= MIN_OPENSSL_BYTES ? sha2(input) : Uint8Array.from(createHash("sha256").update(input).digest()),
);

/** Implemented in JavaScript, because OpenSSL 3 has it only in its legacy provider. */
export const ripemd160 = priced(perWord(600n, 120n), (input) => padStart(ripemd(input), 32));

export const identity = priced(perWord(15n, 3n), (input) => input.slice());

/**
 * Takes the hash, v, r and s, 32 bytes each. Returns the address that signed, or nothing if the signature is not valid;
 * that is not a failure.
 */
export const ecrecover = priced(
  () => 3000n,
  (input) => {
    const v = integerAt(input, 32);
    if (v !== 27n && v !== 28n) return new Uint8Array();
    const signature = { r: integerAt(input, 64), s: integerAt(input, 96), yParity: Number(v - 27n) };
    const address = recoverAddress(slice(input, 0, 32), signature);
    return address ? padStart(address, 32) : new Uint8Array();
  },
);
