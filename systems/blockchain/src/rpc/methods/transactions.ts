/** JSON-RPC methods that find, decode, test and send transactions. */

import { BlockchainError } from "../../errors.ts";
import type { AcceptResult } from "../../mempool/types.ts";
import { hashText } from "../../primitives/hash.ts";
import { decodeTransactionSteps, encodeTransaction, type Transaction, txid } from "../../primitives/transaction.ts";
import { isComplete } from "../../script/parse.ts";
import { isUnspendable } from "../../script/programs.ts";
import { filterSteps, inSlices, type Steps } from "../../time-slices.ts";
import { type RpcContext, type RpcMethod, rpc } from "../context.ts";
import { entryOf } from "../entries.ts";
import { RpcError } from "../errors.ts";
import { maxFeeRateOf, maxfeerate } from "../fee-rate.ts";
import { optional, param, withDefault } from "../method.ts";
import { satoshis } from "../values.ts";
import { confirmationsOf } from "../views/block.ts";
import { scriptView } from "../views/script.ts";
import { transactionView } from "../views/transaction.ts";
import { wrappedViews } from "../views/wrapped-script.ts";

const CATEGORY = "Rawtransactions";

export const decode = (bytes: Buffer): Steps<Transaction> => decodeOr(bytes, "TX decode failed");

/**
 * Also decodes a transaction that has no inputs yet. Its zero count looks like the segwit marker, so both forms are
 * tried unless `isWitness` says which it is.
 */
export function* decodeDraft(bytes: Buffer, isWitness: boolean | undefined): Steps<Transaction> {
  if (isWitness !== false) {
    try {
      return yield* decode(bytes);
    } catch (error) {
      if (isWitness) throw error;
    }
  }
  return yield* decodeOr(bytes, "TX decode failed", false);
}

/** `failure` begins the message if the bytes are not a transaction. */
export function* decodeOr(bytes: Buffer, failure: string, witness = true): Steps<Transaction> {
  try {
    return yield* decodeTransactionSteps(bytes, { witness });
  } catch (cause) {
    if (!(cause instanceof BlockchainError)) throw cause;
    throw new RpcError("deserialization", `${failure}. Make sure the tx has at least one input.`, { cause });
  }
}

function refusal(result: Exclude<AcceptResult, { ok: true }>): RpcError {
  if (result.kind === "orphan") return new RpcError("verify", "bad-txns-inputs-missingorspent");
  const text = result.detail && result.detail !== result.reason ? `${result.reason}, ${result.detail}` : result.reason;
  if (result.reason === "txn-already-known")
    return new RpcError("alreadyInUtxoSet", "Transaction already in block chain");
  if (result.reason === "max-fee-exceeded")
    return new RpcError("verify", "Fee exceeds maximum configured by user (e.g. -maxtxfee, maxfeerate)");
  return new RpcError("verifyRejected", text);
}

async function send(
  { mempool, chain, network }: RpcContext,
  bytes: Buffer,
  maxFeeRate: number,
  maxBurn: number,
): Promise<string> {
  const tx = await inSlices(decode(bytes));
  checkBurn(tx, maxBurn);
  const limits = maxFeeRateOf(maxFeeRate);
  const id = txid(tx);
  const confirmed = await inSlices(
    filterSteps(tx.outputs.keys(), (index) => chain.coin({ hash: id, index }) !== undefined),
  );
  if (confirmed.length > 0) throw new RpcError("alreadyInUtxoSet", "Transaction already in block chain");
  if (mempool.has(id)) {
    // As in Bitcoin Core, sending a known transaction announces it to the peers again.
    network.announce(id);
    return hashText(id);
  }
  const result = await mempool.submit(tx, { keepOrphan: false, ...limits });
  if (!result.ok) throw refusal(result);
  return hashText(id);
}

/** Refuses outputs that nobody can ever spend, if they are worth more than the caller wants to lose. */
function checkBurn(tx: Transaction, max: number): void {
  if (tx.outputs.some(({ value, script }) => value > satoshis(max) && (isUnspendable(script) || !isComplete(script))))
    throw new RpcError("verify", "Unspendable output exceeds maximum configured by user (maxburnamount)");
}

