/** Validates a transaction against the sender's account and the block, before it is executed. */
import { areEqual } from "../bytes/bytes.ts";
import { toChecksumAddress } from "../crypto/address.ts";
import { EMPTY_CODE_HASH } from "../crypto/keccak.ts";
import { GAS_PER_BLOB, MAX_INIT_CODE, MAX_TRANSACTION_GAS, maxTransactionBlobs } from "../forks/rules.ts";
import type { Account, BlockContext, Bytes, Executable, ForkRules, Hash } from "../types.ts";
import { InvalidTransaction } from "./errors.ts";
import { floorGas, intrinsicGas } from "./intrinsic.ts";
import type { TransactOptions } from "./machine.ts";

const MAX_NONCE = (1n << 64n) - 1n;

export interface ValidationContext {
  readonly block: BlockContext;
  readonly rules: ForkRules & { readonly blobs?: { readonly max: number } | undefined };
  /** The gas that is left in the block before this transaction. */
  readonly gasLeft: bigint;
  /** The sender's account. */
  readonly account: Account | undefined;
  code(hash: Hash): Bytes;
  readonly unchecked: NonNullable<TransactOptions["unchecked"]>;
  readonly allowsContractSenders?: boolean;
}

/** Throws `InvalidTransaction` if it can't be in the block. Checks in geth's order, to give the same reason. */
export function validate(transaction: Executable, context: ValidationContext): void {
  if (!context.unchecked.nonce) checkNonce(transaction, context);
  if (!context.unchecked.code && !context.allowsContractSenders) checkSender(context);
  checkGas(transaction, context);
  checkFees(transaction, context);
  checkBlobs(transaction, context);
  checkAuthorizations(transaction, context);
  checkFunds(transaction, context);
  checkInitCode(transaction, context);
  const needed = intrinsicGas(transaction, context.rules);
  if (transaction.gasLimit < needed) throw gasTooLow("INTRINSIC_GAS", transaction.gasLimit, needed);
  const floor = floorGas(transaction.data, context.rules);
  if (transaction.gasLimit < floor) throw gasTooLow("FLOOR_GAS", transaction.gasLimit, floor);
}

const gasTooLow = (reason: "INTRINSIC_GAS" | "FLOOR_GAS", have: bigint, want: bigint) =>
  new InvalidTransaction(reason, `have ${have}, want ${want}`);

function checkNonce({ nonce, sender }: Executable, { account }: ValidationContext): void {
  const next = account?.nonce ?? 0n;
  if (nonce === next && nonce !== MAX_NONCE) return;
  const address = `address ${toChecksumAddress(sender)}`;
  if (nonce === next) throw new InvalidTransaction("NONCE_MAX", `${address}, nonce: ${nonce}`);
  throw new InvalidTransaction(
    nonce < next ? "NONCE_TOO_LOW" : "NONCE_TOO_HIGH",
    `${address}, tx: ${nonce} state: ${next}`,
  );
}

/** EIP-3607: the sender must not have code, in any fork. EIP-7702 allows delegations. */
function checkSender({ account, rules, code }: ValidationContext): void {
  if (!account || areEqual(account.codeHash, EMPTY_CODE_HASH)) return;
  if (!rules.isPrague || !isDelegation(code(account.codeHash))) throw new InvalidTransaction("SENDER_HAS_CODE");
}

export const isDelegation = (code: Bytes): boolean =>
  code.length === 23 && code[0] === 0xef && code[1] === 1 && code[2] === 0;

function checkGas({ gasLimit }: Executable, { rules, gasLeft, unchecked }: ValidationContext): void {
  // Only calls and simulations set `unchecked.code`, and they are exempt from EIP-7825's cap too.
  if (rules.isOsaka && gasLimit > MAX_TRANSACTION_GAS && !unchecked.code) {
    throw new InvalidTransaction("GAS_LIMIT_TOO_HIGH", `cap ${MAX_TRANSACTION_GAS}, tx ${gasLimit}`);
  }
  if (gasLimit > gasLeft && !unchecked.blockGas)
    throw new InvalidTransaction("GAS_LIMIT_REACHED", `have ${gasLeft}, want ${gasLimit}`);
}

function checkFees(transaction: Executable, { rules, block, unchecked }: ValidationContext): void {
  const { maxFeePerGas, maxPriorityFeePerGas, sender, isSystem } = transaction;
  if (!rules.isLondon || isSystem || (unchecked.fee && maxFeePerGas === 0n && maxPriorityFeePerGas === 0n)) return;
  if (maxPriorityFeePerGas > maxFeePerGas) throw new InvalidTransaction("TIP_ABOVE_FEE_CAP");
  if (maxFeePerGas < block.baseFee) {
    const detail = `address ${toChecksumAddress(sender)}, maxFeePerGas: ${maxFeePerGas}, baseFee: ${block.baseFee}`;
    throw new InvalidTransaction("FEE_CAP_TOO_LOW", detail);
  }
}

function checkBlobs(transaction: Executable, { rules, block, unchecked }: ValidationContext): void {
  const { blobVersionedHashes: hashes, maxFeePerBlobGas = 0n, to } = transaction;
  if (!hashes) return;
  if (!rules.isCancun) throw new InvalidTransaction("TYPE_NOT_SUPPORTED");
  if (!to) throw new InvalidTransaction("BLOB_CREATE");
  if (hashes.length === 0) throw new InvalidTransaction("BLOBS_MISSING");
  const max = maxTransactionBlobs(rules, rules.blobs?.max ?? Number.POSITIVE_INFINITY);
  if (hashes.length > max) throw new InvalidTransaction("BLOBS_TOO_MANY", `have ${hashes.length}, at most ${max}`);
  if (hashes.some((hash) => hash[0] !== 1)) throw new InvalidTransaction("BLOB_HASH_VERSION");
  if (unchecked.fee && maxFeePerBlobGas === 0n) return;
  if (maxFeePerBlobGas < block.blobBaseFee) throw new InvalidTransaction("BLOB_FEE_CAP_TOO_LOW");
}

function checkAuthorizations({ authorizationList, to }: Executable, { rules }: ValidationContext): void {
  if (!authorizationList) return;
  if (!rules.isPrague) throw new InvalidTransaction("TYPE_NOT_SUPPORTED");
  if (!to) throw new InvalidTransaction("AUTHORIZATION_CREATE");
  if (authorizationList.length === 0) throw new InvalidTransaction("AUTHORIZATIONS_MISSING");
}

function checkInitCode({ to, data }: Executable, { rules }: ValidationContext): void {
  if (!rules.isShanghai || to || data.length <= MAX_INIT_CODE) return;
  throw new InvalidTransaction("INIT_CODE_TOO_LARGE", `code size ${data.length} limit ${MAX_INIT_CODE}`);
}

function checkFunds(transaction: Executable, { account }: ValidationContext): void {
  const { gasLimit, maxFeePerGas, value, maxFeePerBlobGas = 0n, blobVersionedHashes = [] } = transaction;
  const blobGas = BigInt(blobVersionedHashes.length) * GAS_PER_BLOB;
  const want = gasLimit * maxFeePerGas + value + blobGas * maxFeePerBlobGas;
  const have = account?.balance ?? 0n;
  if (have >= want) return;
  const sender = toChecksumAddress(transaction.sender);
  throw new InvalidTransaction("INSUFFICIENT_FUNDS", `address ${sender} have ${have} want ${want}`);
}
