/** JSON-RPC methods that sum up what a wallet's addresses and labels received. */

import { mapSteps, type Steps } from "../../time-slices.ts";
import type { Wallet } from "../../wallet/api.ts";
import type { HistoryEntry, PayeeFilter, RewardTotal } from "../../wallet/types.ts";
import type { RpcContext, RpcMethod } from "../context.ts";
import { RpcError } from "../errors.ts";
import type { CoinAmount } from "../json.ts";
import { lazyList } from "../lazy.ts";
import { optional, param, withDefault } from "../method.ts";
import { coins } from "../views/numbers.ts";
import { labelOf } from "./addresses.ts";
import { canonicalAddress, ignored, scriptOfText, slicedWalletMethod } from "./common.ts";
import { confirmationsOf, isReward } from "./history.ts";

const minconf = withDefault(param.integer("confirmations at least"), 1);
const immature = withDefault(param.boolean("block rewards that are not mature yet too"), false);
const empty = withDefault(param.boolean("those that received nothing too"), false);

interface Filter {
  readonly minconf: number;
  readonly include_immature_coinbase: boolean;
}

/** One payment, or many as one. */
type Income = Pick<RewardTotal, "amount" | "depth">;

/** The payments in, by address. Of the old mining rewards, it has only those to `payees`. */
function* received(
  wallet: Wallet,
  filter: Filter,
  payees: PayeeFilter,
): Steps<ReadonlyMap<string, readonly HistoryEntry[]>> {
  const byAddress = new Map<string, HistoryEntry[]>();
  for (const entry of yield* wallet.history({ withChange: true, payees })) {
    yield;
    const { category, address, status } = entry;
    const isExcluded = category === "orphan" || (category === "immature" && !filter.include_immature_coinbase);
    if (address === undefined || category === "send" || isExcluded) continue;
    if (confirmationsOf(status) < filter.minconf || (isReward(entry) && confirmationsOf(status) < 1)) continue;
    const entries = byAddress.get(address) ?? [];
    entries.push(entry);
    byAddress.set(address, entries);
  }
  return byAddress;
}

const incomeOf = ({ amount, status }: HistoryEntry): Income => ({ amount, depth: confirmationsOf(status) });

/** For answers that name no transactions. These work however many rewards a miner has. */
function* incomes(wallet: Wallet, filter: Filter): Steps<ReadonlyMap<string | undefined, readonly Income[]>> {
  const byAddress = new Map<string | undefined, Income[]>();
  for (const [address, entries] of yield* received(wallet, filter, () => false))
    byAddress.set(address, yield* mapSteps(entries, incomeOf));
  for (const total of wallet.rewardTotals(filter.minconf))
    byAddress.set(total.address, [...(byAddress.get(total.address) ?? []), total]);
  return byAddress;
}

const sumOf = (entries: readonly Pick<Income, "amount">[]): number =>
  entries.reduce((sum, { amount }) => sum + amount, 0);

const minDepth = (entries: readonly Income[]): number =>
  entries.length === 0 ? 0 : entries.reduce((min, { depth }) => Math.min(min, depth), Infinity);

function* byAddress(wallet: Wallet, filter: Filter, withEmpty: boolean, only: string | undefined): Steps<unknown> {
  const miners = new Set(wallet.rewardTotals(filter.minconf).map(({ address }) => address));
  const found = yield* received(wallet, filter, ({ address }) => miners.has(address) && address === (only ?? address));
  const listed = (yield* wallet.labelled())
    .filter(({ address }) => only === undefined || address === only)
    .filter(({ address }) => withEmpty || found.has(address));
  return lazyList(listed, ({ address, label }) => {
    const entries = found.get(address) ?? [];
    return {
      address,
      amount: coins(sumOf(entries)),
      confirmations: minDepth(entries.map(incomeOf)),
      label,
      txids: entries.map(({ txid }) => txid),
    };
  });
}

function* byLabel(wallet: Wallet, filter: Filter, withEmpty: boolean): Steps<unknown> {
  const found = yield* incomes(wallet, filter);
  const labels = new Map<string, Income[]>();
  for (const { address, label } of yield* wallet.labelled()) {
    const [entries, all = []] = [found.get(address), labels.get(label)];
    for (const entry of entries ?? []) all.push(entry);
    if (entries || withEmpty) labels.set(label, all);
    yield;
  }
  return [...labels]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([label, entries]) => ({ amount: coins(sumOf(entries)), confirmations: minDepth(entries), label }));
}

function* sumFor(wallet: Wallet, addresses: readonly string[], filter: Filter): Steps<CoinAmount> {
  const found = yield* incomes(wallet, filter);
  return coins(addresses.reduce((sum, address) => sum + sumOf(found.get(address) ?? []), 0));
}

/** Throws RpcError unless the filter is an address. */
function filterOf(address: string | undefined, { chain }: RpcContext): string | undefined {
  if (!address) return undefined;
  try {
    return canonicalAddress(address, chain.network);
  } catch (cause) {
    throw new RpcError("walletError", "address_filter parameter was invalid", { cause });
  }
}

export const receivedMethods: readonly RpcMethod[] = [
  slicedWalletMethod(
    "getreceivedbyaddress",
    "what an address received",
    { address: param.string("an address"), minconf, include_immature_coinbase: immature },
    function* (wallet, values, { chain }) {
      const script = scriptOfText(values.address, chain.network, "Invalid Bitcoin address");
      if (!wallet.owns(script)) throw new RpcError("walletError", "Address not found in wallet");
      return yield* sumFor(wallet, [canonicalAddress(values.address, chain.network)], values);
    },
  ),
  slicedWalletMethod(
    "getreceivedbylabel",
    "what the addresses of a label received",
    { label: param.string("a label"), minconf, include_immature_coinbase: immature },
    function* (wallet, values) {
      const label = labelOf(values.label);
      const found = (yield* wallet.labelled()).filter((one) => one.label === label);
      if (found.length === 0) throw new RpcError("walletError", "Label not found in wallet");
      const own = found.filter(({ isOwn }) => isOwn).map(({ address }) => address);
      if (own.length === 0) throw new RpcError("walletError", "Address not found in wallet");
      return yield* sumFor(wallet, own, values);
    },
  ),
  slicedWalletMethod(
    "listreceivedbyaddress",
    "what each address received",
    {
      minconf,
      include_empty: empty,
      include_watchonly: ignored,
      address_filter: optional(param.string("this address only")),
      include_immature_coinbase: immature,
    },
    (wallet, values, context) =>
      byAddress(wallet, values, values.include_empty, filterOf(values.address_filter, context)),
  ),
  slicedWalletMethod(
    "listreceivedbylabel",
    "what the addresses of each label received",
    { minconf, include_empty: empty, include_watchonly: ignored, include_immature_coinbase: immature },
    (wallet, values) => byLabel(wallet, values, values.include_empty),
  ),
];
