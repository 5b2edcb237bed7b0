/** JSON-RPC methods that test or submit packages: related transactions that the mempool validates together. */

import { isChildWithParents, MAX_IN_PACKAGE } from "../../mempool/packages.ts";
import { feeAt } from "../../mempool/policy/fee-rate.ts";
import type { MempoolEntry, PackageOutcome } from "../../mempool/types.ts";
import { hashText } from "../../primitives/hash.ts";
import { type Transaction, txid, wtxid } from "../../primitives/transaction.ts";
import { inSlices, mapNestedSteps, type Steps } from "../../time-slices.ts";
import { type RpcContext, type RpcMethod, rpc } from "../context.ts";
import { RpcError } from "../errors.ts";
import { maxFeeRateOf, maxfeerate } from "../fee-rate.ts";
import { param } from "../method.ts";
import { coins } from "../views/numbers.ts";
import { decode } from "./transactions.ts";

const CATEGORY = "Rawtransactions";

function* readAll(all: readonly Buffer[]): Steps<readonly Transaction[]> {
  if (all.length === 0 || all.length > MAX_IN_PACKAGE)
    throw new RpcError("invalidParameter", `Array must contain between 1 and ${MAX_IN_PACKAGE} transactions.`);
  return yield* mapNestedSteps(all, decode);
}

const feesView = ({ entry, feeRate, includes }: Extract<PackageOutcome, { readonly kind: "accepted" }>) => ({
  base: coins(entry.fee),
  "effective-feerate": coins(feeRate),
  "effective-includes": includes.map(hashText),
});

/** A single transaction may replace others, but a package may not. */
function validateAll({ mempool }: RpcContext, transactions: readonly Transaction[]) {
  const [only, ...others] = transactions;
  if (!only || others.length > 0) return mempool.testPackage(transactions);
  const result = mempool.test(only);
  const outcome: PackageOutcome = result.ok
    ? {
        kind: "accepted",
        entry: result.entry,
        feeRate: Math.trunc((result.entry.modifiedFee * 1000) / result.entry.vsize),
        includes: [result.entry.wtxid],
        replaced: result.replaced,
      }
    : { kind: "rejected", reason: result.reason, detail: "" };
  return { message: "", isPolicy: false, outcomes: new Map([[only, outcome]]) };
}

function test(context: RpcContext, transactions: readonly Transaction[], maxFeeRate: number): object[] {
  const { maxFeeRate: max } = maxFeeRateOf(maxFeeRate) ?? {};
  const { message, isPolicy, outcomes } = validateAll(context, transactions);
  let exceededMaxFee = false;
  return transactions.map((tx) => {
    const ids = { txid: hashText(txid(tx)), wtxid: hashText(wtxid(tx)), ...(isPolicy && { "package-error": message }) };
    const outcome = exceededMaxFee ? undefined : outcomes.get(tx);
    if (!outcome || outcome.kind === "known") return ids;
    if (outcome.kind === "rejected") return { ...ids, allowed: false, "reject-reason": reasonOf(outcome.reason) };
    const { entry } = outcome;
    if (max === undefined || entry.fee <= feeAt(max, entry.vsize))
      return { ...ids, allowed: true, vsize: entry.vsize, fees: feesView(outcome) };
    // Its children would not be sent either, so nothing is said about them.
    exceededMaxFee = true;
    return { ...ids, allowed: false, "reject-reason": "max-fee-exceeded" };
  });
}

const reasonOf = (reason: string): string => (reason === "bad-txns-inputs-missingorspent" ? "missing-inputs" : reason);

async function submit({ mempool }: RpcContext, transactions: readonly Transaction[]): Promise<object> {
  if (!isChildWithParents(transactions))
    throw new RpcError(
      "verify",
      "package topology disallowed. not child-with-parents or parents depend on each other.",
    );
  const { message, outcomes } = await mempool.submitPackage(transactions);
  const replaced = new Set<MempoolEntry>();
  const results = transactions.flatMap((tx) => {
    const outcome = outcomes.get(tx);
    if (outcome?.kind === "accepted") for (const entry of outcome.replaced) replaced.add(entry);
    return outcome ? [[hashText(wtxid(tx)), { txid: hashText(txid(tx)), ...outcomeView(tx, outcome) }]] : [];
  });
  return {
    package_msg: message,
    "tx-results": Object.fromEntries(results),
    "replaced-transactions": [...replaced].map((entry) => hashText(entry.txid)),
  };
}

function outcomeView(tx: Transaction, outcome: PackageOutcome): object {
  if (outcome.kind === "rejected")
    return { error: outcome.detail ? `${outcome.reason}, ${outcome.detail}` : outcome.reason };
  const { entry } = outcome;
  if (!entry.wtxid.equals(wtxid(tx))) return { "other-wtxid": hashText(entry.wtxid) };
  return { vsize: entry.vsize, fees: outcome.kind === "accepted" ? feesView(outcome) : { base: coins(entry.fee) } };
}

const transactions = param.list("transactions, parents first", param.hex("a transaction"));

export const packageMethods: readonly RpcMethod[] = [
  rpc(
    "testmempoolaccept",
    CATEGORY,
    "whether the mempool would accept transactions together",
    { rawtxs: transactions, maxfeerate },
    async (context, values, { signal }) =>
      test(context, await inSlices(readAll(values.rawtxs), signal), values.maxfeerate),
  ),
  rpc(
    "submitpackage",
    CATEGORY,
    "submits and relays a child with its parents, whose fees it may pay",
    { package: transactions },
    async (context, values) => submit(context, await inSlices(readAll(values.package))),
  ),
];
