/**
 * Reconciles a bridge's transfers and balances on its two chains. The audit of a running system and the simulator both
 * use it, so both check the same invariants: the bridge is solvent, and no transfer is completed twice.
 */
import type { Direction } from "./transfer.ts";

/** One half of a transfer. Its other half has the same `id`. */
export interface Entry {
  readonly id: string;
  readonly to: string;
  /** In 1e-18 BTC. */
  readonly amount: bigint;
}

/** `amount` is what arrived. */
export interface Payout extends Entry {
  /** What was taken from the withdrawal for the outer chain's fee. Default: 0. */
  readonly fee?: bigint;
}

/**
 * A bridge's transfers and balances on the outer chain (L1), and on the inner one, which mints its coins. Read the
 * inner chain first, and the outer one up to its newest block: then every credit has its deposit. Add the withdrawals
 * that were made meanwhile, so that every payout has its withdrawal.
 */
export interface ChainsSnapshot {
  /** On the outer chain. */
  readonly deposits: readonly Entry[];
  /** The mints for deposits, on the inner chain. */
  readonly credits: readonly Entry[];
  /** On the inner chain. */
  readonly withdrawals: readonly Entry[];
  /** On the outer chain. */
  readonly payouts: readonly Payout[];
  /** Withdrawals that went back to their senders, on the inner chain. `to` is not compared. */
  readonly returns: readonly Entry[];
  /** The bridge's coins on the outer chain. */
  readonly held: bigint;
  /** All coins on the inner chain. */
  readonly circulating: bigint;
  /** Coins that the inner chain has made openly without a deposit, such as those of its genesis. */
  readonly unbacked: bigint;
}

export interface Difference {
  readonly direction: Direction;
  readonly id: string;
  /** Words that follow the transfer's name, such as "has ended 2 times". */
  readonly problem: string;
}

/** It is plain JSON. Amounts are in 1e-18 BTC, as decimal numbers. */
export interface AuditReport {
  /** Whether there is neither a difference nor a shortfall. Transfers may still be under way. */
  readonly isClean: boolean;
  readonly deposits: number;
  readonly withdrawals: number;
  /** The number of transfers that have not ended. */
  readonly waiting: number;
  readonly held: string;
  readonly circulating: string;
  readonly unbacked: string;
  /** The sum of the transfers that have not ended. */
  readonly owed: string;
  readonly shortfall: string;
  readonly differences: readonly Difference[];
  /** What could not be read, such as pruned blocks, as text to follow "Not checked:". `isClean` covers the rest. */
  readonly unchecked?: readonly string[];
  /** Differences whose loss the operator has paid for. They no longer fail the audit. */
  readonly covered?: readonly Difference[];
  /** How to cover the losses. Undefined if no payment is needed. */
  readonly cover?: Cover;
  /** Coins at the bridge's addresses that are neither in `held` nor in `owed`, until they are forwarded or refunded. */
  readonly unswept?: readonly UnsweptCoin[];
}

export interface UnsweptCoin {
  readonly id: string;
  /** Empty if it names no account. */
  readonly to: string;
  readonly amount: string;
}

export interface Cover {
  /** Deposits for accounts from which nobody can spend, each with the command line that makes it. */
  readonly payments: readonly { readonly amount: string; readonly account: string; readonly command: string }[];
  /** The losses that look like theft, as sentences without a full stop. */
  readonly doubts: readonly string[];
}

/** The second half of a transfer. A return has no recipient to compare. */
interface TransferEnd {
  readonly id: string;
  readonly to: string | undefined;
  readonly amount: bigint;
}

export function audit(snapshot: ChainsSnapshot): AuditReport {
  const { deposits, credits, withdrawals, payouts, returns, held, circulating, unbacked } = snapshot;
  const depositCheck = compare("deposit", deposits, credits);
  const withdrawalCheck = compare("withdrawal", withdrawals, [
    ...payouts.map(({ id, to, amount, fee = 0n }) => ({ id, to, amount: amount + fee })),
    ...returns.map(({ id, amount }) => ({ id, to: undefined, amount })),
  ]);
  const open = [...depositCheck.open, ...withdrawalCheck.open];
  const owed = open.reduce((sum, { amount }) => sum + amount, 0n);
  const deficit = circulating + owed - unbacked - held;
  const differences = [...depositCheck.differences, ...withdrawalCheck.differences];
  return {
    isClean: differences.length === 0 && deficit <= 0n,
    deposits: deposits.length,
    withdrawals: withdrawals.length,
    waiting: open.length,
    held: String(held),
    circulating: String(circulating),
    unbacked: String(unbacked),
    owed: String(owed),
    shortfall: String(deficit > 0n ? deficit : 0n),
    differences,
  };
}

/** Moves the differences that were paid for to `covered`. While there is a shortfall, none counts as paid for. */
export function markCovered(report: AuditReport, isCovered: (difference: Difference) => boolean): AuditReport {
  const covered = new Set(report.shortfall === "0" ? report.differences.filter(isCovered) : []);
  if (covered.size === 0) return report;
  const differences = report.differences.filter((difference) => !covered.has(difference));
  return { ...report, isClean: differences.length === 0, differences, covered: [...covered] };
}

function compare(direction: Direction, starts: readonly Entry[], ends: readonly TransferEnd[]) {
  const differences: Difference[] = [];
  const byId = new Map<string, Entry>();
  for (const entry of starts) {
    if (byId.has(entry.id)) differences.push({ direction, id: entry.id, problem: "has begun more than once" });
    byId.set(entry.id, entry);
  }
  const ended = new Set<string>();
  for (const end of ends) {
    const problem = ended.has(end.id) ? "has ended more than once" : mismatch(byId.get(end.id), end);
    if (problem) differences.push({ direction, id: end.id, problem });
    ended.add(end.id);
  }
  return { differences, open: starts.filter(({ id }) => !ended.has(id)) };
}

function mismatch(start: Entry | undefined, end: TransferEnd): string | undefined {
  if (!start) return "has ended, but is not on the chain where it should have begun";
  if (end.amount !== start.amount) return `began with ${start.amount} and ended with ${end.amount} (in 1e-18 BTC)`;
  if (end.to !== undefined && end.to !== start.to) return `was for ${start.to}, and went to ${end.to}`;
  return undefined;
}
