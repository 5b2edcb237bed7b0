/**
 * Transactions of version 3, which are "topologically restricted until confirmation" (TRUC, BIP 431). Unconfirmed, they
 * form at most pairs of a parent and a small child, so that nobody can make them expensive to replace. The rules and
 * messages are those of Bitcoin Core 28. Like there, they don't apply to what a reorganisation returns to the pool.
 */
import { hashText } from "../../primitives/hash.ts";
import type { Transaction } from "../../primitives/transaction.ts";
import type { PoolEntry } from "../graph/entry.ts";

export const TRUC_VERSION = 3;
export const TRUC_VIOLATION = "TRUC-violation";

const MAX_VBYTES = 10_000;
const MAX_CHILD_VBYTES = 1_000;

export const isTruc = ({ version }: Pick<Transaction, "version">): boolean => version === TRUC_VERSION;

export interface TrucFault {
  readonly detail: string;
  /** The parent's only other child. There is no fault if the candidate replaces it. */
  readonly sibling?: PoolEntry;
}

const describeTx = ({ txid, wtxid }: PoolEntry): string => `tx ${hashText(txid)} (wtxid=${hashText(wtxid)})`;
const describeWithVersion = (entry: PoolEntry): string =>
  `${isTruc(entry.tx) ? "" : "non-"}version=3 ${describeTx(entry)}`;

const tooManyAncestors = (entry: PoolEntry): string => `${describeTx(entry)} would have too many ancestors`;
const tooManyChildren = (parent: PoolEntry): string => `${describeTx(parent)} would exceed descendant count limit`;

const spends = ({ tx }: PoolEntry, { txid }: PoolEntry): boolean =>
  tx.inputs.some(({ prevout }) => prevout.hash.equals(txid));

/** The rules that concern only the candidate and its unconfirmed ancestors. */
function checkAncestry(candidate: PoolEntry, ancestors: readonly PoolEntry[]): string | undefined {
  const { tx, vsize } = candidate;
  const unlike = ancestors.find((ancestor) => isTruc(ancestor.tx) !== isTruc(tx));
  if (unlike) return `${describeWithVersion(candidate)} cannot spend from ${describeWithVersion(unlike)}`;
  if (!isTruc(tx)) return undefined;
  if (vsize > MAX_VBYTES) return `${describeWithVersion(candidate)} is too big: ${vsize} > ${MAX_VBYTES} virtual bytes`;
  if (ancestors.length > 1) return tooManyAncestors(candidate);
  return ancestors.length === 1 && vsize > MAX_CHILD_VBYTES
    ? `version=3 child ${describeTx(candidate)} is too big: ${vsize} > ${MAX_CHILD_VBYTES} virtual bytes`
    : undefined;
}

/** `ancestors` are the candidate's in the pool. `conflicts` spend the same outputs as the candidate. */
export function checkTruc(
  candidate: PoolEntry,
  ancestors: ReadonlySet<PoolEntry>,
  conflicts: ReadonlySet<PoolEntry>,
): TrucFault | undefined {
  const detail = checkAncestry(candidate, [...ancestors]);
  if (detail !== undefined) return { detail };
  const [parent] = ancestors;
  if (!parent || !isTruc(candidate.tx)) return undefined;
  const [sibling] = parent.children;
  if (!sibling || [...parent.children].some((child) => conflicts.has(child))) return undefined;
  // After a reorganisation there may be several, and no rule says which one should give way.
  const isAlone = parent.descendants.count === 2 && sibling.ancestors.count === 2;
  return { detail: tooManyChildren(parent), ...(isAlone && { sibling }) };
}

/** For a transaction that passed `checkTruc`, and is validated together with `all` of its package. */
export function checkTrucInPackage(
  candidate: PoolEntry,
  inPool: ReadonlySet<PoolEntry>,
  all: readonly PoolEntry[],
): string | undefined {
  const others = all.filter((other) => other !== candidate);
  const ancestors = [...inPool, ...others.filter((other) => spends(candidate, other))];
  const [parent] = ancestors;
  const detail = checkAncestry(candidate, ancestors);
  if (detail !== undefined || !parent || !isTruc(candidate.tx)) return detail;
  if (others.some((other) => spends(other, parent))) return tooManyChildren(parent);
  const child = others.find((other) => spends(other, candidate));
  return child && tooManyAncestors(child);
}
