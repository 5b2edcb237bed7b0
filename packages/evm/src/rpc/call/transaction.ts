import { areEqual } from "../../bytes/bytes.ts";
import { keccak256 } from "../../crypto/keccak.ts";
import { encodeTyped } from "../../rlp/encode.ts";
import { formats } from "../../transaction/formats.ts";
import type { Transaction, TransactionFields, TransactionType } from "../../transaction/transaction.ts";
import type { Address } from "../../types.ts";
import { failed } from "../errors.ts";
import { type CallArguments, feesOf, payloadOf } from "./arguments.ts";

/** Creates an unsigned transaction of this sender. Its signature consists of zeros, and its hash includes them. */
export function unsignedTransaction(fields: TransactionFields, sender: Address): Transaction {
  const { type } = fields;
  const items = [...formats[type].map((field) => field.write(fields)), 0, 0, 0];
  const encoded = encodeTyped(type, items);
  return { ...fields, sender, signature: { r: 0n, s: 0n, yParity: 0 }, encoded, hash: keccak256(encoded) };
}

/** Returns the fields of a transaction that does the same as the call. */
export function fieldsOf(
  given: CallArguments,
  filled: { readonly nonce: bigint; readonly gasLimit: bigint; readonly chainId: bigint; readonly baseFee: bigint },
): TransactionFields {
  const { maxFeePerGas, maxPriorityFeePerGas } = feesOf(given, filled.baseFee);
  const { accessList, authorizationList, ...payload } = payloadOf(given);
  return {
    ...payload,
    type: typeOf(given),
    nonce: filled.nonce,
    gasLimit: filled.gasLimit,
    chainId: given.gasPrice === undefined ? filled.chainId : undefined,
    maxFeePerGas,
    maxPriorityFeePerGas,
    accessList,
    ...(given.maxFeePerBlobGas !== undefined && { maxFeePerBlobGas: given.maxFeePerBlobGas }),
    ...(authorizationList && { authorizationList }),
  };
}

/**
 * Throws if signing would drop `data` in favour of `input`, or the authorizations, because a gas price makes a legacy
 * transaction. Traces and simulations need no check: they execute the fields, whatever the type can encode.
 */
export function requireSignable({ data, input, gasPrice, authorizationList }: CallArguments): void {
  if (data && input && !areEqual(data, input))
    throw failed('both "data" and "input" are set and not equal. Please use "input" to pass transaction call data');
  if (gasPrice !== undefined && authorizationList?.length)
    throw failed("both gasPrice and authorizationList specified");
}

function typeOf({ gasPrice, authorizationList, blobVersionedHashes }: CallArguments): TransactionType {
  if (gasPrice !== undefined) return 0;
  if (authorizationList) return 4;
  return blobVersionedHashes ? 3 : 2;
}
