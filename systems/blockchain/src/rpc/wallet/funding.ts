/** JSON-RPC methods that choose coins for a transaction: `send`, `sendall`, and those that leave it unsigned. */
import { scriptOfAddress } from "../../address/address.ts";
import { hashText } from "../../primitives/hash.ts";
import { encodeTransaction, outPointKey, type TxOutput } from "../../primitives/transaction.ts";
import { inSlices, type Steps } from "../../time-slices.ts";
import type { Wallet } from "../../wallet/api.ts";
import type { FinishedPayment } from "../../wallet/spend/payer.ts";
import type { SweepRecipient } from "../../wallet/spend/sweep.ts";
import type { RpcContext, RpcMethod } from "../context.ts";
import { throwInvalidParameter } from "../errors.ts";
import { optional, param, withDefault, withFields } from "../method.ts";
import { outputsOf } from "../methods/create-transaction.ts";
import { decodeDraft } from "../methods/transactions.ts";
import { isObject } from "../values.ts";
import { coins } from "../views/numbers.ts";
import { walletMethod } from "./common.ts";
import { feeOf, feeParameters, mergedFee } from "./fees.ts";
import { readOptions } from "./options.ts";
import { chosenInputs, depthsOf, type GivenPlan, planOf, planOptions, withFeePayers } from "./plan.ts";

type Network = RpcContext["chain"]["network"];

/** Bitcoin Core reports these failures to build a payment with the general wallet error code. */
const FUNDING_ERRORS = { insufficient: "walletError", "bad-fee": "walletError", "bad-amount": "walletError" } as const;

const outputs = param.json("BTC by address, and data in hexadecimal under `data`; one object, or a list of such");
const optionNames = Object.keys(planOptions);
const options = withFields(withDefault(param.object("choices of coins, change and fee"), {}), optionNames);

const scriptOf =
  (network: Network) =>
  (address: string): Buffer | undefined => {
    try {
      return scriptOfAddress(address, network);
    } catch {
      return undefined;
    }
  };

const paymentsOf = (given: readonly TxOutput[], payers: unknown, { chain }: RpcContext) =>
  withFeePayers(given, payers, scriptOf(chain.network));

/** Old names of options, which `send` and `sendall` refuse, and their current names. */
const RENAMED_OPTIONS: Readonly<Record<string, string>> = {
  feeRate: "fee_rate (sat/vB)",
  changeAddress: "change_address",
  changePosition: "change_position",
  includeWatching: "include_watching",
  lockUnspents: "lock_unspents",
  subtractFeeFromOutputs: "subtract_fee_from_outputs",
};

function readSendOptions(given: Readonly<Record<string, unknown>>): GivenPlan {
  for (const [old, name] of Object.entries(RENAMED_OPTIONS))
    if (given[old] !== undefined) throwInvalidParameter(`Use ${name} instead of ${old}`);
  return refusingInputWeights(readOptions(given, planOptions));
}

const refusingInputWeights = (given: GivenPlan): GivenPlan =>
  given.input_weights
    ? throwInvalidParameter("Input weights should be specified in inputs rather than in options.")
    : given;

const finishedView = ({ psbt, txid, hex, complete }: FinishedPayment) => ({
  ...(psbt !== undefined && { psbt }),
  ...(txid !== undefined && { txid }),
  ...(hex !== undefined && { hex }),
  complete,
});

const finishOf = ({ psbt, add_to_wallet }: GivenPlan) => ({ asPsbt: psbt, send: add_to_wallet });

/** The outputs of `sendall`: addresses without an amount share what the others leave. */
function* sweepRecipientsOf(recipients: readonly unknown[], network: Network): Steps<SweepRecipient[]> {
  const withoutAmount = new Set<unknown>(recipients.filter((recipient) => typeof recipient === "string"));
  if (withoutAmount.size === 0)
    return throwInvalidParameter("Must provide at least one address without a specified amount");
  const pairs = recipients.map((recipient) => (typeof recipient === "string" ? { [recipient]: 0 } : recipient));
  const addresses = pairs.map((recipient) => (isObject(recipient) ? (Object.keys(recipient)[0] ?? "") : ""));
  return (yield* outputsOf(pairs, network)).map(({ script, value }, at) => ({
    script,
    address: addresses[at]!,
    value: withoutAmount.has(addresses[at]) ? undefined : value,
  }));
}

async function sendAll(wallet: Wallet, recipients: readonly unknown[], given: GivenPlan, context: RpcContext) {
  const shares = await inSlices(sweepRecipientsOf(recipients, context.chain.network));
  const { inputs, send_max: skipsUneconomic } = given as GivenPlan & { readonly send_max?: boolean };
  if (inputs && skipsUneconomic !== undefined)
    return throwInvalidParameter("Cannot combine send_max with specific inputs.");
  if (inputs && (given.minconf !== undefined || given.maxconf !== undefined))
    return throwInvalidParameter("Cannot combine minconf or maxconf with specific inputs.");
  if ((given.minconf ?? 0) < 0)
    return throwInvalidParameter(`Invalid minconf (minconf cannot be negative): ${given.minconf}`);
  const plan = {
    ...feeOf(given),
    ...depthsOf(given),
    replaceable: given.replaceable,
    lockTime: given.locktime,
    lockCoins: given.lock_unspents,
    skipsUneconomic,
    // As in Bitcoin Core, a sweep also spends the coins of reused addresses.
    includeReused: true,
    inputs: inputs && chosenInputs(inputs, given, context),
  };
  return finishedView(await wallet.payer.sweep(shares, plan, finishOf(given)));
}

