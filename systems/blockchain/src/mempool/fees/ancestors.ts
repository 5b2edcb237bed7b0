/**
 * Calculates the extra fee that lifts a coin's unconfirmed ancestors to a given fee rate (child pays for parent).
 *
 * Miners take a transaction only together with its unconfirmed ancestors. So a child of a low-fee transaction must pay
 * the shortfall, or it confirms later than its own fee rate suggests. There is no shortfall if another transaction pays
 * for the ancestors already, so this first selects transactions as a miner does (Bitcoin Core's `MiniMiner`).
 */
import type { OutPoint } from "../../primitives/transaction.ts";
import type { Mempool, MempoolEntry } from "../types.ts";

/** In satoshis. 0 for confirmed outputs. */
export type BumpFeeOf = (outpoints: readonly OutPoint[]) => number;

type Entries = ReadonlySet<MempoolEntry>;

/** As in Bitcoin Core, no extra fee is calculated for a cluster of more transactions than this. */
const MAX_CLUSTER_SIZE = 500;

/**
 * `feeRate` is in satoshis per virtual byte. `spent` are the new transaction's preselected inputs. If the pool has
 * another transaction that spends them, that one is replaced, and pays for nothing.
 */
export function bumpFee(
  mempool: Pick<Mempool, "get" | "spender" | "descendantsOf">,
  feeRate: number,
  spent: readonly OutPoint[],
): BumpFeeOf {
  const conflicts = spent.flatMap((outpoint) => mempool.spender(outpoint) ?? []);
  const replaced = new Set(conflicts.flatMap((conflict) => [conflict, ...mempool.descendantsOf(conflict)]));
  /** For each transaction that was looked at, those of its relatives that a miner leaves out. */
  const unminedByEntry = new Map<MempoolEntry, Entries>();
  const unminedInClusterOf = (entry: MempoolEntry): Entries => {
    const cached = unminedByEntry.get(entry);
    if (cached) return cached;
    const cluster = clusterOf(entry, replaced);
    const unmined = cluster.size > MAX_CLUSTER_SIZE ? new Set<MempoolEntry>() : withoutMined(cluster, feeRate);
    for (const one of cluster) unminedByEntry.set(one, unmined);
    return unmined;
  };
  return (outpoints) => {
    const parents = outpoints.flatMap(({ hash }) => mempool.get(hash) ?? []).filter((entry) => !replaced.has(entry));
    const unminedAncestors = new Set(parents.flatMap((entry) => [...withAncestors(entry, unminedInClusterOf(entry))]));
    const { vsize, fees } = totalOf(unminedAncestors);
    return Math.max(0, Math.ceil(vsize * feeRate) - fees);
  };
}

/** A transaction's cluster: all entries connected to it by parents and children. Stops above `MAX_CLUSTER_SIZE`. */
function clusterOf(root: MempoolEntry, except: Entries): Entries {
  const found = new Set([root]);
  for (const entry of found) {
    if (found.size > MAX_CLUSTER_SIZE) break;
    for (const other of [...entry.parents, ...entry.children]) if (!except.has(other)) found.add(other);
  }
  return found;
}

/** A transaction and its ancestors, as far as they are among these. */
function withAncestors(entry: MempoolEntry, among: Entries): Set<MempoolEntry> {
  const found = new Set(among.has(entry) ? [entry] : []);
  for (const one of found) for (const parent of one.parents) if (among.has(parent)) found.add(parent);
  return found;
}

/** The entries left after a miner has selected every package that pays at least this fee rate, best first. */
function withoutMined(cluster: Entries, feeRate: number): Entries {
  const unmined = new Map([...cluster].map((entry) => [entry, withAncestors(entry, cluster)]));
  for (;;) {
    const best = bestPackage(unmined);
    if (!best || best.fees < Math.ceil(best.vsize * feeRate)) return new Set(unmined.keys());
    for (const mined of [...best.entries]) {
      unmined.delete(mined);
      for (const entries of unmined.values()) entries.delete(mined);
    }
  }
}

/** A transaction ranks by its own fee rate, or by that of it and its ancestors together if that is lower. */
function bestPackage(packages: ReadonlyMap<MempoolEntry, Entries>) {
  let best: { entries: Entries; vsize: number; fees: number; rank: number } | undefined;
  for (const [{ modifiedFee, vsize: ownVsize }, entries] of packages) {
    const { vsize, fees } = totalOf(entries);
    const rank = Math.min(fees / vsize, modifiedFee / ownVsize);
    if (!best || rank > best.rank) best = { entries, vsize, fees, rank };
  }
  return best;
}

function totalOf(entries: Entries): { readonly vsize: number; readonly fees: number } {
  let [vsize, fees] = [0, 0];
  for (const entry of entries) {
    vsize += entry.vsize;
    fees += entry.modifiedFee;
  }
  return { vsize, fees };
}
