/** Encodes, decodes and signs Ethereum's transactions of all types. */
import { keccak256, keccakList } from "../crypto/keccak.ts";
import { type Signature, sign } from "../crypto/signature.ts";
import { EvmError } from "../errors.ts";
import { asRlpList, decodeRlp, RlpFields } from "../rlp/decode.ts";
import { encodeTyped, type RlpInput } from "../rlp/encode.ts";
import type { Address, Bytes, Hash } from "../types.ts";
import { type Draft, formats } from "./formats.ts";
import { readSidecar } from "./sidecar.ts";
import {
  type BlobSidecar,
  INVALID_SIGNATURE,
  requireSender,
  type Transaction,
  type TransactionFields,
  type TransactionType,
} from "./transaction.ts";

/**
 * Decodes a transaction as clients send it and blocks contain it: a list, or a type byte and a list. Blob transactions
 * may have a sidecar. Throws `malformed` for any other form, and if the encoding is not canonical. `checkTransaction`
 * determines whether the chain accepts the transaction. If the sender is already known, give `sender`; it is trusted.
 */
export function decodeTransaction(bytes: Bytes, sender?: Address): Transaction {
  const first = bytes[0] ?? 0;
  if (first >= 0xc0) return decodeLegacy(bytes, sender); // An RLP list.
  // A type byte must be followed at least by an empty list.
  if (first < 1 || first > 4 || bytes.length < 2)
    throw new EvmError(
      "malformed",
      bytes.length < 2 ? "typed transaction too short" : "transaction type not supported",
    );
  const items = new RlpFields(bytes, 1);
  if (first !== 3 || !items.isList(0)) return decodeTyped(first as TransactionType, items, bytes, sender);
  // The network form of a blob transaction: a list of the transaction itself and the sidecar's parts.
  const parts = asRlpList(decodeRlp(bytes.subarray(1)));
  const encoded = encodeTyped(3, asRlpList(parts[0]));
  return decodeTyped(3, new RlpFields(encoded, 1), encoded, sender, readSidecar(parts));
}

/** Returns the canonical encoding, as in blocks: without a sidecar. */
export const encodeTransaction = (transaction: Transaction): Bytes => transaction.encoded;

/** Returns the encoding that nodes and clients exchange: with the sidecar, if there is one. */
export function encodeWithSidecar({ encoded, sidecar }: Transaction): Bytes {
  if (!sidecar) return encoded;
  const { version, blobs, commitments, proofs } = sidecar;
  const body = decodeRlp(encoded.subarray(1));
  return encodeTyped(
    3,
    version === 0 ? [body, blobs, commitments, proofs] : [body, version, blobs, commitments, proofs],
  );
}

/** Returns the hash that the sender signs. */
export function signingHash(fields: TransactionFields): Hash {
  const known = DecodedTransaction.signedHash(fields);
  if (known) return known;
  const items = writeFields(fields);
  const hasChain = fields.type === 0 && fields.chainId !== undefined;
  return keccak256(encodeTyped(fields.type, hasChain ? [...items, fields.chainId, 0, 0] : items));
}

/** Throws `malformed` if the key is not valid. */
export const signTransaction = (fields: TransactionFields, privateKey: Bytes, sidecar?: BlobSidecar): Transaction =>
  withSignature(fields, sign(signingHash(fields), privateKey), { sidecar });

/** `sender` is trusted even if the signature is not its own, so that development chains can impersonate accounts. */
export function withSignature(
  fields: TransactionFields,
  signature: Signature,
  { sender, sidecar }: { readonly sender?: Address | undefined; readonly sidecar?: BlobSidecar | undefined } = {},
): Transaction {
  const items = [...writeFields(fields), signatureV(fields, signature), signature.r, signature.s];
  const encoded = encodeTyped(fields.type, items);
  // Decode the result again, so that fields which others would read differently cause an error here.
  return new DecodedTransaction(decodeTransaction(encoded), signature, encoded, sender, sidecar);
}

const writeFields = (fields: TransactionFields): readonly RlpInput[] =>
  formats[fields.type].map((field) => field.write(fields));

/** The value v: 27 or 28 before EIP-155. Since then it contains the chain's id. */
function signatureV({ type, chainId }: TransactionFields, { yParity }: Signature): bigint {
  if (type !== 0) return BigInt(yParity);
  return BigInt(yParity) + (chainId === undefined ? 27n : 35n + 2n * chainId);
}

