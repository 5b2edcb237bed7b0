/** The stateless checks of a signed transaction against a chain's rules. */
import { areEqual } from "../bytes/bytes.ts";
import { isLowS } from "../crypto/signature.ts";
import { EvmError } from "../errors.ts";
import type { ChainRules } from "../forks/rules.ts";
import { versionedHashOf } from "../precompiles/point-evaluation.ts";
import type { Bytes, Hash } from "../types.ts";
import type { BlobSidecar, Transaction, TransactionType } from "./transaction.ts";

/** Whether each transaction type may be used under the given rules. */
const supported: Readonly<Record<TransactionType, (rules: ChainRules) => boolean>> = {
  0: () => true,
  1: (rules) => rules.isBerlin,
  2: (rules) => rules.isLondon,
  3: (rules) => rules.isCancun,
  4: (rules) => rules.isPrague,
};

/**
 * Checks a transaction without the state: its type is supported, it is for this chain, and its signature has the only
 * valid form. Throws `invalid-transaction` with geth's texts, because clients compare them. The machine checks
 * everything else.
 */
export function checkTransaction(transaction: Transaction, rules: ChainRules): void {
  const reason = invalidReason(transaction, rules);
  if (reason) throw new EvmError("invalid-transaction", reason);
}

function invalidReason(transaction: Transaction, rules: ChainRules): string | undefined {
  const { type, chainId, signature } = transaction;
  if (!supported[type](rules)) return "transaction type not supported";
  if (type === 0 && chainId !== undefined && !rules.isEip155) return "invalid transaction v, r, s values";
  if (chainId !== undefined && chainId !== rules.chainId)
    return `invalid chain id for signer: have ${chainId} want ${rules.chainId}`;
  if (transaction.isSystem || (rules.isHomestead && !isLowS(signature))) return "invalid transaction v, r, s values";
  // A node that passed on blobs other than those the transaction names would be treated as malicious by its peers.
  if (transaction.sidecar && !matchesHashes(transaction.sidecar, transaction.blobVersionedHashes ?? []))
    return "blob sidecar does not match the versioned hashes";
  return undefined;
}

const matchesHashes = ({ commitments }: BlobSidecar, hashes: readonly Hash[]): boolean =>
  commitments.length === hashes.length &&
  hashes.every((hash, index) => areEqual(hash, versionedHashOf(commitments[index] as Bytes)));
