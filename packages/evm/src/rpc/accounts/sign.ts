/** Signs transactions, messages and typed data with the keys that this node holds, for JSON-RPC. */
import type { Signer } from "../../backend.ts";
import { concat } from "../../bytes/bytes.ts";
import { toHex } from "../../bytes/hex.ts";
import { toInteger } from "../../bytes/integers.ts";
import { keccak256 } from "../../crypto/keccak.ts";
import { recoverAddress } from "../../crypto/signature.ts";
import { signingHash, withSignature } from "../../transaction/codec.ts";
import type { Address, Bytes } from "../../types.ts";
import type { CallArguments } from "../call/arguments.ts";
import { unsignedTransaction } from "../call/transaction.ts";
import type { Context } from "../context.ts";
import { failed } from "../errors.ts";
import { formatTransaction } from "../format/transaction.ts";
import { requireFeeWithinCap } from "../transaction-fee.ts";
import { complete } from "./complete.ts";
import { type TypedData, typedDataDigest } from "./typed-data.ts";

function signerOf({ backend }: Context): Signer {
  // Geth's text, which clients compare.
  if (!backend.signer) throw failed("unknown account");
  return backend.signer;
}

/** The hash that `personal_sign` signs. The prefix prevents that somebody signs a transaction unknowingly (EIP-191). */
const messageDigest = (message: Bytes) =>
  keccak256(concat(Buffer.from(`\x19Ethereum Signed Message:\n${message.length}`), message));

/** Adds the chain's id even to a legacy transaction, so that nobody can replay it on another chain. */
async function completeForSigning(context: Context, given: CallArguments) {
  return { ...(await complete(context, given)), chainId: context.chain.chainId };
}

export async function send(context: Context, given: CallArguments): Promise<string> {
  const signer = signerOf(context);
  const transaction = await completeForSigning(context, given);
  requireFeeWithinCap(transaction, context.limits.txFeeCap);
  return toHex(await signer.send({ ...transaction, isNonceFree: given.nonce === undefined }));
}

export async function signTransaction(context: Context, given: CallArguments) {
  const signer = signerOf(context);
  if (given.gas === undefined) throw failed("gas not specified");
  if (given.gasPrice === undefined && (given.maxFeePerGas === undefined || given.maxPriorityFeePerGas === undefined))
    throw failed("missing gasPrice or maxFeePerGas/maxPriorityFeePerGas");
  if (given.nonce === undefined) throw failed("nonce not specified");
  const { sender, ...fields } = await completeForSigning(context, given);
  requireFeeWithinCap(fields, context.limits.txFeeCap);
  const signed = await signer.sign(sender, signingHash(fields));
  const transaction = withSignature(fields, {
    r: toInteger(signed.subarray(0, 32)),
    s: toInteger(signed.subarray(32, 64)),
    yParity: signed[64]! - 27,
  });
  return { raw: toHex(transaction.encoded), tx: formatTransaction(transaction) };
}

/** Sends a waiting transaction again, with another gas price or gas limit. */
export async function resend(
  context: Context,
  given: CallArguments,
  gasPrice?: bigint,
  gasLimit?: bigint,
): Promise<string> {
  const signer = signerOf(context);
  if (given.nonce === undefined) throw failed("missing transaction nonce in transaction spec");
  const { sender, ...old } = await completeForSigning(context, given);
  const oldHash = toHex(signingHash(old));
  const { pending, queued } = await context.backend.pool.content(sender);
  if (![...pending, ...queued].some((waiting) => toHex(signingHash(waiting)) === oldHash))
    throw failed(`transaction ${toHex(unsignedTransaction(old, sender).hash)} not found`);
  const price = gasPrice ? { maxFeePerGas: gasPrice, maxPriorityFeePerGas: gasPrice } : {};
  const next = { ...old, ...price, ...(gasLimit && { gasLimit }), sender };
  requireFeeWithinCap(next, context.limits.txFeeCap);
  return toHex(await signer.send(next));
}

export async function signMessage(context: Context, account: Address, message: Bytes): Promise<string> {
  return toHex(await signerOf(context).sign(account, messageDigest(message)));
}

export const signTypedData = async (context: Context, account: Address, data: TypedData): Promise<string> =>
  toHex(await signerOf(context).sign(account, typedDataDigest(data)));

export function recoverSigner(message: Bytes, signature: Bytes): string {
  if (signature.length !== 65) throw failed("signature must be 65 bytes long");
  const v = signature[64];
  if (v !== 27 && v !== 28) throw failed("invalid Ethereum signature (V is not 27 or 28)");
  const [r, s] = [toInteger(signature.subarray(0, 32)), toInteger(signature.subarray(32, 64))];
  const signer = recoverAddress(messageDigest(message), { r, s, yParity: v - 27 });
  if (!signer) throw failed("recovery failed");
  return toHex(signer);
}

export const accountsOf = async ({ backend }: Context): Promise<readonly string[]> =>
  ((await backend.signer?.accounts()) ?? []).map(toHex);
