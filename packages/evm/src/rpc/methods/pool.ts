/** The JSON-RPC methods that read the transaction pool. */
import { toHex, toQuantity } from "../../bytes/hex.ts";
import { toChecksumAddress } from "../../crypto/address.ts";
import type { Transaction } from "../../transaction/transaction.ts";
import type { Address } from "../../types.ts";
import { ResponseBudget } from "../budget.ts";
import type { Context } from "../context.ts";
import { formatTransaction } from "../format/transaction.ts";
import { address } from "../parameters.ts";
import { type Methods, method } from "./method.ts";

type Format = (transaction: Transaction) => unknown;

const byNonce = (transactions: readonly Transaction[], format: Format) =>
  Object.fromEntries(transactions.map((transaction) => [transaction.nonce.toString(), format(transaction)]));

function bySender(transactions: readonly Transaction[], format: Format) {
  const senders = new Map<string, Transaction[]>();
  for (const transaction of transactions) {
    const sender = toHex(transaction.sender);
    const ofSender = senders.get(sender);
    if (ofSender) ofSender.push(transaction);
    else senders.set(sender, [transaction]);
  }
  return Object.fromEntries(
    [...senders.values()].map((ofSender) => [toChecksumAddress(ofSender[0]!.sender), byNonce(ofSender, format)]),
  );
}

const summary: Format = ({ to, value, gasLimit, maxFeePerGas }) =>
  `${to ? toChecksumAddress(to) : "contract creation"}: ${value} wei + ${gasLimit} gas × ${maxFeePerGas} wei`;

const full: Format = (transaction) => formatTransaction(transaction);

/** The approximate JSON size of a transaction without its data, and of its summary. */
const TRANSACTION_BYTES = 600;
const SUMMARY_BYTES = 150;

const fullBytes = ({ encoded }: Transaction): number => TRANSACTION_BYTES + 2 * encoded.length;

/** Returns the pool's transactions, or one sender's. Throws `OverLimitError` if the response would be too large. */
export async function contentOf({ backend: { pool }, limits }: Context, sender?: Address, bytesOf = fullBytes) {
  const advice = "ask for one sender with txpool_contentFrom, or for summaries with txpool_inspect";
  if (!sender) {
    // Count first, so that the chain's thread does not copy a large pool for nothing.
    const { pending, queued } = await pool.status();
    new ResponseBudget(limits, advice).spend((pending + queued) * TRANSACTION_BYTES);
  }
  const content = await pool.content(sender);
  const budget = new ResponseBudget(limits, advice);
  for (const transaction of [...content.pending, ...content.queued]) budget.spend(bytesOf(transaction));
  return content;
}

export const poolMethods: Methods = {
  txpool_status: method([], async ({ backend }) => {
    const { pending, queued } = await backend.pool.status();
    return { pending: toQuantity(pending), queued: toQuantity(queued) };
  }),
  txpool_content: method([], async (context) => {
    const { pending, queued } = await contentOf(context);
    return { pending: bySender(pending, full), queued: bySender(queued, full) };
  }),
  txpool_contentFrom: method([address], async (context, sender) => {
    const { pending, queued } = await contentOf(context, sender);
    return { pending: byNonce(pending, full), queued: byNonce(queued, full) };
  }),
  txpool_inspect: method([], async (context) => {
    const { pending, queued } = await contentOf(context, undefined, () => SUMMARY_BYTES);
    return { pending: bySender(pending, summary), queued: bySender(queued, summary) };
  }),
};
