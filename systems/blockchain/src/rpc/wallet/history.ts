/** JSON-RPC methods for a wallet's transactions. */
import { hashFromText, hashText } from "../../primitives/hash.ts";
import { decodeTransaction, encodeTransaction } from "../../primitives/transaction.ts";
import type { Steps } from "../../time-slices.ts";
import type { Wallet } from "../../wallet/api.ts";
import type { HistoryEntry, PayeeFilter, TransactionStatus, WalletTransaction } from "../../wallet/types.ts";
import type { RpcContext, RpcMethod } from "../context.ts";
import { RpcError } from "../errors.ts";
import { lazyList } from "../lazy.ts";
import { param, withDefault } from "../method.ts";
import { coins } from "../views/numbers.ts";
import { transactionView } from "../views/transaction.ts";
import { labelOf } from "./addresses.ts";
import { ignored, lastBlock, slicedWalletMethod, walletMethod } from "./common.ts";

export const isReward = ({ category }: HistoryEntry): boolean =>
  category === "generate" || category === "immature" || category === "orphan";

/** A reward whose block left the chain has no confirmations, though it can never be confirmed again. */
export const confirmationsOf = (status: TransactionStatus, isOrphan = false): number =>
  !isOrphan && (status.kind === "confirmed" || status.kind === "conflicted") ? status.depth : 0;

const confirmationView = (status: TransactionStatus, isTrusted: boolean) =>
  status.kind === "confirmed"
    ? {
        blockhash: status.blockHash,
        blockheight: status.height,
        blockindex: status.blockIndex,
        blocktime: status.blockTime,
      }
    : { trusted: isTrusted };

function replaceabilityOf({ txid, status }: WalletTransaction, signals: boolean, { mempool }: RpcContext): string {
  if (status.kind === "confirmed") return "no";
  if (signals) return "yes";
  const entry = mempool.get(hashFromText(txid)!);
  if (!entry) return "unknown";
  return entry.isReplaceable ? "yes" : "no";
}

/** What all entries of a transaction have in common. */
function transactionPart(transaction: WalletTransaction, context: RpcContext) {
  const { txid, wtxid, status, trusted, conflicts, time } = transaction;
  const historyEntry = transaction.entries[0];
  return {
    confirmations: confirmationsOf(status, historyEntry?.category === "orphan"),
    ...(historyEntry && isReward(historyEntry) && { generated: true }),
    ...confirmationView(status, trusted),
    txid,
    wtxid,
    walletconflicts: conflicts,
    time,
    timereceived: historyEntry?.received ?? time,
    "bip125-replaceable": replaceabilityOf(transaction, historyEntry?.replaceable ?? false, context),
    ...(historyEntry?.replacedBy !== undefined && { replaced_by_txid: historyEntry.replacedBy }),
    ...(historyEntry?.replaces !== undefined && { replaces_txid: historyEntry.replaces }),
    ...(historyEntry?.comment !== undefined && { comment: historyEntry.comment }),
  };
}

function entryPart(wallet: Wallet, historyEntry: HistoryEntry) {
  const parent = historyEntry.category === "send" ? undefined : wallet.script(historyEntry.script)?.parent;
  return {
    ...(historyEntry.address !== undefined && { address: historyEntry.address }),
    ...(parent !== undefined && { parent_descs: [parent] }),
    category: historyEntry.category,
    amount: coins(historyEntry.amount),
    ...(historyEntry.label === undefined && parent === undefined ? {} : { label: historyEntry.label ?? "" }),
    vout: historyEntry.vout,
    ...(historyEntry.fee !== undefined && { fee: coins(historyEntry.fee) }),
    abandoned: historyEntry.status.kind === "abandoned" || historyEntry.category === "orphan",
  };
}

/** Renders history entries. The fields that they share are computed once for each transaction. */
export function* historyView(wallet: Wallet, entries: readonly HistoryEntry[], context: RpcContext): Steps<unknown> {
  const known = new Map<string, object>();
  for (const { txid } of entries) {
    if (!known.has(txid)) known.set(txid, transactionPart(wallet.transaction(txid)!, context));
    yield;
  }
  return lazyList(entries, (historyEntry) =>
    Object.assign(entryPart(wallet, historyEntry), known.get(historyEntry.txid)),
  );
}

/** Undefined stands for all labels. */
export const labelled =
  (label: string | undefined): PayeeFilter =>
  (payee) =>
    label === undefined || (payee.label ?? "") === label;

/** The newest entries, in ascending order. A label selects only payments to us. */
function* newest(wallet: Wallet, label: string | undefined, skip: number, count: number): Steps<HistoryEntry[]> {
  const found: HistoryEntry[] = [];
  for (const historyEntry of wallet.historyNewestFirst(labelled(label))) {
    if (found.length >= skip + count) break;
    if (label === undefined || (historyEntry.category !== "send" && (historyEntry.label ?? "") === label))
      found.push(historyEntry);
    yield;
  }
  return found.slice(skip).reverse();
}

async function getTransaction(wallet: Wallet, id: Buffer, verbose: boolean, context: RpcContext): Promise<object> {
  const known = wallet.transaction(hashText(id));
  if (!known) throw new RpcError("invalidAddressOrKey", "Invalid or non-wallet transaction id");
  const stored = known.hex === undefined ? (await context.chain.transaction(id))?.tx : undefined;
  const hex = known.hex ?? (stored && encodeTransaction(stored).toString("hex"));
  // An unconfirmed payment is not in the chain, but the wallet has it.
  const found = stored ?? (verbose && hex !== undefined ? decodeTransaction(Buffer.from(hex, "hex")) : undefined);
  const { hex: _, ...decoded } = found && verbose ? transactionView(found, context.chain.network) : {};
  const isImmature = known.entries.some(({ category }) => category === "immature");
  return {
    amount: coins(isImmature ? 0 : known.amount),
    ...(known.fee !== undefined && { fee: coins(known.fee) }),
    ...transactionPart(known, context),
    details: lazyList(known.entries, (historyEntry) => entryPart(wallet, historyEntry)),
    ...(hex !== undefined && { hex }),
    ...(found && verbose && { decoded }),
    ...lastBlock(wallet, context),
  };
}

export const historyMethods: readonly RpcMethod[] = [
  slicedWalletMethod(
    "listtransactions",
    "the wallet's most recent transactions, oldest first",
    {
      label: withDefault(param.string("of this label only; * for all"), "*"),
      count: withDefault(param.integer("how many"), 10),
      skip: withDefault(param.integer("newer ones to leave out"), 0),
      include_watchonly: ignored,
    },
    function* (wallet, { label, skip, count }, context) {
      if (label === "") throw new RpcError("invalidParameter", 'Label argument must be a valid label name or "*".');
      if (count < 0) throw new RpcError("invalidParameter", "Negative count");
      if (skip < 0) throw new RpcError("invalidParameter", "Negative from");
      const only = label === "*" ? undefined : labelOf(label);
      return yield* historyView(wallet, yield* newest(wallet, only, skip, count), context);
    },
  ),
  walletMethod(
    "gettransaction",
    "details of a wallet transaction",
    {
      txid: param.hash("transaction"),
      include_watchonly: ignored,
      verbose: withDefault(param.boolean("its parts too"), false),
    },
    (wallet, values, context) => getTransaction(wallet, values.txid, values.verbose, context),
  ),
  walletMethod(
    "abandontransaction",
    "frees the inputs of a transaction that is in no block or mempool",
    { txid: param.hash("transaction") },
    async (wallet, values) => {
      await wallet.abandon(hashText(values.txid));
      return null;
    },
  ),
];
