/** Replace-by-fee in the mempool, by the rules of BIP 125 as Bitcoin Core applies them. */
import { hashText } from "../../primitives/hash.ts";
import type { PoolEntry } from "../graph/entry.ts";
import type { PoolGraph } from "../graph/graph.ts";
import type { MempoolPolicy } from "../types.ts";
import { feeAt } from "./fee-rate.ts";
import { isTruc } from "./truc.ts";

export interface Replacement {
  readonly candidate: PoolEntry;
  /** The entries that spend the same outputs as the candidate. */
  readonly conflicts: ReadonlySet<PoolEntry>;
  /** The conflicts and all their descendants. */
  readonly replaced: ReadonlySet<PoolEntry>;
  /** The candidate's ancestors in the pool. */
  readonly ancestors: ReadonlySet<PoolEntry>;
}

export interface Refusal {
  readonly reason: string;
  readonly detail: string;
}

const refusal = (reason: string, detail = ""): Refusal => ({ reason, detail });
const rejecting = ({ txid }: PoolEntry): string => `rejecting replacement ${hashText(txid)}`;

/**
 * Rule 1: every conflicting transaction must allow its replacement. As in Bitcoin Core, only what it signals itself
 * counts, not what its ancestors do. Version 3 is such a signal.
 */
export function checkSignals(conflicts: Iterable<PoolEntry>, policy: MempoolPolicy): Refusal | undefined {
  if (policy.replacement === "all") return undefined;
  for (const conflict of conflicts) {
    if (policy.replacement === "none" || !(conflict.signals || isTruc(conflict.tx)))
      return refusal("txn-mempool-conflict");
  }
  return undefined;
}

/** Checks rules 2 to 5, and that the candidate does not depend on what it replaces. */
export function checkReplacement(
  replacement: Replacement,
  graph: PoolGraph,
  policy: MempoolPolicy,
): Refusal | undefined {
  const { candidate, conflicts, replaced, ancestors } = replacement;
  for (const ancestor of ancestors) {
    if (conflicts.has(ancestor)) {
      return refusal("bad-txns-spends-conflicting-tx", `${hashText(candidate.txid)} spends conflicting transaction`);
    }
  }
  if (replaced.size > policy.maxReplaced) {
    const reason = "too many potential replacements";
    return refusal(reason, `${rejecting(candidate)}; ${reason} (${replaced.size} > ${policy.maxReplaced})`);
  }
  return checkInputs(replacement, graph) ?? checkFees(replacement, policy);
}

/** Rule 2: the candidate must not spend from an unconfirmed transaction, unless one of the conflicts does too. */
function checkInputs({ candidate, conflicts }: Replacement, graph: PoolGraph): Refusal | undefined {
  const known = new Set([...conflicts].flatMap(({ parents }) => [...parents]));
  for (const [index, { prevout }] of candidate.tx.inputs.entries()) {
    const parent = graph.get(prevout.hash);
    if (parent && !known.has(parent)) {
      return refusal(
        "replacement-adds-unconfirmed",
        `${hashText(candidate.txid)} adds unconfirmed input, idx ${index}`,
      );
    }
  }
  return undefined;
}

/**
 * Rules 3 and 4: the candidate must pay more than everything it replaces, plus the incremental rate for its own size.
 * Its rate must also exceed that of each conflict.
 */
function checkFees({ candidate, conflicts, replaced }: Replacement, policy: MempoolPolicy): Refusal | undefined {
  const fee = candidate.modifiedFee;
  const tooLow = (why: string): Refusal => refusal("insufficient fee", `${rejecting(candidate)}${why}`);
  for (const conflict of conflicts) {
    if (fee * conflict.vsize <= conflict.modifiedFee * candidate.vsize) {
      return tooLow(`; new feerate not above that of ${hashText(conflict.txid)}`);
    }
  }
  const paid = [...replaced].reduce((sum, entry) => sum + entry.modifiedFee, 0);
  if (fee < paid) return tooLow(`, less fees than conflicting txs; ${fee} < ${paid}`);
  const min = feeAt(policy.incrementalFeeRate, candidate.vsize);
  return fee - paid < min ? tooLow(`, not enough additional fees to relay; ${fee - paid} < ${min}`) : undefined;
}
