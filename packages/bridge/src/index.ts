/**
 * What the bridges of mezo and mojave share. A bridge moves coins between an outer chain (Ethereum, Bitcoin) and an
 * inner one, and keeps two invariants:
 *
 * 1. **It is solvent.** What it holds outside covers what circulates inside, and what it owes.
 * 2. **Every transfer ends**, once: credited, paid or returned. None waits behind another that can't end.
 *
 * ```ts
 * const report = audit({ deposits, credits, withdrawals, payouts, returns, held, circulating, unbacked: 0n });
 * console.log(auditText(report));
 * if (!report.isClean) process.exitCode = 1;
 * ```
 *
 * `@coracle/bridge/simulation` checks both invariants under faults.
 */
export {
  type AuditReport,
  audit,
  type ChainsSnapshot,
  type Cover,
  type Difference,
  type Entry,
  markCovered,
  type Payout,
  type UnsweptCoin,
} from "./audit.ts";
export { type BridgeHealth, bridgeGauges } from "./health.ts";
export { auditText, btc, coverText, healthLines, transferText } from "./text.ts";
export { type Direction, hasEnded, type Transfer, type TransferState } from "./transfer.ts";
