/** Adds to an audit what Bitcoin has at the bridge's addresses outside its reserves, and compares it with the records. */
import { type AuditReport, btc, type Difference } from "@coracle/bridge";
import { EMPTY, toHex } from "@coracle/evm";
import { networkOf } from "../bitcoin/keys.ts";
import { scriptOf } from "../bridge/payout.ts";
import { refundOrders } from "../bridge/refunds.ts";
import { unsweptAt } from "../bridge/unswept.ts";
import { WEI_PER_SATOSHI } from "../records/mints.ts";
import type { Records } from "../records/records.ts";
import type { BitcoinSide } from "./bitcoin.ts";
import type { OutsideCoin, TakenCoin } from "./unswept.ts";

export interface Findings {
  readonly differences?: readonly Difference[];
  readonly unchecked?: readonly string[];
}

export function withFindings(report: AuditReport, findings: Findings): AuditReport {
  const differences = [...report.differences, ...(findings.differences ?? [])];
  const unchecked = [...(report.unchecked ?? []), ...(findings.unchecked ?? [])];
  const isClean = report.isClean && differences.length === 0;
  return { ...report, isClean, differences, ...(unchecked.length > 0 && { unchecked }) };
}

const amountOf = ({ satoshis }: OutsideCoin): bigint => satoshis * WEI_PER_SATOSHI;

/** A coin fails the audit if the bridge has read up to `scanned`, past its block, and does not know it. */
export function withUnswept(report: AuditReport, records: Records, scanned: number, coins: readonly OutsideCoin[]) {
  if (coins.length === 0) return report;
  const largestFirst = coins.toSorted((a, b) => Number(b.satoshis - a.satoshis));
  const differences = largestFirst
    .filter(({ id, height }) => height <= scanned && !unsweptAt(records, id))
    .map((coin): Difference => {
      const command = `mojave-sequencer find-deposits${coin.to && ` --account ${coin.to}`}`;
      const problem = `paid ${btc(amountOf(coin))} in block ${coin.height}, and the bridge has missed it. Run: ${command}`;
      return { direction: "deposit", id: coin.id, problem };
    });
  const unswept = largestFirst.map((coin) => ({ id: coin.id, to: coin.to, amount: String(amountOf(coin)) }));
  return { ...withFindings(report, { differences }), unswept };
}

/** What became of the stray payments that are gone. `chain` is the name of Bitcoin's chain. */
export function spentFindings({ taken, refunds, deposits }: BitcoinSide, records: Records, chain: string): Findings {
  const repayments = new Set(deposits);
  const isRepaid = ({ to, satoshis, height }: TakenCoin) =>
    deposits.some(
      (each) => each.to === to && each.satoshis === satoshis && each.height > height && repayments.delete(each),
    );
  const differences = taken
    .filter((coin) => !isRepaid(coin))
    .map((coin): Difference => {
      const problem = `was taken by ${coin.by}, with the keys of its address. To repay it, deposit exactly ${btc(amountOf(coin))} for ${coin.to}, with OP_RETURN`;
      return { direction: "deposit", id: coin.id, problem };
    });
  const orders = refundOrders(records);
  const orderedScript = (id: string) => toHex(scriptOf(orders.get(id) ?? "", networkOf(chain)) ?? EMPTY);
  const unordered = refunds.filter(({ id, script }) => script !== orderedScript(id));
  const note = `the recipients of refunds for which the records have no such order (${unordered.length}, such as that of ${unordered[0]?.id})`;
  return { differences, unchecked: unordered.length > 0 ? [note] : [] };
}
