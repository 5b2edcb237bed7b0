/** The bridge's health, from a sequencer's own data: waiting mints and withdrawals, shortfall, problems. */

import { type BridgeHealth, btc, type Transfer } from "@coracle/bridge";
import { codeOf } from "../../errors.ts";
import { activationIn } from "../../records/activation.ts";
import { mintIn, nextMintNumber, origins, unusedMintNumber } from "../../records/mints.ts";
import { numberOf, recordNames } from "../../records/names.ts";
import type { Records } from "../../records/records.ts";
import { isRescanning } from "../blocks/rescan.ts";
import { depositTransfer, unsweptNotice } from "../deposits/deposit-transfers.ts";
import type { UncreditedDeposit } from "../deposits/deposits.ts";
import { legacyCursorIn, nextIndexed } from "../ledger/cursors.ts";
import { decodeJson, totalsIn } from "../ledger/draft.ts";
import { pendingPayouts } from "../ledger/payout.ts";
import { MAX_PAYMENTS } from "../ledger/plan.ts";
import type { DueRecord } from "../ledger/withdrawal-queue.ts";
import { problemIn, problemsIn } from "../problems.ts";
import { knownShortfall } from "../shortfall.ts";
import { type BridgeView, withdrawalTransfer } from "./transfers.ts";

/** A commitment, an earlier payout and its own may each miss 12 blocks, and then need 6: about nine hours. */
const OVERDUE_HOURS = 12;
const CONFIRMING = recordNames.uncredited("confirming", "");
const UNNAMED = recordNames.uncredited("unnamed", "");
const UNDONE = recordNames.uncredited("undone", "");
/** Anybody can add deposits without an account, so a status does not count them all. */
const MAX_UNNAMED = 1_000;

/** Deposits that name no account don't count as waiting: anybody could raise an alarm with one, for ever. */
export function bridgeHealth(view: BridgeView): BridgeHealth {
  const { records } = view;
  const unconfirmed = confirmingDeposits(records);
  const confirming = unconfirmed.filter(({ to }) => to !== "").map(({ id }) => id);
  const unnamed = [
    ...Array.from(records.list(UNNAMED, { limit: MAX_UNNAMED }), ([name]) => name.slice(UNNAMED.length)),
    ...unconfirmed.filter(({ to }) => to === "").map(({ id }) => id),
  ];
  const mints = Number(unusedMintNumber(records) - nextMintNumber(records));
  const oldestWithdrawal = firstWithdrawal(view);
  const deposit = confirming[0] === undefined ? undefined : depositTransfer(records, confirming[0]);
  const [oldest] = [oldestWithdrawal, deposit, firstMint(view)]
    .filter((transfer) => transfer !== undefined)
    .sort((a, b) => timeOf(a) - timeOf(b));
  const shortfall = shortfallIn(records);
  const stuck = firstStuck(view);
  const notice = [unnamed.length > 0 && unnamedText(unnamed), unsweptNotice(records)].filter(Boolean).join("; ");
  return {
    waiting: confirming.length + mints + countWithdrawals(view),
    ...(oldest && { oldest }),
    ...(notice && { stuck: notice }),
    ...(shortfall !== undefined && { shortfall: String(shortfall) }),
    problems: [
      ...problemsIn(records),
      ...(stuck ? [`withdrawal ${stuck.id} waits for ${stuck.waitsFor}`] : []),
      ...(shortfall ? [shortfallProblem(records, shortfall)] : []),
    ],
  };
}

function unnamedText(ids: readonly string[]): string {
  if (ids.length === 1) return `1 deposit is stuck because it names no account: ${ids[0]}`;
  const count = ids.length < MAX_UNNAMED ? ids.length : `at least ${MAX_UNNAMED}`;
  return `${count} deposits are stuck because they name no account, such as ${ids[0]}`;
}

const timeOf = ({ since }: Transfer): number => (since ? Date.parse(since) : Number.MAX_SAFE_INTEGER);

