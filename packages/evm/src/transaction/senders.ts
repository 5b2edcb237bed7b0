import { recoverAddresses } from "../crypto/recovery.ts";
import { EvmError } from "../errors.ts";
import type { Address, Hash } from "../types.ts";
import { isSenderKnown, setSender, signingHash } from "./codec.ts";
import { INVALID_SIGNATURE, type Transaction } from "./transaction.ts";

/**
 * Recovers the senders of many transactions in advance. This takes most of the time of a plain transfer, so it uses all
 * cores. `known` returns senders that were recovered before, for example by a pool. Throws `invalid-transaction` with
 * the index of the first transaction whose signature is not valid.
 */
export function recoverSenders(
  transactions: readonly Transaction[],
  known: (hash: Hash) => Address | undefined = () => undefined,
): void {
  const unknown: { readonly transaction: Transaction; readonly index: number }[] = [];
  for (const [index, transaction] of transactions.entries()) {
    if (isSenderKnown(transaction)) continue;
    const sender = known(transaction.hash);
    if (sender) setSender(transaction, sender);
    else unknown.push({ transaction, index });
  }
  const signed = unknown.map(({ transaction }) => ({
    hash: signingHash(transaction),
    signature: transaction.signature,
  }));
  for (const [i, sender] of recoverAddresses(signed).entries()) {
    const { transaction, index } = unknown[i]!;
    if (!sender) throw new EvmError("invalid-transaction", `Transaction ${index}: ${INVALID_SIGNATURE}`);
    setSender(transaction, sender);
  }
}
