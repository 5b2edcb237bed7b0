/**
 * Works out which deposits cover a bridge's losses, and which losses are covered already. Pure. Amounts are in wei.
 *
 * A loss is covered by donations that came after it, each satoshi once. An earlier surplus covers nothing, or a theft
 * could hide in it. Nodes accept unbacked mints only against deposits for `COVER_ACCOUNT` (`checks/accounting.ts`). That
 * account gets no more than they need, since sequencers could mint the rest. All else is for the withdrawal contract.
 */
import { type AuditReport, btc, type Cover, type Difference, markCovered } from "@coracle/bridge";
import { toHex } from "@coracle/evm";
import { COVER_ACCOUNT } from "../bridge/deposits/deposits.ts";
import { DUST } from "../bridge/ledger/payout.ts";
import { WITHDRAWALS_ADDRESS } from "../bridge/withdrawals/withdrawals.ts";
import { maxOf, minOf } from "../fees/rate.ts";
import { origins, WEI_PER_SATOSHI } from "../records/mints.ts";
import type { BitcoinSide } from "./bitcoin.ts";
import type { MatchedSnapshot } from "./match.ts";
import type { RollupSide } from "./rollup.ts";
import { recipientOf } from "./unswept.ts";

export interface CoverSources {
  readonly snapshot: MatchedSnapshot;
  readonly bitcoin: Pick<BitcoinSide, "deposits">;
  readonly rollup: Pick<RollupSide, "mints">;
  /** Of the vault that takes deposits, at Bitcoin's tip. */
  readonly address: string;
  /** What the leader reports. Unlike the audit, it and the signers count burnt gas as owed. */
  readonly recordedShortfall: bigint;
  /** Whether the bridge has seen a reorg undo this deposit. */
  readonly isUndone: (id: string) => boolean;
}

interface Loss {
  readonly name: string;
  /** What no donation covers yet. */
  amount: bigint;
  /** Its last mint on the rollup, and the height of its last payment on Bitcoin. -1 for none. */
  readonly index: number;
  readonly height: number;
  /** The part that nodes count. */
  readonly unbacked: bigint;
  readonly doubt: string | undefined;
}

const nameOf = ({ direction, id }: Difference): string => `${direction} ${id}`;
const total = (entries: readonly { readonly amount: bigint; readonly fee?: bigint }[]): bigint =>
  entries.reduce((sum, { amount, fee = 0n }) => sum + amount + fee, 0n);

export function withCover(report: AuditReport, sources: CoverSources): AuditReport {
  if (report.isClean && sources.recordedShortfall === 0n) return report;
  const distinct = new Map(report.differences.map((difference) => [nameOf(difference), difference]));
  const returned = checkedReturns(sources);
  const losses = Array.from(distinct.values(), (each) => lossOf(each, sources, returned)).filter(
    ({ amount }) => amount > 0n,
  );
  const donations = donationsOf(sources);
  const unbacked = losses.reduce((sum, loss) => sum + loss.unbacked, 0n);
  const forNodes = maxOf(0n, unbacked - total(donations.filter(({ isCover }) => isCover)));
  // The audit counts a donation as owed until it is credited.
  const confirming = total(donations.filter(({ index }) => index === Infinity));
  const shortfall = maxOf(BigInt(report.shortfall), sources.recordedShortfall) - confirming;
  for (const loss of losses)
    for (const donation of donations.filter(({ index, height }) => index > loss.index && height > loss.height)) {
      const used = minOf(loss.amount, donation.amount);
      loss.amount -= used;
      donation.amount -= used;
    }
  const isCovered = (loss: Loss) => loss.amount === 0n && (loss.unbacked === 0n || forNodes === 0n);
  const covered = new Set(losses.filter(isCovered).map(({ name }) => name));
  const payments = [
    ...paymentOf(sources.address, toHex(COVER_ACCOUNT), forNodes),
    ...paymentOf(sources.address, toHex(WITHDRAWALS_ADDRESS), maxOf(total(losses), shortfall) - forNodes),
  ];
  const doubts = losses.flatMap((loss) => (loss.doubt && !isCovered(loss) ? `${loss.name}: ${loss.doubt}` : []));
  return {
    ...markCovered(report, (difference) => covered.has(nameOf(difference))),
    ...(payments.length > 0 && { cover: { payments, doubts } }),
  };
}