/** The withdrawals that are neither paid with enough confirmations nor returned. */
export function countWithdrawals({ records, rollup }: BridgeView): number {
  const { isCurrent, due } = totalsIn(records);
  if (isCurrent) return Number(due + rollup.count() - nextIndexed(records).number);
  const sent = pendingPayouts(records).flatMap(({ numbers }) => numbers);
  return sent.length + Number(rollup.count() - legacyCursorIn(records).number);
}

/** In wei. Undefined while the totals are stale, or show no shortfall but may be incomplete. */
export function shortfallIn(records: Records): bigint | undefined {
  const shortfall = knownShortfall(records);
  if (shortfall !== 0n) return shortfall;
  return isRescanning(records) || problemIn(records, "behind") ? undefined : 0n;
}

function shortfallProblem(records: Records, shortfall: bigint): string {
  const [undone] = records.list(UNDONE, { limit: 1 });
  const cause = undone
    ? `a Bitcoin reorg has undone deposit ${undone[0].slice(UNDONE.length)} after its credit`
    : "its coins have paid what the rollup has no withdrawal for, as after a restore";
  const nodes = undone && activationIn(records) ? " Nodes stop until it is mined again, or covered." : "";
  return `the bridge lacks ${btc(shortfall)}: ${cause}.${nodes} To cover it: coracle cover mojave`;
}

/** The deposits that lack confirmations, oldest first. */
const confirmingDeposits = (records: Records): readonly (UncreditedDeposit & { readonly id: string })[] =>
  Array.from(records.list(CONFIRMING), ([name, value]) => ({
    id: name.slice(CONFIRMING.length),
    ...decodeJson<UncreditedDeposit>(value),
  }))
    .filter(({ id }) => !records.get(recordNames.deposit(id)))
    .sort((a, b) => a.height - b.height);

function firstMint(view: BridgeView): Transfer | undefined {
  const mint = mintIn(view.records, nextMintNumber(view.records));
  if (mint?.origin === origins.returned) return withdrawalIfKnown(view, BigInt(mint.source));
  return mint && depositTransfer(view.records, mint.source);
}

/** Leaves out those that have waited for their own fee limit. */
function firstWithdrawal(view: BridgeView): Transfer | undefined {
  if (!totalsIn(view.records).isCurrent) return undefined;
  for (const [name, value] of view.records.list("due/"))
    if (!decodeJson<DueRecord>(value).wasDeferred) return withdrawalIfKnown(view, numberOf(name));
  return withdrawalIfKnown(view, nextIndexed(view.records).number);
}

/** Catches every cause that has no check of its own, such as a prover that is gone. */
export function overdueWithdrawal(view: BridgeView, nowMs: number): readonly string[] {
  const oldest = firstWithdrawal(view);
  if (!oldest || nowMs - timeOf(oldest) < OVERDUE_HOURS * 3_600_000) return [];
  return [`withdrawal ${oldest.id} is more than ${OVERDUE_HOURS} hours old, and waits for ${oldest.waitsFor}`];
}

/** A notice, and no problem: anybody can name a low limit. */
export function deferredWithdrawals(records: Records): readonly string[] {
  const due = [...records.list("due/", { limit: MAX_PAYMENTS })];
  const [name] = due.find(([, value]) => decodeJson<DueRecord>(value).obstacle === "fee") ?? [];
  return name ? [`Withdrawal ${numberOf(name)} waits until Bitcoin's fees are within its limit.`] : [];
}

/** The first withdrawal that the bridge lacks coins for. Like the leader, looks no further than one full payout. */
function firstStuck(view: BridgeView): Transfer | undefined {
  let freeSlots = MAX_PAYMENTS;
  for (const [name, value] of view.records.list("due/")) {
    const { obstacle } = decodeJson<DueRecord>(value);
    const transfer = obstacle === "coins" ? withdrawalIfKnown(view, numberOf(name)) : undefined;
    if (transfer?.state === "stuck") return transfer;
    if (!obstacle && --freeSlots === 0) break;
  }
  return undefined;
}

function withdrawalIfKnown(view: BridgeView, number: bigint): Transfer | undefined {
  try {
    return withdrawalTransfer(view, number);
  } catch (error) {
    if (codeOf(error) === "unreachable") return undefined;
    throw error;
  }
}
