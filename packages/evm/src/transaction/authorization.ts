/** Signs, encodes and decodes EIP-7702 authorizations. */
import { toCanonicalInteger } from "../bytes/integers.ts";
import { keccak256 } from "../crypto/keccak.ts";
import { isLowS, recoverAddress, type Signature, sign } from "../crypto/signature.ts";
import { EvmError } from "../errors.ts";
import { asRlpBytes, asRlpList, type Rlp } from "../rlp/decode.ts";
import { encodeRlp, type RlpInput } from "../rlp/encode.ts";
import type { Address, Bytes, Hash } from "../types.ts";
import type { SignedAuthorization } from "./transaction.ts";

type Terms = Pick<SignedAuthorization, "chainId" | "address" | "nonce">;

/** The hash that an account signs to authorize another contract's code (EIP-7702). */
const hashOf = ({ chainId, address, nonce }: Terms): Hash => {
  const terms = encodeRlp([chainId, address, nonce]);
  const tagged = new Uint8Array(terms.length + 1);
  tagged[0] = 0x05;
  tagged.set(terms, 1);
  return keccak256(tagged);
};

/** Recovers its `authority` only on first use, because only the execution of a block needs it. */
class RecoveredAuthorization implements SignedAuthorization {
  readonly chainId: bigint;
  readonly address: Address;
  readonly nonce: bigint;
  readonly signature: Signature;
  #authority: { readonly address: Address | undefined } | undefined;

  constructor({ chainId, address, nonce }: Terms, signature: Signature) {
    this.chainId = chainId;
    this.address = address;
    this.nonce = nonce;
    this.signature = signature;
  }

  get authority(): Address | undefined {
    this.#authority ??= { address: isLowS(this.signature) ? recoverAddress(hashOf(this), this.signature) : undefined };
    return this.#authority.address;
  }
}

/** Authorizes the code at `address` for the account of this key. Chain id 0 means any chain. */
export const signAuthorization = (terms: Terms, privateKey: Bytes): SignedAuthorization =>
  new RecoveredAuthorization(terms, sign(hashOf(terms), privateKey));

export const writeAuthorization = ({ chainId, address, nonce, signature }: SignedAuthorization): RlpInput => [
  chainId,
  address,
  nonce,
  signature.yParity,
  signature.r,
  signature.s,
];

export function readAuthorization(item: Rlp): SignedAuthorization {
  const items = asRlpList(item);
  const address = asRlpBytes(items[1]);
  if (items.length !== 6 || address.length !== 20) throw new EvmError("malformed", "An authorization has six fields.");
  const integer = (index: number, maxBytes: number) => toCanonicalInteger(asRlpBytes(items[index]), maxBytes);
  // A parity other than 0 or 1 makes only the authorization invalid, not the transaction.
  const signature = { yParity: Number(integer(3, 1)), r: integer(4, 32), s: integer(5, 32) };
  return new RecoveredAuthorization({ chainId: integer(0, 32), address, nonce: integer(2, 8) }, signature);
}