async function lookUp(
  context: RpcContext,
  id: Buffer,
  verbosity: number,
  blockhash: Buffer | undefined,
): Promise<unknown> {
  const found = await find(context, id, blockhash);
  if (verbosity <= 0) return encodeTransaction(found.tx).toString("hex");
  const { hex, fee, ...view } = transactionView(
    found.tx,
    context.chain.network,
    verbosity > 1 ? found.spent : undefined,
  );
  return {
    ...(blockhash && { in_active_chain: found.entry !== undefined && context.chain.isActive(found.entry) }),
    ...view,
    ...(fee !== undefined && { fee }),
    hex,
    ...(found.entry && {
      blockhash: hashText(found.entry.hash),
      confirmations: Math.max(0, confirmationsOf(context.chain, found.entry)),
      time: found.entry.time,
      blocktime: found.entry.time,
    }),
  };
}

type FoundTransaction = Pick<NonNullable<Awaited<ReturnType<RpcContext["chain"]["transaction"]>>>, "tx"> & {
  readonly entry: ReturnType<RpcContext["chain"]["entry"]>;
  readonly spent: NonNullable<Awaited<ReturnType<RpcContext["chain"]["spent"]>>>[number] | undefined;
};

async function find(context: RpcContext, id: Buffer, blockhash: Buffer | undefined): Promise<FoundTransaction> {
  const { chain, mempool } = context;
  if (blockhash) return findInBlock(context, id, blockhash);
  const waiting = mempool.get(id);
  if (waiting) return { tx: waiting.tx, entry: undefined, spent: waiting.coins };
  const found = await chain.transaction(id);
  if (found === undefined)
    throw new RpcError(
      "invalidAddressOrKey",
      "No such mempool or blockchain transaction. Use gettransaction for wallet transactions.",
    );
  return { tx: found.tx, entry: found.entry, spent: await chain.spentBy(found) };
}

async function findInBlock(context: RpcContext, id: Buffer, blockhash: Buffer): Promise<FoundTransaction> {
  const entry = entryOf(context, blockhash);
  const block = await context.chain.block(entry);
  const position = block?.transactions.findIndex((tx) => txid(tx).equals(id)) ?? -1;
  const tx = block?.transactions[position];
  if (tx === undefined) throw new RpcError("invalidAddressOrKey", "No such transaction found in the provided block.");
  return { tx, entry, spent: (await context.chain.spent(entry))?.[position] };
}

/** Describes the script, and how it would look inside P2SH and P2WSH. */
function decodeScript({ chain: { network } }: RpcContext, script: Buffer): object {
  const { hex: _hex, ...shown } = scriptView(script, network);
  return { ...shown, ...wrappedViews(script, network) };
}

const hexstring = param.hex("the transaction");

export const transactionMethods: readonly RpcMethod[] = [
  rpc(
    "getrawtransaction",
    CATEGORY,
    "a transaction of the mempool or the chain",
    {
      txid: param.hash("transaction"),
      verbosity: withDefault(param.verbosity("0 hexadecimal, 1 object, 2 with what it spends"), 0),
      blockhash: optional(param.hash("block to look in")),
    },
    (context, values) => lookUp(context, values.txid, values.verbosity, values.blockhash),
  ),
  rpc(
    "decoderawtransaction",
    CATEGORY,
    "decodes a raw transaction",
    { hexstring, iswitness: optional(param.boolean("whether it has witnesses; by default, both forms are tried")) },
    async ({ chain }, { hexstring: bytes, iswitness }, { signal }) => {
      const tx = await inSlices(decodeDraft(bytes, iswitness), signal);
      const { hex: _hex, ...view } = transactionView(tx, chain.network);
      return view;
    },
  ),
  rpc(
    "decodescript",
    CATEGORY,
    "decodes a script",
    { hexstring: param.hex("the script", "invalidParameter") },
    (context, values) => decodeScript(context, values.hexstring),
  ),
  rpc(
    "sendrawtransaction",
    CATEGORY,
    "submits a transaction to the mempool and relays it",
    { hexstring, maxfeerate, maxburnamount: withDefault(param.amount("BTC that may become unspendable"), 0) },
    (context, values) => send(context, values.hexstring, values.maxfeerate, values.maxburnamount),
  ),
];
