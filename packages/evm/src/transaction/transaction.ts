import { recoverAddress, type Signature } from "../crypto/signature.ts";
import { EvmError } from "../errors.ts";
import type { Address, Authorization, Bytes, Executable, Hash } from "../types.ts";

/** 0 legacy, 1 access list (EIP-2930), 2 dynamic fee (EIP-1559), 3 blob (EIP-4844), 4 set code (EIP-7702). */
export type TransactionType = 0 | 1 | 2 | 3 | 4;

/** The fields that the sender chooses. Types 0 and 1 have only one gas price, which is in both fee fields. */
export interface TransactionFields extends Omit<Executable, "sender"> {
  readonly type: TransactionType;
  /** Undefined only in legacy transactions that are valid on every chain. */
  readonly chainId: bigint | undefined;
  readonly authorizationList?: readonly SignedAuthorization[];
}

export interface SignedAuthorization extends Authorization {
  readonly signature: Signature;
}

/**
 * The data that accompanies a blob transaction until it is in a block (EIP-4844). Version 1 has proofs for each cell
 * (EIP-7594).
 */
export interface BlobSidecar {
  readonly version: 0 | 1;
  /** 131,072 bytes each. */
  readonly blobs: readonly Bytes[];
  /** 48 bytes each. */
  readonly commitments: readonly Bytes[];
  /** 48 bytes each. There is one proof per blob, or with version 1 one for each of its 128 cells. */
  readonly proofs: readonly Bytes[];
}

/** A signed transaction. Its hash and sender are calculated on first use and then kept. */
export interface Transaction extends TransactionFields {
  readonly signature: Signature;
  readonly sidecar?: BlobSidecar;
  /** The encoding in a block, without the sidecar. */
  readonly encoded: Bytes;
  readonly hash: Hash;
  /**
   * The account that signed. Throws `invalid-transaction` if the signature is not valid. `recoverSenders` is faster for
   * many transactions.
   */
  readonly sender: Address;
}

/** Geth's text, which clients compare. */
export const INVALID_SIGNATURE = "invalid transaction v, r, s values";

export function requireSender(hash: Hash, signature: Signature): Address {
  const sender = recoverAddress(hash, signature);
  if (!sender) throw new EvmError("invalid-transaction", INVALID_SIGNATURE);
  return sender;
}