export const fundingMethods: readonly RpcMethod[] = [
  walletMethod(
    "send",
    "pays, or returns a PSBT if other signers are needed",
    { outputs, ...feeParameters, options },
    async (wallet, values, context) => {
      const chosen = readSendOptions(values.options);
      const given = { ...chosen, ...mergedFee(values, chosen) };
      const payments = paymentsOf(
        await inSlices(outputsOf(values.outputs, context.chain.network)),
        given.subtract_fee_from_outputs,
        context,
      );
      const inputs = chosenInputs(given.inputs ?? [], given, context);
      const plan = { ...planOf(given, payments.length), inputs };
      return finishedView(await wallet.payer.pay(payments, plan, finishOf(given)));
    },
    FUNDING_ERRORS,
  ),
  walletMethod(
    "sendall",
    "spends all coins, without change",
    {
      recipients: param.list("addresses, and amounts by address", param.json("an address")),
      ...feeParameters,
      options: withFields(options, [...optionNames, "send_max"]),
    },
    (wallet, values, context) => {
      const { send_max, ...others } = values.options;
      const skipsUneconomic = optional(param.boolean("")).read(send_max, "send_max");
      const chosen = readSendOptions(others);
      const given = { ...chosen, ...mergedFee(values, chosen), send_max: skipsUneconomic };
      return sendAll(wallet, values.recipients, given, context);
    },
  ),
  walletMethod(
    "fundrawtransaction",
    "adds inputs and change to a transaction",
    {
      hexstring: param.hex("the transaction"),
      options: withFields(optional(param.json("choices of coins, change and fee")), optionNames),
      iswitness: optional(param.boolean("whether it has witnesses; by default, both forms are tried")),
    },
    async (wallet, values, context) => {
      const given = readOptions(isObject(values.options) ? values.options : {}, planOptions);
      const {
        inputs,
        outputs: paid,
        lockTime,
        version,
      } = await inSlices(decodeDraft(values.hexstring, values.iswitness));
      if (paid.length === 0) return throwInvalidParameter("TX must have at least one output");
      const payments = paymentsOf(paid, given.subtractFeeFromOutputs ?? given.subtract_fee_from_outputs, context);
      const chosen = inputs.map(({ prevout, sequence }) => ({
        txid: hashText(prevout.hash),
        vout: prevout.index,
        sequence,
      }));
      const built = await wallet.payer.fund(payments, {
        ...planOf(given, payments.length),
        addInputs: given.add_inputs ?? true,
        allowLowFee: true,
        lockTime,
        version,
        inputs: chosenInputs(chosen, given, context),
      });
      // The given inputs may have signatures that stay valid, such as those with SINGLE|ANYONECANPAY.
      const originals = new Map(inputs.map((input) => [outPointKey(input.prevout), input]));
      const funded = built.transaction.inputs.map((input) => originals.get(outPointKey(input.prevout)) ?? input);
      const hex = encodeTransaction({ ...built.transaction, inputs: funded }).toString("hex");
      return { hex, fee: coins(built.fee), changepos: built.changeIndex ?? -1 };
    },
    FUNDING_ERRORS,
  ),
  walletMethod(
    "walletcreatefundedpsbt",
    "creates a PSBT funded by the wallet",
    {
      inputs: optional(param.list("coins to spend; chosen when empty", param.object("txid and vout"))),
      outputs,
      locktime: withDefault(param.integer("height or time before which it is in no block", 0, 0xffffffff), 0),
      options,
      bip32derivs: withDefault(param.boolean("tell where keys come from"), true),
    },
    async (wallet, values, context) => {
      const given = { ...refusingInputWeights(readOptions(values.options, planOptions)), locktime: values.locktime };
      const payments = paymentsOf(
        await inSlices(outputsOf(values.outputs, context.chain.network)),
        given.subtractFeeFromOutputs ?? given.subtract_fee_from_outputs,
        context,
      );
      const inputs = chosenInputs(values.inputs ?? [], given, context);
      const plan = { ...planOf(given, payments.length), inputs, allowLowFee: true };
      const { transaction, fee, changeIndex } = await wallet.payer.fund(payments, plan);
      const psbt = await wallet.signer.psbtOf(transaction, values.bip32derivs);
      return { psbt, fee: coins(fee), changepos: changeIndex ?? -1 };
    },
    FUNDING_ERRORS,
  ),
];
