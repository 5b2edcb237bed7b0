import { fromInteger } from "../../bytes/integers.ts";
import { readAuthorization } from "../../transaction/authorization.ts";
import type { SignedAuthorization, TransactionFields } from "../../transaction/transaction.ts";
import { failed } from "../errors.ts";
import { address, bytes, hash, list, record, uint64, uint256 } from "../parameters.ts";

const accessEntry = record("AccessTuple", { address, storageKeys: list(hash) });
const authorization = record("SetCodeAuthorization", {
  chainId: uint256,
  address,
  nonce: uint64,
  yParity: uint64,
  r: uint256,
  s: uint256,
});

const fields = {
  from: address,
  to: address,
  gas: uint64,
  gasPrice: uint256,
  maxFeePerGas: uint256,
  maxPriorityFeePerGas: uint256,
  value: uint256,
  nonce: uint64,
  data: bytes,
  input: bytes,
  accessList: list(accessEntry),
  chainId: uint256,
  maxFeePerBlobGas: uint256,
  blobVersionedHashes: list(hash),
  authorizationList: list(authorization),
};

/** A transaction or call as clients describe it. All fields are optional. */
export const callArguments = record("TransactionArgs", fields);
export type CallArguments = ReturnType<(typeof callArguments)["read"]>;

export const zeroAddress = new Uint8Array(20);
const none = new Uint8Array(0);

/** `input` is the newer name. Old clients send `data`, and some send both. */
export const dataOf = ({ input, data }: CallArguments): Uint8Array => input ?? data ?? none;

/** The fields that mean the same in a call and in a transaction. */
interface Payload
  extends Pick<TransactionFields, "to" | "value" | "data" | "blobVersionedHashes" | "authorizationList"> {
  readonly accessList: NonNullable<TransactionFields["accessList"]>;
}

export function payloadOf(given: CallArguments): Payload {
  const { to, value = 0n, accessList = [], blobVersionedHashes, authorizationList } = given;
  const accesses = accessList.map((entry) => ({
    address: entry.address ?? zeroAddress,
    storageKeys: entry.storageKeys ?? [],
  }));
  const payload = { to, value, data: dataOf(given), accessList: accesses };
  if (!blobVersionedHashes && !authorizationList) return payload;
  return {
    ...payload,
    ...(blobVersionedHashes && { blobVersionedHashes }),
    ...(authorizationList && { authorizationList: authorizationList.map(toAuthorization) }),
  };
}

function toAuthorization(given: NonNullable<CallArguments["authorizationList"]>[number]): SignedAuthorization {
  const { chainId = 0n, address: code = zeroAddress, nonce = 0n, yParity = 0n, r = 0n, s = 0n } = given;
  return readAuthorization([
    fromInteger(chainId),
    code,
    fromInteger(nonce),
    // All values other than 0 and 1 are equally invalid, and the value must fit into a byte.
    fromInteger(yParity > 1n ? 2n : yParity),
    fromInteger(r),
    fromInteger(s),
  ]);
}

export interface Fees {
  /** The price of a unit of gas in this block. */
  readonly gasPrice: bigint;
  readonly maxFeePerGas: bigint;
  readonly maxPriorityFeePerGas: bigint;
}

/** Returns the prices of a call, which are 0 if it names none. Throws if the given prices contradict each other. */
export function feesOf(given: CallArguments, baseFee: bigint | undefined): Fees {
  const { gasPrice, maxFeePerGas = 0n, maxPriorityFeePerGas = 0n } = given;
  if (gasPrice !== undefined) {
    if (given.maxFeePerGas !== undefined || given.maxPriorityFeePerGas !== undefined)
      throw failed("both gasPrice and (maxFeePerGas or maxPriorityFeePerGas) specified");
    return { gasPrice, maxFeePerGas: gasPrice, maxPriorityFeePerGas: gasPrice };
  }
  if (maxFeePerGas === 0n && maxPriorityFeePerGas === 0n)
    return { gasPrice: 0n, maxFeePerGas: 0n, maxPriorityFeePerGas: 0n };
  const price = (baseFee ?? 0n) + maxPriorityFeePerGas;
  return { gasPrice: price < maxFeePerGas ? price : maxFeePerGas, maxFeePerGas, maxPriorityFeePerGas };
}

/** Throws if the call is meant for another chain. */
export function requireChain({ chainId }: CallArguments, nodeChainId: bigint): void {
  if (chainId !== undefined && chainId !== nodeChainId)
    throw failed(`chainId does not match node's (have=${chainId}, want=${nodeChainId})`);
}
