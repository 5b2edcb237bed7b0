/**
 * Selects the transactions of a block by ancestor fee rate, as Bitcoin Core does: it takes the best package while there
 * is room. Two queues compete: packages that are "unmodified" come in the mempool's own order; those that are
 * "modified", because some of their ancestors are in the block already, are ranked in a heap by what remains.
 */
import { IndexedHeap } from "../../mempool/graph/heap.ts";
import { feeAt } from "../../mempool/policy/fee-rate.ts";
import type { Mempool, MempoolEntry } from "../../mempool/types.ts";
import { hasWitness } from "../../primitives/transaction.ts";
import type { Steps } from "../../time-slices.ts";

export interface BlockLimits {
  readonly weight: number;
  readonly sigopCost: number;
  /** Packages with a lower fee rate stay out. In satoshis per 1000 virtual bytes. */
  readonly minFeeRate: number;
  /** Whether transactions may have witnesses: not before segwit. Default: true. */
  readonly allowsWitness?: boolean;
}

export interface Selection {
  /** Parents come before children. */
  readonly entries: readonly MempoolEntry[];
  readonly fees: number;
  readonly weight: number;
  readonly sigopCost: number;
}

/** When this many packages in a row did not fit into an almost full block, the block counts as full. */
const MAX_CONSECUTIVE_FAILURES = 1000;
const ALMOST_FULL_WEIGHT = 4000;

/** An entry and those of its ancestors that are not in the block yet. */
interface Package {
  readonly entry: MempoolEntry;
  fees: number;
  vsize: number;
}

const isHigher = (a: Package, b: Package): boolean => a.fees * b.vsize > b.fees * a.vsize;

/** If the pool changes between two steps, the selection is valid only if tip and selected entries are still there. */
export function* selectTransactions(
  pool: Pick<Mempool, "byAncestorRate" | "ancestorsOf" | "descendantsOf">,
  limits: BlockLimits,
): Steps<Selection> {
  const inBlock = new Set<MempoolEntry>();
  const failed = new Set<MempoolEntry>();
  const modified = new Map<MempoolEntry, Package>();
  const modifiedHeap = new IndexedHeap<Package>(({ fees, vsize }) => fees / vsize);
  const unmodified = pool.byAncestorRate();
  const total = { fees: 0, weight: 0, sigopCost: 0 };
  const isCandidate = (entry: MempoolEntry): boolean => !inBlock.has(entry) && !failed.has(entry);
  let bestUnmodified = nextUnmodified();
  let consecutiveFailures = 0;
  // Yields after each package, so that the caller can let the event loop run.
  for (; bestUnmodified || modifiedHeap.first; yield) {
    const chosen =
      modifiedHeap.first && (!bestUnmodified || isHigher(modifiedHeap.first, bestUnmodified))
        ? modifiedHeap.first
        : (bestUnmodified as Package);
    if (chosen.fees < feeAt(limits.minFeeRate, chosen.vsize)) break;
    modifiedHeap.remove(chosen);
    modified.delete(chosen.entry);
    if (chosen === bestUnmodified) bestUnmodified = nextUnmodified();
    const members = packageOf(chosen.entry);
    if (!fits(members)) {
      failed.add(chosen.entry);
      if (++consecutiveFailures > MAX_CONSECUTIVE_FAILURES && total.weight > limits.weight - ALMOST_FULL_WEIGHT) break;
      continue;
    }
    consecutiveFailures = 0;
    for (const member of members) addToBlock(member);
    for (const member of members) updateDescendantPackages(member);
  }
  return { entries: [...inBlock], ...total };

  function nextUnmodified(): Package | undefined {
    for (let step = unmodified.next(); !step.done; step = unmodified.next()) {
      const entry = step.value;
      // An entry whose package changed is ranked among the modified ones, not in the pool's order.
      if (isCandidate(entry) && !modified.has(entry))
        return { entry, fees: entry.ancestors.fees, vsize: entry.ancestors.vsize };
    }
    return undefined;
  }

  /** The entry and its ancestors that are not in the block yet, parents first. */
  function packageOf(entry: MempoolEntry): MempoolEntry[] {
    const all = [...pool.ancestorsOf(entry), entry].filter((member) => !inBlock.has(member));
    return all.sort((a, b) => a.ancestors.count - b.ancestors.count);
  }

  function fits(members: readonly MempoolEntry[]): boolean {
    const sum = (of: (entry: MempoolEntry) => number): number => members.reduce((all, member) => all + of(member), 0);
    if (limits.allowsWitness === false && members.some(({ tx }) => hasWitness(tx))) return false;
    return (
      total.weight + sum(({ weight }) => weight) <= limits.weight &&
      total.sigopCost + sum(({ sigopCost }) => sigopCost) <= limits.sigopCost
    );
  }

  function addToBlock(entry: MempoolEntry): void {
    inBlock.add(entry);
    const modifiedPackage = modified.get(entry);
    if (modifiedPackage) modifiedHeap.remove(modifiedPackage);
    modified.delete(entry);
    total.fees += entry.fee;
    total.weight += entry.weight;
    total.sigopCost += entry.sigopCost;
  }

  /** Removes an entry, which is now in the block, from the packages of its descendants. */
  function updateDescendantPackages(entry: MempoolEntry): void {
    for (const child of pool.descendantsOf(entry)) {
      if (!isCandidate(child)) continue;
      const modifiedPackage = modified.get(child) ?? {
        entry: child,
        fees: child.ancestors.fees,
        vsize: child.ancestors.vsize,
      };
      modifiedPackage.fees -= entry.modifiedFee;
      modifiedPackage.vsize -= entry.vsize;
      if (bestUnmodified?.entry === child) bestUnmodified = nextUnmodified();
      if (modified.has(child)) modifiedHeap.update(modifiedPackage);
      else {
        modified.set(child, modifiedPackage);
        modifiedHeap.add(modifiedPackage);
      }
    }
  }
}
