/** Adds to an audit what Bitcoin has at the bridge's addresses outside its reserves, and compares it with the records. */

import { type AuditReport, btc, type Difference } from "@coracle/bridge";
import { EMPTY, toHex } from "@coracle/evm";
import { networkOf } from "../bitcoin/keys.ts";
import { refundOrders } from "../bridge/deposits/refunds.ts";
import { unsweptAt } from "../bridge/deposits/unswept.ts";
import { scriptOf } from "../bridge/ledger/payout.ts";
import { ownTakeoverHeight } from "../forced/takeovers.ts";
import { WEI_PER_SATOSHI } from "../records/mints.ts";
import { recordNames, textIn } from "../records/names.ts";
import type { Records } from "../records/records.ts";
import type { BitcoinSide } from "./bitcoin.ts";
import type { OutsideCoin, SeenRefund, TakenCoin } from "./unswept.ts";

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

/** Anybody can pay an account's address before asking for it. So a missed payment below this is only a note. */
const MIN_MISSED_SATOSHIS = 100_000n;
const isMinor = ({ isAtAccount, satoshis }: OutsideCoin) => isAtAccount && satoshis < MIN_MISSED_SATOSHIS;

/** A coin fails the audit if the bridge has read up to `scanned`, past its block, and does not know it. */
export function withUnswept(report: AuditReport, records: Records, scanned: number, coins: readonly OutsideCoin[]) {
  if (coins.length === 0) return report;
  const largestFirst = coins.toSorted((a, b) => Number(b.satoshis - a.satoshis));
  const missed = largestFirst.filter(({ id, height }) => height <= scanned && !unsweptAt(records, id));
  const minor = missed.filter(isMinor);
  const note = `small payments that the bridge has missed (${minor.length}). For the largest, run: mojave-sequencer find-deposits --account ${minor[0]?.to}`;
  const differences = missed
    .filter((coin) => !isMinor(coin))
    .map((coin): Difference => {
      const command = `mojave-sequencer find-deposits${coin.to && ` --account ${coin.to}`}`;
      const problem = `paid ${btc(amountOf(coin))} in block ${coin.height}, and the bridge has missed it. Run: ${command}`;
      return { direction: "deposit", id: coin.id, problem };
    });
  const unswept = largestFirst.map((coin) => ({ id: coin.id, to: coin.to, amount: String(amountOf(coin)) }));
  return { ...withFindings(report, { differences, unchecked: minor.length > 0 ? [note] : [] }), unswept };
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
  const isKnown = ({ id, script }: SeenRefund) =>
    (orders.has(id) && script === orderedScript(id)) || script === textIn(records, recordNames.acceptedRefund(id));
  const unknown = refunds.filter((refund) => refund.script && !isKnown(refund));
  // The orders of earlier sequencers are not on Bitcoin. The signers had to approve each of those refunds.
  const takenOverAt = ownTakeoverHeight(records) ?? -1;
  const inherited = unknown.filter(({ height }) => height <= takenOverAt);
  const unordered = unknown
    .filter((refund) => !inherited.includes(refund))
    .map(({ id, script }): Difference => {
      const problem = `was refunded to the script ${script} without an order in the records: its keys may be stolen. If the refund was yours, or you have repaid the sender, run: mojave-sequencer accept-refund ${id} ${script}`;
      return { direction: "deposit", id, problem };
    });
  const byHand = refunds.filter(({ script }) => !script);
  const note = `who has spent stray payments that name no account (${byHand.length}, such as ${byHand[0]?.id})`;
  const earlier = `who has ordered the refunds from before the takeover (${inherited.length}, such as ${inherited[0]?.id})`;
  const unchecked = [...(byHand.length > 0 ? [note] : []), ...(inherited.length > 0 ? [earlier] : [])];
  return { differences: [...differences, ...unordered], unchecked };
}