/** Nodes check the mints after this one. */
const activationOf = ({ mints }: CoverSources["rollup"]) =>
  mints.find(({ origin }) => origin === origins.activation)?.index ?? Infinity;

/** The sums of returned withdrawals, by their scripts. Nodes count any excess payment to that script against them. */
function checkedReturns({ snapshot, rollup }: CoverSources): Map<string, bigint> {
  const [activation, sums] = [activationOf(rollup), new Map<string, bigint>()];
  const returned = new Set(snapshot.returns.filter(({ index }) => index > activation).map(({ id }) => id));
  for (const { id, to, amount } of snapshot.withdrawals)
    if (returned.has(id)) sums.set(to, (sums.get(to) ?? 0n) + amount);
  return sums;
}

/** By how much the ends of a transfer exceed its start. Takes what it counts out of `returned`. */
function lossOf(
  difference: Difference,
  { snapshot, rollup, isUndone }: CoverSources,
  returned: Map<string, bigint>,
): Loss {
  const { direction, id } = difference;
  const own = <Each extends { readonly id: string }>(entries: readonly Each[]) =>
    entries.filter((each) => each.id === id);
  const isDeposit = direction === "deposit";
  const mints = own(isDeposit ? snapshot.credits : snapshot.returns);
  const payouts = isDeposit ? [] : own(snapshot.payouts);
  const starts = own(isDeposit ? snapshot.deposits : snapshot.withdrawals);
  // A payment without a withdrawal has also cost its fee.
  const fees = payouts.reduce((sum, { fee, payment }) => (fee === undefined ? sum + payment.maxFee : sum), 0n);
  const amount = total(mints) + total(payouts) + fees * WEI_PER_SATOSHI - total(starts);
  const script = payouts[0]?.to;
  const checked = script
    ? (returned.get(script) ?? 0n)
    : total(mints.filter(({ index }) => index > activationOf(rollup)));
  const unbacked = minOf(amount, checked);
  if (script) returned.set(script, checked - unbacked);
  const isForged = isDeposit ? !isUndone(id) : mints.length > starts.length;
  const isUntagged = payouts.some(({ fee, payment }) => fee === undefined && !payment.numbers);
  return {
    name: nameOf(difference),
    amount,
    index: Math.max(-1, ...mints.map(({ index }) => Number(index))),
    height: Math.max(-1, ...payouts.map(({ payment }) => payment.height)),
    unbacked,
    doubt: isForged ? FORGED : isUntagged ? UNTAGGED : undefined,
  };
}

const FORGED = "coins were minted, and the bridge has seen no reorg that explains it";
const UNTAGGED = "the bridge's coins were spent by a transaction that names no withdrawal";

/** Oldest first. `index` is that of its mint, and infinite until there is one. */
const donationsOf = ({ bitcoin, snapshot }: CoverSources) =>
  bitcoin.deposits
    .filter(({ to }) => recipientOf(to) === toHex(WITHDRAWALS_ADDRESS))
    .map(({ id, to, satoshis, height }) => ({
      amount: satoshis * WEI_PER_SATOSHI,
      index: Number(snapshot.credits.find((credit) => credit.id === id)?.index ?? Infinity),
      height,
      isCover: to === toHex(COVER_ACCOUNT),
    }));

function paymentOf(address: string, account: string, wei: bigint): Cover["payments"] {
  if (wei <= 0n) return [];
  const amount = maxOf((wei + WEI_PER_SATOSHI - 1n) / WEI_PER_SATOSHI, DUST) * WEI_PER_SATOSHI;
  const outputs = `[{"${address}": ${btc(amount).replace(" BTC", "")}}, {"data": "${account.slice(2)}"}]`;
  return [{ amount: String(amount), account, command: `bitcoin-cli -named send outputs='${outputs}'` }];
}