function decodeLegacy(bytes: Bytes, sender?: Address): Transaction {
  const items = new RlpFields(bytes);
  const fields = read(0, items);
  const v = items.integer(6, 33);
  // v has neither of the two valid forms, so the signature can't be valid.
  if (v < 35n && v !== 27n && v !== 28n) throw new EvmError("malformed", INVALID_SIGNATURE);
  const isProtected = v >= 35n;
  const yParity = Number(isProtected ? (v - 35n) & 1n : v - 27n);
  const chainId = isProtected ? (v - 35n) / 2n : undefined;
  return new DecodedTransaction({ ...fields, chainId }, readSignature(items, yParity), bytes, sender);
}

function decodeTyped(
  type: TransactionType,
  items: RlpFields,
  encoded: Bytes,
  sender?: Address,
  sidecar?: BlobSidecar,
): Transaction {
  const fields = read(type, items);
  const yParity = Number(items.integer(items.length - 3, 1));
  const signature = readSignature(items, yParity);
  return new DecodedTransaction(fields, signature, encoded, sender, sidecar, items.endOf(items.length - 4));
}

function read(type: TransactionType, items: RlpFields): TransactionFields {
  const format = formats[type];
  if (items.length !== format.length + 3)
    throw new EvmError(
      "malformed",
      `A transaction of type ${type} has ${format.length + 3} fields, not ${items.length}.`,
    );
  const draft: Draft = { type };
  for (const [index, field] of format.entries()) field.read(items, index, draft);
  // The type is safe, because each format sets all fields that its transaction type requires.
  return draft as TransactionFields;
}

const readSignature = (items: RlpFields, yParity: number): Signature => ({
  yParity,
  r: items.integer(items.length - 2),
  s: items.integer(items.length - 1),
});

class DecodedTransaction implements Transaction {
  readonly type: TransactionType;
  readonly chainId: bigint | undefined;
  readonly nonce: bigint;
  readonly gasLimit: bigint;
  readonly to: Address | undefined;
  readonly value: bigint;
  readonly data: Bytes;
  readonly maxFeePerGas: bigint;
  readonly maxPriorityFeePerGas: bigint;
  readonly accessList: TransactionFields["accessList"];
  readonly maxFeePerBlobGas: bigint | undefined;
  readonly blobVersionedHashes: readonly Hash[] | undefined;
  readonly authorizationList: TransactionFields["authorizationList"];
  readonly signature: Signature;
  readonly encoded: Bytes;
  readonly isSystem: boolean;
  readonly sidecar?: BlobSidecar;
  /** The position of the signature in `encoded`. Undefined if the signing hash needs a new encoding. */
  readonly #signatureAt: number | undefined;
  #hash: Hash | undefined;
  #sender: Address | undefined;

  constructor(
    fields: TransactionFields,
    signature: Signature,
    encoded: Bytes,
    sender?: Address,
    sidecar?: BlobSidecar,
    signatureAt?: number,
  ) {
    this.type = fields.type;
    this.chainId = fields.chainId;
    this.nonce = fields.nonce;
    this.gasLimit = fields.gasLimit;
    this.to = fields.to;
    this.value = fields.value;
    this.data = fields.data;
    this.maxFeePerGas = fields.maxFeePerGas;
    this.maxPriorityFeePerGas = fields.maxPriorityFeePerGas;
    this.accessList = fields.accessList;
    this.maxFeePerBlobGas = fields.maxFeePerBlobGas;
    this.blobVersionedHashes = fields.blobVersionedHashes;
    this.authorizationList = fields.authorizationList;
    this.signature = signature;
    this.encoded = encoded;
    this.isSystem = signature.r === 0n && signature.s === 0n;
    this.#sender = sender;
    this.#signatureAt = signatureAt;
    if (sidecar) this.sidecar = sidecar;
  }

  get hash(): Hash {
    this.#hash ??= keccak256(this.encoded);
    return this.#hash;
  }

  get sender(): Address {
    this.#sender ??= requireSender(signingHash(this), this.signature);
    return this.#sender;
  }

  /** Computes the signing hash directly from the encoded bytes. Returns undefined if that is not possible. */
  static signedHash(transaction: TransactionFields): Hash | undefined {
    if (!(transaction instanceof DecodedTransaction) || transaction.#signatureAt === undefined) return undefined;
    const { type, encoded } = transaction;
    const head = encoded[1] as number;
    const start = head < 0xf8 ? 2 : 2 + head - 0xf7; // Skip the type byte and the list's RLP prefix.
    return keccakList(type, encoded, start, transaction.#signatureAt);
  }

  /** Whether `sender` is available without recovering it. */
  static isSenderKnown(transaction: Transaction): boolean {
    return !(transaction instanceof DecodedTransaction) || transaction.#sender !== undefined;
  }

  /** Sets the sender of a transaction, if it was recovered elsewhere. */
  static setSender(transaction: Transaction, sender: Address): void {
    if (transaction instanceof DecodedTransaction) transaction.#sender = sender;
  }
}

export const { isSenderKnown, setSender } = DecodedTransaction;
