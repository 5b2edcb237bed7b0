/** Converts a wallet's transactions to the entries of its history, as `listtransactions` shows them. */
import { hashText } from "../../primitives/hash.ts";
import { encodeTransaction } from "../../primitives/transaction.ts";
import type { Steps } from "../../turns.ts";
import type { HistoryEntry, TransactionStatus, WalletTransaction } from "../types.ts";
import { type ChainFacts, depthOf, isMature, Trust } from "./balance.ts";
import type { Ledger } from "./ledger.ts";
import { type Credit, isChange, type Row } from "./row.ts";

/** What the entries need besides the ledger. */
export interface Statement {
  readonly ledger: Ledger;
  readonly facts: ChainFacts;
  readonly addressOf: (script: Buffer) => string | undefined;
  readonly labelOf: (address: string) => string | undefined;
}

function statusOf({ ledger, facts }: Statement, row: Row): TransactionStatus {
  const kind = ledger.state(row);
  if (row.block)
    return {
      kind: "confirmed",
      depth: depthOf(row, facts),
      height: row.block.height,
      blockHash: hashText(row.block.hash),
      blockTime: row.block.time,
      blockIndex: row.block.index,
    };
  if (kind !== "conflicted") return { kind: kind === "confirmed" ? "inactive" : kind };
  const height = ledger.conflictHeight(row);
  return { kind, depth: height === undefined ? -1 : height - facts.height - 1 };
}

export function transactionOf(statement: Statement, row: Row): WalletTransaction {
  const { value: debit, all } = statement.ledger.debitOf(row);
  const credit = row.credits.reduce((sum, { value }) => sum + value, 0);
  const fee = all ? row.outputValue - debit : undefined;
  return {
    txid: hashText(row.txid),
    wtxid: hashText(Buffer.from(row.witnessKey, "latin1")),
    trusted: new Trust(statement.ledger, statement.facts).of(row),
    conflicts: statement.ledger.conflictsOf(row).map((conflict) => hashText(conflict.txid)),
    amount: credit - debit - (fee ?? 0),
    fee,
    status: statusOf(statement, row),
    time: timeOf(row),
    hex: row.transaction && encodeTransaction(row.transaction).toString("hex"),
    entries: entriesOf(statement, row),
    outputs: row.credits.length + row.payouts.length,
  };
}

/** The entries of all transactions that are in no block up to this height, in the order in which they were first seen. */
export function* entriesAfter(statement: Statement, height: number, change: "all" | "labelled"): Steps<HistoryEntry[]> {
  const entries: HistoryEntry[] = [];
  for (const row of statement.ledger.rows()) {
    if (row.block && row.block.height <= height) continue;
    for (const entry of entriesOf(statement, row, change)) entries.push(entry);
    yield;
  }
  return entries;
}

/** `count` entries after the `skip` newest, newest first. */
export function entriesBetween(statement: Statement, skip: number, count: number): HistoryEntry[] {
  const { rows, before } = statement.ledger.timeline.stretch(skip, count);
  return rows.flatMap((row) => entriesOf(statement, row, "none")).slice(before, before + count);
}

/**
 * The entries of a transaction: first payments out, then payments in. `change` says which of our own change has some. In
 * Bitcoin Core, a label makes change a payment like any other.
 */
export function entriesOf(
  statement: Statement,
  row: Row,
  change: "all" | "labelled" | "none" = "labelled",
): HistoryEntry[] {
  const { value: debit, all } = statement.ledger.debitOf(row);
  const common = commonOf(statement, row);
  const line = (category: HistoryEntry["category"], script: Buffer, vout: number, amount: number): HistoryEntry => {
    const address = statement.addressOf(script);
    const fee = category === "send" && all ? row.outputValue - debit : undefined;
    const label = address === undefined ? undefined : statement.labelOf(address);
    return { category, address, script, vout, amount, fee, label, ...common };
  };
  const isLabelled = ({ owner }: Credit): boolean => {
    const address = statement.addressOf(owner.script);
    return address !== undefined && statement.labelOf(address) !== undefined;
  };
  const own = row.credits.filter(
    (credit) => change === "all" || !isChange(credit, debit) || (change === "labelled" && isLabelled(credit)),
  );
  return [
    ...(debit > 0 ? row.payouts.map(({ vout, value, script }) => line("send", script, vout, -value)) : []),
    ...(debit > 0 ? own.map(({ vout, value, owner }) => line("send", owner.script, vout, -value)) : []),
    ...own.map(({ vout, value, owner }) => line(categoryOf(statement, row), owner.script, vout, value)),
  ];
}

function commonOf(statement: Statement, row: Row) {
  return {
    txid: hashText(row.txid),
    status: statusOf(statement, row),
    time: timeOf(row),
    received: row.received,
    replaceable: row.replaceable && !row.block,
    replacedBy: row.note.replacedBy,
    replaces: row.note.replaces,
    comment: row.note.comment,
  };
}

/** In seconds since 1970. */
export const timeOf = (row: Row): number => (row.block ? Math.min(row.block.time, row.received) : row.received);

function categoryOf({ facts }: Statement, row: Row): HistoryEntry["category"] {
  if (!row.isCoinbase) return "receive";
  if (!row.block) return "orphan";
  return isMature(row, facts) ? "generate" : "immature";
}
