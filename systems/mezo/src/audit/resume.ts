/** `mezod resume-withdrawals`: ends the pause after a restore, once the bridge has tBTC for all BTC. */
import { type AuditReport, btc } from "@coracle/bridge";
import { ContractClient } from "../bridge/contract-client.ts";
import { readHead } from "../bridge/contract-state.ts";
import { LogRanges } from "../bridge/log-ranges.ts";
import { ASSETS_UNLOCK_CONFIRMED } from "../bridge/logs.ts";
import { MezoError } from "../errors.ts";
import type { Account } from "../keys/account.ts";
import { SEQUENCES_PER_SECOND } from "../precompiles/assets-bridge/state.ts";
import { maintenance } from "../precompiles/maintenance.ts";
import { type AuditOptions, auditBridge } from "./audit.ts";
import { readTotals } from "./mezo-side.ts";

const BLOCKS_PER_REQUEST = 1000;

/** Resolves with undefined if they were not paused. A pause of deposits stays. */
export async function resumeWithdrawals(options: AuditOptions, owner: Account): Promise<AuditReport | undefined> {
  const client = new ContractClient(options.mezo);
  const [, areWithdrawalsPaused] = await client.view(maintenance, "getBridgeLockdown");
  if (!areWithdrawalsPaused) return undefined;
  const report = await requireCovered(options);
  const [areDepositsPaused] = await client.view(maintenance, "getBridgeLockdown");
  await client.send(owner, maintenance, "setBridgeLockdown", areDepositsPaused, false);
  return report;
}

/**
 * Resolves with a clean audit. An audit ends at Ethereum's final block, so right after a restore it would miss the last
 * payouts of the lost blocks, and be clean by mistake.
 */
async function requireCovered(options: AuditOptions): Promise<AuditReport> {
  const { withdrawalStart, ethereum } = await readTotals(options.mezo, options.signal);
  const restoredAt = Number(withdrawalStart / SEQUENCES_PER_SECOND);
  const bridge = options.bridge ?? ethereum?.bridge;
  const final = await readHead(options.ethereum, "finalized", options.signal);
  const finalAt = final?.time ?? 0;
  if (finalAt < restoredAt)
    throw new MezoError(
      "unreachable",
      `Withdrawals stay paused: Ethereum's final block is older than the restore, so the audit could miss payouts. Try again in ${restoredAt - finalAt} s.`,
    );
  // Without a final block or a contract, the audit rejects.
  if (final && bridge && (await hasPayoutAfter(options, bridge, final.number)))
    throw new MezoError(
      "unreachable",
      "Withdrawals stay paused: a payout on Ethereum is not final yet, so the audit would miss it. Try again once it is.",
    );
  const report = await auditBridge(options);
  if (report.isClean) return report;
  const reason =
    report.differences.length > 0
      ? "the audit has found differences. To see them: mezod audit"
      : `the bridge is short of ${btc(BigInt(report.shortfall))}. Transfer as much tBTC to its contract, ${bridge}, and try again once that is final.`;
  throw new MezoError("invalid", `Withdrawals stay paused: ${reason}`);
}

/** A payout that was sent before the restore may have been mined after it. */
async function hasPayoutAfter({ ethereum, signal }: AuditOptions, bridge: string, block: number): Promise<boolean> {
  const ranges = new LogRanges(ethereum, { address: bridge, topics: [ASSETS_UNLOCK_CONFIRMED] }, BLOCKS_PER_REQUEST);
  for (let to = (await readHead(ethereum, "latest", signal))?.number ?? block; to > block;) {
    const { from, answer } = await ranges.readBackwards(block + 1, to, signal);
    if ((answer as readonly unknown[]).length > 0) return true;
    to = from - 1;
  }
  return false;
}
