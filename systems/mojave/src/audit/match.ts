/** Reconciles the two chains for the bridge's audit: matches each transfer on one with its counterpart on the other. */
import type { ChainsSnapshot, Entry, Payout } from "@coracle/bridge";
import { toHex } from "@coracle/evm";
import { networkOf } from "../bitcoin/keys.ts";
import { scriptOf } from "../bridge/ledger/payout.ts";
import { fingerprintOf } from "../bridge/withdrawals/payout-tag.ts";
import { origins, WEI_PER_SATOSHI } from "../records/mints.ts";
import type { BitcoinSide, Payment } from "./bitcoin.ts";
import type { MintEntry, RollupSide } from "./rollup.ts";
import { recipientOf } from "./unswept.ts";

type Minted = Entry & Pick<MintEntry, "index">;
type Paid = Payout & { readonly payment: Payment };

/** The ends of transfers also say where they are on their chains. */
export interface MatchedSnapshot extends ChainsSnapshot {
  readonly credits: readonly Minted[];
  readonly returns: readonly Minted[];
  readonly payouts: readonly Paid[];
}

/** `chain` is the name of Bitcoin's chain. */
export function snapshotOf(rollup: RollupSide, bitcoin: BitcoinSide, chain: string): MatchedSnapshot {
  const network = networkOf(chain);
  const withdrawals = rollup.withdrawals.map(({ number, satoshis, to }) => {
    const script = scriptOf(to, network);
    // The bridge no longer owes what it has spent on consolidating coins for this withdrawal.
    const consolidationFees = bitcoin.consolidationFees.get(`${number} ${fingerprintOf({ satoshis, to })}`) ?? 0n;
    return {
      id: String(number),
      to: script ? toHex(script) : to,
      amount: (satoshis - consolidationFees) * WEI_PER_SATOSHI,
    };
  });
  const { returns, prunedReturns } = returnsOf(rollup);
  const returned = new Set(returns.map(({ id }) => id));
  const unreturned = withdrawals.filter(({ id }) => !returned.has(id));
  return {
    deposits: bitcoin.deposits.map(({ id, to, satoshis }) => ({
      id,
      to: recipientOf(to),
      amount: satoshis * WEI_PER_SATOSHI,
    })),
    credits: rollup.mints
      .filter(({ origin, wei }) => wei > 0n && origin !== origins.testCoins && origin !== origins.returned)
      .map((mint) => entryOf(mint, mint.source)),
    withdrawals,
    payouts: payoutsOf(bitcoin.payments, unreturned, withdrawals, {
      end: rollup.prunedWithdrawals,
      returned: prunedReturns,
    }),
    returns,
    held: bitcoin.held * WEI_PER_SATOSHI,
    circulating: rollup.circulating,
    unbacked: rollup.unbacked,
  };
}

/** A mint that belongs to no transfer gets a placeholder id. */
const entryOf = ({ index, to, wei }: MintEntry, id = `(credit ${index} for ${to})`): Minted => ({
  index,
  id,
  to,
  amount: wei,
});

/** Matches refunds ("returns") to withdrawals. Each pruned withdrawal may have one refund, which is only counted. */
function returnsOf({ mints, withdrawals, prunedWithdrawals }: RollupSide) {
  const senders = new Map(withdrawals.map(({ number, from }) => [String(number), toHex(from)]));
  const pruned = new Set<string>();
  const returns: Minted[] = [];
  for (const mint of mints.filter(({ origin }) => origin === origins.returned)) {
    const { source = "", to } = mint;
    if (source !== "" && Number(source) < prunedWithdrawals && !pruned.has(source)) pruned.add(source);
    else returns.push(entryOf(mint, senders.get(source) === to ? source : undefined));
  }
  return { returns, prunedReturns: pruned.size };
}

/** Whether the payment's range of numbers includes the withdrawal, and its amount plus its fee is the withdrawal's. */
const fits = ({ satoshis, minFee, maxFee, numbers }: Payment, { id, amount }: Entry): boolean =>
  (!numbers || (numbers[0] <= Number(id) && Number(id) <= numbers[1])) &&
  (satoshis + minFee) * WEI_PER_SATOSHI <= amount &&
  amount <= (satoshis + maxFee) * WEI_PER_SATOSHI;

/**
 * Matches each payment to a withdrawal with the same amount and script, among the numbers that its payout names.
 * Withdrawals numbered below `pruned.end` are in pruned blocks and can't be matched. So for each of them that was not
 * refunded, up to one payment is left out.
 */
function payoutsOf(
  payments: readonly Payment[],
  unreturned: readonly Entry[],
  all: readonly Entry[],
  pruned: { readonly end: number; readonly returned: number },
) {
  const [unpaid, allByRecipient] = [byRecipient(unreturned), byRecipient(all)];
  const paid = new Map<Payment, Entry>();
  // Match exact amounts first, and then the newest, so that a pruned withdrawal's payment takes no other's place.
  const isExact = ({ minFee, maxFee }: Payment) => Number(minFee === maxFee);
  for (const payment of payments.toReversed().sort((a, b) => isExact(b) - isExact(a))) {
    const candidates = unpaid.get(payment.script) ?? [];
    const index = candidates.findIndex((withdrawal) => fits(payment, withdrawal));
    if (index >= 0) paid.set(payment, candidates.splice(index, 1)[0] as Entry);
  }
  // Unmatched payments sort first, so those are the ones left out.
  const leftOut = new Set(
    payments
      .filter(({ numbers }) => !numbers || numbers[0] < pruned.end)
      .toSorted((a, b) => Number(paid.has(a)) - Number(paid.has(b)))
      .slice(0, pruned.end - pruned.returned),
  );
  return payments
    .filter((payment) => !leftOut.has(payment))
    .map((payment): Paid => {
      const { outpoint, script: to, satoshis } = payment;
      const amount = satoshis * WEI_PER_SATOSHI;
      const withdrawal = paid.get(payment) ?? allByRecipient.get(to)?.find((each) => fits(payment, each));
      if (!withdrawal) return { id: `(payment ${outpoint})`, to, amount, payment };
      return { id: withdrawal.id, to, amount, fee: withdrawal.amount - amount, payment };
    });
}

function byRecipient(withdrawals: readonly Entry[]): ReadonlyMap<string, Entry[]> {
  const groups = new Map<string, Entry[]>();
  for (const withdrawal of withdrawals) {
    const group = groups.get(withdrawal.to) ?? [];
    group.push(withdrawal);
    groups.set(withdrawal.to, group);
  }
  return groups;
}
