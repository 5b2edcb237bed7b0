/** System transactions: unsigned, fee-free calls that the chain itself puts first in a block. */
import { areEqual } from "../bytes/bytes.ts";
import { fromHex } from "../bytes/hex.ts";
import { encodeTyped } from "../rlp/encode.ts";
import type { Address, Bytes } from "../types.ts";
import { decodeTransaction } from "./codec.ts";
import { formats } from "./formats.ts";
import type { Transaction } from "./transaction.ts";

/**
 * The sender of the chain's own transactions. Nobody has its key. Rollups use the same address, so tools know it:
 * Foundry's `cast run` skips its transactions instead of failing because they pay no fees.
 */
export const SYSTEM_SENDER: Address = fromHex("0xdeaddeaddeaddeaddeaddeaddeaddeaddead0001");

/** A call that the chain itself makes before a block's first transaction. */
export interface SystemCall {
  readonly to: Address;
  readonly data: Bytes;
  readonly gasLimit: bigint;
}

/**
 * Converts the call into a transaction that can be part of a block. Ethereum's clients can read it like any other: it
 * has type 2, no fees, and a signature of zeros. `nonce` is the system sender's next nonce, which makes hashes unique.
 */
export function systemTransaction(call: SystemCall, { chainId, nonce }: SystemFields): Transaction {
  const fields = { ...call, type: 2, chainId, nonce, value: 0n, maxFeePerGas: 0n, maxPriorityFeePerGas: 0n } as const;
  const items = [...formats[2].map((field) => field.write(fields)), 0, 0, 0];
  return decodeTransaction(encodeTyped(2, items), SYSTEM_SENDER);
}

interface SystemFields {
  readonly chainId: bigint;
  readonly nonce: bigint;
}

/** Whether the transaction has exactly the form that `systemTransaction` creates. */
export function isSystemTransaction(transaction: Transaction, chainId: bigint): boolean {
  const { to, data, gasLimit, nonce, isSystem, encoded } = transaction;
  return (
    isSystem === true &&
    to !== undefined &&
    areEqual(systemTransaction({ to, data, gasLimit }, { chainId, nonce }).encoded, encoded)
  );
}
