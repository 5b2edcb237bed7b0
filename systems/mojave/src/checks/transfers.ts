/**
 * The state of a transfer as a node sees it, from its checker's records. It asks no sequencer, so it knows only what is
 * in the rollup's blocks and in Bitcoin's confirmed ones.
 */
import type { Transfer } from "@coracle/bridge";
import { fromHex, toChecksumAddress, toHex } from "@coracle/evm";
import { networkOf } from "../bitcoin/keys.ts";
import { decodeJson } from "../bridge/ledger/draft.ts";
import { DUST, scriptOf } from "../bridge/ledger/payout.ts";
import type { IncludedWithdrawal, RollupView } from "../bridge/ledger/rollup.ts";
import { MojaveError } from "../errors.ts";
import type { Activation } from "../records/activation.ts";
import { GWEI_PER_SATOSHI } from "../records/mints.ts";
import type { Records } from "../records/records.ts";
import { amountIn, depositKeyOf, names, type Payment, type StoredDeposit } from "./accounting.ts";
import type { StoredWithdrawal } from "./mints.ts";

export interface CheckedView {
  /** The checker's part of the records. */
  readonly store: Records;
  readonly activation: Activation;
  readonly rollup: RollupView;
  readonly finalized: bigint;
}

const WEI_PER_GWEI = 10n ** 9n;
/** Of payments, and of withdrawals, that one call reads. */
const MAX_RECORDS = 2_000;

const unknown = (why: string) => new MojaveError("unreachable", `This node can't tell: ${why}. Ask a sequencer.`);

/** Takes the ids that `findTransfers` takes. Throws `usage`, or `unreachable` if the records can't tell. */
export function checkedTransfers(view: CheckedView, id: unknown): readonly Transfer[] {
  const { store, rollup } = view;
  const text = typeof id === "string" || typeof id === "number" ? String(id).toLowerCase() : "";
  const search = new PaymentSearch(view);
  const withdrawalsAt = (height: bigint | undefined, matches: (withdrawal: IncludedWithdrawal) => boolean) =>
    (height === undefined ? [] : rollup.withdrawalsAt(height))
      .filter(matches)
      .map((each) => withdrawalTransfer(view, search, each));
  if (/^\d{1,15}$/.test(text)) {
    const height = storedWithdrawal(store, BigInt(text))?.height;
    const found = withdrawalsAt(height ? BigInt(height) : undefined, ({ number }) => number === BigInt(text));
    if (found.length > 0 || BigInt(text) >= rollup.count()) return found;
    throw unknown("it has pruned this withdrawal, or finds it only by its transaction's hash");
  }
  const txid = /^(?:0x)?([\da-f]{64})$/.exec(text)?.[1];
  if (!txid)
    throw new MojaveError("usage", "Name a transfer by the hash of its transaction, or a withdrawal's number.");
  return [
    ...depositTransfers(store, txid),
    ...withdrawalsAt(rollup.heightOf(fromHex(`0x${txid}`)), ({ hash }) => hash === `0x${txid}`),
  ];
}

/** A mint does not name its deposit. Those of the same account and amount count as credited in Bitcoin's order. */
function depositTransfers(store: Records, id: string): readonly Transfer[] {
  const found = store.get(names.deposit(id));
  if (!found) return [];
  const deposit = decodeJson<StoredDeposit>(found);
  const [to, gwei] = [fromHex(deposit.to), BigInt(deposit.gwei)];
  const isCredited = amountIn(store, names.minted(depositKeyOf(to, gwei))) >= BigInt(deposit.total);
  const progress = isCredited
    ? ({ state: "credited" } as const)
    : ({ state: "waiting", waitsFor: "a block of the rollup that credits it" } as const);
  return [
    {
      id,
      direction: "deposit",
      ...progress,
      amount: String(gwei * WEI_PER_GWEI),
      to: toChecksumAddress(to),
      transactions: { bitcoin: id },
    },
  ];
}

function withdrawalTransfer(view: CheckedView, search: PaymentSearch, withdrawal: IncludedWithdrawal): Transfer {
  const { number, satoshis, to, time, hash, height } = withdrawal;
  const amount = String(satoshis * GWEI_PER_SATOSHI * WEI_PER_GWEI);
  const since = new Date(time * 1000).toISOString();
  const transfer = {
    id: String(number),
    direction: "withdrawal",
    amount,
    to,
    since,
    transactions: { mojave: hash },
  } as const;
  if (number < view.activation.withdrawal) throw unknown("the withdrawal had ended before the checks began");
  if (storedWithdrawal(view.store, number)?.isReturned) return { ...transfer, state: "returned" };
  const script = scriptFor(view, to);
  if (!script)
    return { ...transfer, state: "waiting", waitsFor: "the sequencers to return it: the address is not valid" };
  const bitcoin = search.payoutOf(script, number);
  if (bitcoin) return { ...transfer, state: "paid", transactions: { mojave: hash, bitcoin } };
  return height > view.finalized
    ? { ...transfer, state: "confirming", waitsFor: `the commitment of block ${height} to be confirmed on Bitcoin` }
    : { ...transfer, state: "waiting", waitsFor: "a confirmed payout, by the sequencers or by mojave-node claim" };
}

function storedWithdrawal(store: Records, number: bigint): StoredWithdrawal | undefined {
  const found = store.get(names.withdrawal(number));
  return found && decodeJson(found);
}

function scriptFor({ activation }: CheckedView, address: string): string | undefined {
  const script = scriptOf(address, networkOf(activation.chain.split(" ")[0] ?? ""));
  return script && toHex(script);
}

/** A payout that skips withdrawals names only a range of numbers for each payment. This finds whose it is. */
class PaymentSearch {
  readonly #view: CheckedView;
  #reads = 0;

  constructor(view: CheckedView) {
    this.#view = view;
  }

  /** The id of the transaction that has paid the withdrawal. */
  payoutOf(script: string, number: bigint): string | undefined {
    const prefix = names.payment(script, "");
    const payments = Array.from(this.#view.store.list(prefix), ([name, value]) => {
      this.#count();
      return { ...decodeJson<Payment>(value), txid: name.slice(prefix.length, prefix.length + 64) };
    });
    const widthOf = ({ first, last }: Payment) => Number(last) - Number(first);
    const paid = new Set<bigint | undefined>();
    for (const payment of payments.sort((a, b) => widthOf(a) - widthOf(b) || Number(a.first) - Number(b.first))) {
      const owner = this.#ownerOf(script, payment, paid);
      if (owner === number) return payment.txid;
      paid.add(owner);
    }
    return undefined;
  }

  /** The first with the payment's amount, or else the next larger one: it has paid for consolidations. */
  #ownerOf(script: string, { first, last, gwei }: Payment, paid: ReadonlySet<bigint | undefined>): bigint | undefined {
    let nearest: { readonly number: bigint; readonly excess: bigint } | undefined;
    for (let number = BigInt(first); number <= BigInt(last); number++) {
      this.#count();
      const withdrawal = paid.has(number) ? undefined : storedWithdrawal(this.#view.store, number);
      if (!withdrawal || withdrawal.isReturned || scriptFor(this.#view, withdrawal.to) !== script) continue;
      const excess = BigInt(withdrawal.gwei) - BigInt(gwei);
      if (excess < 0n) continue;
      if (excess <= DUST * GWEI_PER_SATOSHI) return number;
      if (!nearest || excess < nearest.excess) nearest = { number, excess };
    }
    return nearest?.number;
  }

  #count(): void {
    if (++this.#reads > MAX_RECORDS) throw unknown("the address has too many payments");
  }
}
