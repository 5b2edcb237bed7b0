import { keccak256 } from "../crypto/keccak.ts";
import type { Address, Bytes, Hash } from "../types.ts";
import { decodeTransaction } from "./codec.ts";
import type { Transaction, TransactionType } from "./transaction.ts";

/**
 * A transaction of a stored block. It is decoded when one of its fields is read: most callers need a single transaction
 * of a block with hundreds.
 */
export class StoredTransaction implements Transaction {
  readonly encoded: Bytes;
  readonly sender: Address;
  #hash: Hash | undefined;
  #decoded: Transaction | undefined;

  constructor(encoded: Bytes, sender: Address) {
    this.encoded = encoded;
    this.sender = sender;
  }

  get hash(): Hash {
    this.#hash ??= keccak256(this.encoded);
    return this.#hash;
  }

  get #fields(): Transaction {
    this.#decoded ??= decodeTransaction(this.encoded, this.sender);
    return this.#decoded;
  }

  /** Needs no decoding, so neither does encoding the block. A legacy transaction is a list. */
  get type(): TransactionType {
    const first = this.encoded[0] as number;
    return first >= 0xc0 ? 0 : (first as TransactionType);
  }
  get chainId() {
    return this.#fields.chainId;
  }
  get nonce() {
    return this.#fields.nonce;
  }
  get gasLimit() {
    return this.#fields.gasLimit;
  }
  get to() {
    return this.#fields.to;
  }
  get value() {
    return this.#fields.value;
  }
  get data() {
    return this.#fields.data;
  }
  get maxFeePerGas() {
    return this.#fields.maxFeePerGas;
  }
  get maxPriorityFeePerGas() {
    return this.#fields.maxPriorityFeePerGas;
  }
  get accessList() {
    return this.#fields.accessList;
  }
  get maxFeePerBlobGas() {
    return this.#fields.maxFeePerBlobGas;
  }
  get blobVersionedHashes() {
    return this.#fields.blobVersionedHashes;
  }
  get authorizationList() {
    return this.#fields.authorizationList;
  }
  get signature() {
    return this.#fields.signature;
  }
  get isSystem() {
    return this.#fields.isSystem;
  }
}
