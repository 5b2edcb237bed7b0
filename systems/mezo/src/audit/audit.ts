/**
 * `mezod audit`: reconciles the bridge's transfers and balances on both chains. It trusts no conclusion of the
 * validator or of its sidecar, the process that reads Ethereum.
 */

import { type AuditReport, audit, btc, type Difference, type Entry } from "@coracle/bridge";
import type { EthereumNode } from "../bridge/ethereum-node.ts";
import { differenceOf, type EthereumIdentity, readIdentity } from "../bridge/identity.ts";
import { NETWORKS } from "../bridge/networks.ts";
import { settledName } from "../bridge/settled.ts";
import { MezoError } from "../errors.ts";
import { coverOf, uncoveredPart } from "./cover.ts";
import { EthereumSide } from "./ethereum-side.ts";
import { readCredits, readTotals, readWithdrawals, type Totals } from "./mezo-side.ts";

export interface AuditOptions {
  readonly mezo: EthereumNode;
  readonly ethereum: EthereumNode;
  /** Address of the contract. Default: the one that the node has recorded. */
  readonly bridge?: string | undefined;
  /** In how many of the newest blocks each mint is compared with its deposit. Older mints are compared by their sum. */
  readonly maxBlocks: number;
  readonly retryMs?: number;
  /** In milliseconds since 1970. Default: `Date.now`. */
  readonly now?: () => number;
  readonly signal: AbortSignal;
}

const sumOf = (entries: readonly Entry[]): bigint => entries.reduce((sum, { amount }) => sum + amount, 0n);

/** Rejects if a chain can't be read completely. Reads the chains in the order that `ChainsSnapshot` requires. */
export async function auditBridge(options: AuditOptions): Promise<AuditReport> {
  const { mezo, ethereum: node, maxBlocks, retryMs = 1000, now = Date.now, signal } = options;
  const totals = await readTotals(mezo, signal);
  const identity = await identityOf(options, totals);
  const ethereumSide = await EthereumSide.open({ node, identity, retryMs, now, signal }, totals.lastDeposit);
  const { number, time } = ethereumSide.head;
  const isOld = time !== undefined && now() - time * 1000 > NETWORKS.mainnet.maxFinalAgeMs;
  const laterTotals = await readTotals(mezo, signal);
  const withdrawals = await readWithdrawals(mezo, laterTotals.lastWithdrawal, signal);
  const locks = await ethereumSide.locks(totals.depositStart);
  const deposits = locks.map(({ sequence, recipient, amount }) => ({
    id: String(sequence),
    to: `0x${recipient}`,
    amount,
  }));
  // A cancellation pays nothing, so its withdrawal is owed until it is settled.
  const paid = (await ethereumSide.payouts(withdrawals, locks.at(-1)?.block)).filter(({ amount }) => amount > 0n);
  const foundCredits = await readCredits(mezo, totals, maxBlocks, signal);

  const foundIds = new Set(foundCredits.map(({ id }) => id));
  // Mints in blocks that were not read are checked only by their sum.
  const summedOnly = deposits.filter(({ id }) => BigInt(id) <= totals.lastDeposit && !foundIds.has(id));
  const credits = [...foundCredits, ...summedOnly];
  const withdrawalIds = new Set(withdrawals.map(({ id }) => id));
  const settled = withdrawals.filter(({ id, to, amount }) => laterTotals.settled.has(settledName(id, to, amount)));
  // A payout is "lost" if a restore has removed its withdrawal. A manually settled withdrawal that the contract has
  // also paid was paid twice, and is not lost.
  const isLost = ({ id, to, amount }: Entry): boolean =>
    withdrawalIds.has(id)
      ? settled.some((entry) => entry.id === id && (entry.to !== to || entry.amount !== amount))
      : BigInt(id) <= laterTotals.withdrawalStart;
  const lost = paid.filter(isLost);
  const report = audit({
    deposits,
    credits,
    withdrawals,
    payouts: [...paid.filter((payout) => !isLost(payout)), ...settled],
    returns: [],
    held: ethereumSide.tbtcBalance,
    circulating: totals.supply - (laterTotals.withdrawn - totals.withdrawn),
    unbacked: totals.supply - (totals.minted - totals.withdrawn),
  });
  const differences = [...report.differences, ...totalsProblems(totals, credits)];
  const unchecked = [
    summedOnly.length > 0 &&
      `the recipients and single amounts of ${summedOnly.length} deposits, only their sum; their blocks are deleted, or not among the newest ${maxBlocks} (--blocks)`,
    lost.length > 0 &&
      `${lost.length} payouts of ${btc(sumOf(lost))} in all, whose withdrawals a restore has lost; what nobody has covered of them is a shortfall`,
    settled.length > 0 &&
      `whether the operator has paid what the chain or bridge.settled-withdrawals lists: ${settled.map(({ id }) => id).join(", ")}`,
    isOld && `what came after Ethereum's block ${number}, of ${new Date(time * 1000).toISOString()}`,
    ethereumSide.sequence < totals.lastDeposit &&
      "whether the Ethereum node lags behind; it has fewer final deposits than were minted",
  ].filter((note) => note !== false);
  // What the operator has paid by hand has stayed in the contract, and so has covered as much.
  const loss = sumOf(lost) - sumOf(settled);
  const explained = report.shortfall !== "0" && loss > 0n ? await uncoveredPart(loss, ethereumSide, locks) : 0n;
  const cover = coverOf({ ...report, differences }, identity, explained);
  return { ...report, ...cover, isClean: report.isClean && differences.length === 0, differences, unchecked };
}

export async function identityOf(
  { ethereum, bridge, signal }: AuditOptions,
  totals: Totals,
): Promise<EthereumIdentity> {
  const address = bridge ?? totals.ethereum?.bridge;
  if (address === undefined)
    throw new MezoError("config", "The node has not met its Ethereum yet. Name the contract with --bridge-address.");
  const found = await readIdentity(ethereum, address, signal);
  const difference = differenceOf(totals.ethereum ?? {}, found);
  if (difference) throw new MezoError("config", `This Ethereum is not the chain's: ${difference}.`);
  return found;
}

function totalsProblems(
  { minted, depositStart, lastDeposit }: Totals,
  credits: readonly Entry[],
): readonly Difference[] {
  if (sumOf(credits) === minted) return [];
  const problem = `add up to ${btc(sumOf(credits))}, and ${btc(minted)} were minted for them`;
  return [{ direction: "deposit", id: `${depositStart + 1n} to ${lastDeposit}`, problem }];
}
