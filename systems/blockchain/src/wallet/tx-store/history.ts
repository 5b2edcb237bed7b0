/** Converts a wallet's transactions to the entries of its history, as `listtransactions` shows them. */
import { hashText } from "../../primitives/hash.ts";
import { encodeTransaction, totalValue } from "../../primitives/transaction.ts";
import type { Steps } from "../../time-slices.ts";
import type { HistoryEntry, PayeeFilter, TransactionStatus, WalletTransaction } from "../types.ts";
import { type ChainInfo, depthOf, isMature, TrustCache } from "./balance.ts";
import { newestFirst } from "./merge.ts";
import type { RewardQuery } from "./old-rewards.ts";
import type { TxStore } from "./tx-store.ts";
import { type Credit, isChange, type WalletTx } from "./wallet-tx.ts";

export interface HistoryContext {
  readonly txStore: TxStore;
  readonly chainInfo: ChainInfo;
  readonly addressOf: (script: Buffer) => string | undefined;
  readonly labelOf: (address: string) => string | undefined;
}

function statusOf({ txStore, chainInfo }: HistoryContext, wtx: WalletTx): TransactionStatus {
  const kind = txStore.state(wtx);
  if (wtx.block)
    return {
      kind: "confirmed",
      depth: depthOf(wtx, chainInfo),
      height: wtx.block.height,
      blockHash: hashText(wtx.block.hash),
      blockTime: wtx.block.time,
      blockIndex: wtx.block.index,
    };
  if (kind !== "conflicted") return { kind: kind === "confirmed" ? "inactive" : kind };
  const height = txStore.dead.conflictHeight(wtx);
  return { kind, depth: height === undefined ? -1 : height - chainInfo.height - 1 };
}

export function transactionOf(context: HistoryContext, wtx: WalletTx): WalletTransaction {
  const { value: debit, all } = context.txStore.debitOf(wtx);
  const credit = totalValue(wtx.credits);
  const fee = all ? wtx.outputValue - debit : undefined;
  return {
    txid: hashText(wtx.txid),
    wtxid: hashText(Buffer.from(wtx.witnessKey, "latin1")),
    trusted: new TrustCache(context.txStore, context.chainInfo).of(wtx),
    conflicts: context.txStore.conflictsOf(wtx).map((conflict) => hashText(conflict.txid)),
    amount: credit - debit - (fee ?? 0),
    fee,
    status: statusOf(context, wtx),
    time: timeOf(wtx),
    hex: wtx.transaction && encodeTransaction(wtx.transaction).toString("hex"),
    entries: entriesOf(context, wtx),
    outputs: wtx.credits.length + wtx.payouts.length,
  };
}

/** The entries of all transactions that are unconfirmed or above this height, in the order they were first seen. */
export function* entriesAfter(
  context: HistoryContext,
  height: number,
  change: "all" | "labelled",
  payees: PayeeFilter | undefined,
): Steps<HistoryEntry[]> {
  const query = { minHeight: height + 1, ...rewardsTo(context, payees) };
  context.txStore.oldRewards.requireListable(query);
  const entries: HistoryEntry[] = [];
  for (const wtx of newestFirst(context.txStore, query)) {
    if (!wtx.block || wtx.block.height > height)
      for (const entry of entriesOf(context, wtx, change).reverse()) entries.push(entry);
    yield;
  }
  return entries.reverse();
}

export function* entriesNewestFirst(context: HistoryContext, payees: PayeeFilter | undefined): Iterable<HistoryEntry> {
  for (const wtx of newestFirst(context.txStore, rewardsTo(context, payees))) yield* entriesOf(context, wtx).reverse();
}

export const rewardsTo = (
  book: Pick<HistoryContext, "addressOf" | "labelOf">,
  payees: PayeeFilter | undefined,
): RewardQuery => ({
  isWanted: ({ script }) => {
    const address = book.addressOf(script);
    return payees?.({ script, address, label: address === undefined ? undefined : book.labelOf(address) }) ?? true;
  },
});

/** `count` entries after the `skip` newest, newest first. */
export function entriesBetween(context: HistoryContext, skip: number, count: number): HistoryEntry[] {
  const { wtxs, before } = context.txStore.timeline.page(skip, count);
  return wtxs.flatMap((wtx) => entriesOf(context, wtx, "none")).slice(before, before + count);
}

/**
 * The entries of a transaction: first payments out, then payments in. `change` says which change outputs get entries.
 * In Bitcoin Core, a label makes change a payment like any other.
 */
export function entriesOf(
  context: HistoryContext,
  wtx: WalletTx,
  change: "all" | "labelled" | "none" = "labelled",
): HistoryEntry[] {
  const { value: debit, all } = context.txStore.debitOf(wtx);
  const common = commonOf(context, wtx);
  const entryOf = (category: HistoryEntry["category"], script: Buffer, vout: number, amount: number): HistoryEntry => {
    const address = context.addressOf(script);
    const fee = category === "send" && all ? wtx.outputValue - debit : undefined;
    const label = address === undefined ? undefined : context.labelOf(address);
    return { category, address, script, vout, amount, fee, label, ...common };
  };
  const isLabelled = ({ owner }: Credit): boolean => {
    const address = context.addressOf(owner.script);
    return address !== undefined && context.labelOf(address) !== undefined;
  };
  const own = wtx.credits.filter(
    (credit) => change === "all" || !isChange(credit, debit) || (change === "labelled" && isLabelled(credit)),
  );
  return [
    ...(debit > 0 ? wtx.payouts.map(({ vout, value, script }) => entryOf("send", script, vout, -value)) : []),
    ...(debit > 0 ? own.map(({ vout, value, owner }) => entryOf("send", owner.script, vout, -value)) : []),
    ...own.map(({ vout, value, owner }) => entryOf(categoryOf(context, wtx), owner.script, vout, value)),
  ];
}

function commonOf(context: HistoryContext, wtx: WalletTx) {
  return {
    txid: hashText(wtx.txid),
    status: statusOf(context, wtx),
    time: timeOf(wtx),
    received: wtx.received,
    replaceable: wtx.replaceable && !wtx.block,
    replacedBy: wtx.note.replacedBy,
    replaces: wtx.note.replaces,
    comment: wtx.note.comment,
  };
}

/** In seconds since 1970. */
export const timeOf = (wtx: WalletTx): number => (wtx.block ? Math.min(wtx.block.time, wtx.received) : wtx.received);

function categoryOf({ chainInfo }: HistoryContext, wtx: WalletTx): HistoryEntry["category"] {
  if (!wtx.isCoinbase) return "receive";
  if (!wtx.block) return "orphan";
  return isMature(wtx, chainInfo) ? "generate" : "immature";
}
