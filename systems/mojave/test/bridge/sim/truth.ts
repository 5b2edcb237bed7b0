/** The snapshot of the two models, and the losses in them that no bridge could have prevented. */
import type { ChainsSnapshot, Entry, Payout } from "@coracle/bridge";
import type { Loss } from "@coracle/bridge/simulation";
import { areEqual, type Bytes, toHex } from "@coracle/evm";
import { WITHDRAWALS_ADDRESS, type Withdrawal } from "../../../src/bridge/withdrawals/withdrawals.ts";
import { origins } from "../../../src/records/mints.ts";
import type { Network, Sent } from "./bitcoin.ts";
import type { RollupModel } from "./rollup.ts";

/** For which withdrawals a transaction was signed. Whether it pays them is checked against its outputs. */
export interface Purpose {
  readonly withdrawals: readonly Withdrawal[];
  /** Whether a restore has erased the records of it since. */
  isForgotten: boolean;
}

export interface Facts {
  readonly network: Network;
  readonly rollup: RollupModel;
  /** The script with which the bridge began. */
  readonly own: Bytes;
  /** By the id of the transaction. */
  readonly purposes: ReadonlyMap<string, Purpose>;
  /** The ids of the transactions that have had enough confirmations at some time. */
  readonly confirmed: ReadonlySet<string>;
}

const WEI = 10n ** 10n;
/** The most that payments add to a change that is too small. */
const MAX_FILL = 546n;

export function truthOf({ network, rollup, own, purposes, confirmed }: Facts): {
  snapshot: ChainsSnapshot;
  losses: Loss[];
} {
  const mined = network.chain.flatMap(({ transactions }) => transactions);
  const losses: Loss[] = [];
  const idOf = ({ number, satoshis, to }: Withdrawal): string => {
    const made = rollup.withdrawals[Number(number)];
    return made?.satoshis === satoshis && made.to === to ? String(number) : `lost ${number} of ${satoshis}`;
  };
  const credited = (origin: bigint): Entry[] =>
    rollup.mints
      .filter((mint) => mint.origin === origin)
      .map(({ source, to, gwei }) => ({ id: source, to: toHex(to), amount: gwei * 10n ** 9n }));
  const [credits, returns] = [credited(origins.bitcoin), credited(origins.returned)];
  const { deposits, held } = coinsOf(mined, own);
  for (const { id, amount } of credits)
    if (confirmed.has(id) && !deposits.some((deposit) => deposit.id === id))
      losses.push({ direction: "deposit", id, amount });

  const payouts: Payout[] = [];
  const consolidationFees = new Map<string, bigint>();
  for (const sent of mined) {
    const { withdrawals = [], isForgotten = false } = purposes.get(sent.id) ?? {};
    for (const [index, signedFor] of withdrawals.entries()) {
      // Payments that empty the bridge are the same for amounts that differ by less than what fills the change up.
      const made = rollup.withdrawals[Number(signedFor.number)];
      const isEmptying = isForgotten && sent.outputs.at(-1)?.value === MAX_FILL;
      const withdrawal =
        isEmptying && made?.to === signedFor.to && isFair(sent, index, made.satoshis) ? made : signedFor;
      const id = idOf(withdrawal);
      const merged = consolidationFees.get(id) ?? 0n;
      const isMerge = sent.outputs.length === 1;
      const worth = withdrawal.satoshis - merged;
      if (isMerge) consolidationFees.set(id, merged + sent.fee);
      else payouts.push(payoutOf(sent, index, id, worth));
      if (isForgotten && (id.startsWith("lost") || returns.some((entry) => entry.id === id)))
        losses.push({ direction: "withdrawal", id, amount: (isMerge ? sent.fee : worth) * WEI });
    }
  }
  const withdrawals = rollup.withdrawals.map(({ number, satoshis, to }) => ({
    id: String(number),
    to,
    amount: (satoshis - (consolidationFees.get(String(number)) ?? 0n)) * WEI,
  }));
  const circulating = rollup.balance * WEI;
  // A gift is owed to nobody, even before its mint, so a move may spend it.
  const isOwed = ({ to }: Entry) => to !== toHex(WITHDRAWALS_ADDRESS);
  const inward = { deposits: deposits.filter(isOwed), credits: credits.filter(isOwed) };
  return { snapshot: { ...inward, withdrawals, payouts, returns, held, circulating, unbacked: 0n }, losses };
}

/** A transaction of the bridge with one output says where its coins are from then on. */
function coinsOf(mined: readonly Sent[], first: Bytes): Pick<ChainsSnapshot, "deposits" | "held"> {
  const [deposits, coins] = [[] as Entry[], new Map<string, bigint>()];
  let own = first;
  for (const sent of mined) {
    const { id, spends, outputs } = sent;
    const isOwn = spends.filter((outpoint) => coins.delete(outpoint)).length > 0;
    if (isOwn && outputs.length === 1) own = outputs[0]?.script as Bytes;
    for (const [index, { script, value }] of outputs.entries())
      if (areEqual(script, own)) coins.set(`${id}:${index}`, value);
    if (!isOwn && valueFor(own, outputs) > 0n) deposits.push(depositOf(sent, own));
  }
  return { deposits, held: [...coins.values()].reduce((sum, value) => sum + value, 0n) * WEI };
}

const valueFor = (own: Bytes, outputs: Sent["outputs"]): bigint =>
  outputs.reduce((sum, { script, value }) => (areEqual(script, own) ? sum + value : sum), 0n) * WEI;

const depositOf = ({ id, outputs }: Sent, own: Bytes): Entry => ({
  id,
  to: outputs.flatMap(({ value, script }) => (value === 0n ? toHex(script.subarray(2)) : [])).join(),
  amount: valueFor(own, outputs),
});

/** A payment may lack its share of the fee, and no more. */
function isFair({ outputs, fee }: Sent, index: number, worth: bigint): boolean {
  const [lacking, count] = [worth - (outputs[index]?.value ?? 0n), BigInt(outputs.length - 1)];
  return count > 0n && lacking >= fee / count && lacking <= (fee + MAX_FILL) / count;
}

function payoutOf(sent: Sent, index: number, id: string, worth: bigint): Payout {
  const { script, value } = sent.outputs[index] as Sent["outputs"][number];
  const fee = isFair(sent, index, worth) ? worth - value : sent.fee / BigInt(sent.outputs.length - 1);
  return { id, to: toHex(script), amount: value * WEI, fee: fee * WEI };
}
