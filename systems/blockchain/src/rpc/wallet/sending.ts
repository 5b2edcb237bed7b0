/** JSON-RPC methods that send payments and raise their fees. */
import { hashText } from "../../primitives/hash.ts";
import type { RpcCode } from "../../rpc-codes.ts";
import { inSlices } from "../../time-slices.ts";
import type { Wallet } from "../../wallet/api.ts";
import type { BumpOptions } from "../../wallet/spend/bump.ts";
import type { SendOptions } from "../../wallet/types.ts";
import type { WalletErrorCode } from "../../wallet-error.ts";
import type { RpcContext, RpcMethod } from "../context.ts";
import { RpcError } from "../errors.ts";
import { optional, param, withDefault, withFields } from "../method.ts";
import { outputsOf } from "../methods/create-transaction.ts";
import { satoshis } from "../values.ts";
import { coins } from "../views/numbers.ts";
import { ignored, paymentsOf, walletMethod } from "./common.ts";
import { feeOf, feeParameters, perByte } from "./fees.ts";
import { readOptions } from "./options.ts";

const replaceable = optional(param.boolean("may be replaced (BIP 125); the default"));
const verbose = optional(param.boolean("an object instead of the id"));

/** Whatever keeps a payment from being built counts as a lack of funds, as in Bitcoin Core. */
const PAYMENT_ERRORS: Partial<Record<WalletErrorCode, RpcCode>> = {
  "bad-fee": "walletInsufficientFunds",
  "bad-amount": "walletInsufficientFunds",
  unfundable: "walletInsufficientFunds",
};

async function pay(
  wallet: Wallet,
  payments: Parameters<Wallet["send"]>[0],
  options: SendOptions,
  isVerbose: boolean | undefined,
) {
  const { txid, feeReason } = await wallet.send(payments, options);
  return isVerbose ? { txid, fee_reason: feeReason } : txid;
}

/** The receivers who pay the fee, given by address or by index. */
function feePayers(given: readonly unknown[] | undefined, addresses: readonly string[]): string[] {
  const known = new Set(addresses);
  return (given ?? []).flatMap((one) => {
    const address = typeof one === "number" ? addresses[one] : one;
    return typeof address === "string" && known.has(address) ? [address] : [];
  });
}

/** `avoid_reuse` can only be chosen if the wallet keeps track of reuse. */
function reuseOf(wallet: Wallet, avoidReuse: boolean | undefined): Pick<SendOptions, "includeReused"> {
  if (avoidReuse && !wallet.info().avoidReuse)
    throw new RpcError("walletError", 'wallet does not have the "avoid reuse" feature enabled');
  return { includeReused: avoidReuse === false };
}

const bumpOptions = {
  ...feeParameters,
  confTarget: feeParameters.conf_target,
  replaceable,
  outputs: ignored,
  original_change_index: optional(param.integer("the output that is reduced", 0)),
};
/** Bitcoin Core refuses to raise a fee rate by less. */
const MIN_FEE_RATE_INCREASE = 5;

async function bumpOf(given: Readonly<Record<string, unknown>>, { chain }: RpcContext): Promise<BumpOptions> {
  const { confTarget, conf_target = confTarget, outputs, ...options } = readOptions(given, bumpOptions);
  if (confTarget !== undefined && given["conf_target"] !== undefined)
    throw new RpcError(
      "invalidParameter",
      "confTarget and conf_target options should not both be set. Use conf_target (confTarget is deprecated).",
    );
  if (Array.isArray(outputs) && outputs.length === 0)
    throw new RpcError("invalidParameter", "Invalid parameter, output argument cannot be an empty array");
  return {
    ...feeOf({ ...options, conf_target }),
    replaceable: options.replaceable,
    changeIndex: options.original_change_index,
    outputs: outputs === undefined || outputs === null ? undefined : await inSlices(outputsOf(outputs, chain.network)),
    minFeeRateIncrease: MIN_FEE_RATE_INCREASE,
  };
}

const bumpParameters = {
  txid: param.hash("transaction"),
  options: withFields(
    withDefault(param.object("fee_rate, conf_target, replaceable, outputs, original_change_index"), {}),
    Object.keys(bumpOptions),
  ),
};

export const sendingMethods: readonly RpcMethod[] = [
  walletMethod(
    "sendtoaddress",
    "pays to an address",
    {
      address: param.string("an address"),
      amount: param.amount("an amount in BTC"),
      comment: optional(param.string("kept in the wallet only")),
      comment_to: ignored,
      subtractfeefromamount: withDefault(param.boolean("the receiver pays the fee"), false),
      replaceable,
      conf_target: feeParameters.conf_target,
      estimate_mode: feeParameters.estimate_mode,
      avoid_reuse: optional(param.boolean("don't spend UTXOs of reused addresses")),
      fee_rate: feeParameters.fee_rate,
      verbose,
    },
    (wallet, values) => {
      const options: SendOptions = {
        ...feeOf(values),
        ...reuseOf(wallet, values.avoid_reuse),
        replaceable: values.replaceable,
        subtractFeeFrom: values.subtractfeefromamount ? [values.address] : [],
        // An empty text means no comment.
        comment: values.comment || undefined,
      };
      return pay(wallet, [{ address: values.address, amount: satoshis(values.amount) }], options, values.verbose);
    },
    PAYMENT_ERRORS,
  ),
  walletMethod(
    "sendmany",
    "pays several addresses in one transaction",
    {
      dummy: optional(param.string("must be empty")),
      amounts: param.object("BTC by address"),
      minconf: ignored,
      comment: optional(param.string("kept in the wallet only")),
      subtractfeefrom: optional(param.list("addresses that pay the fee", param.json("an address"))),
      replaceable,
      conf_target: feeParameters.conf_target,
      estimate_mode: feeParameters.estimate_mode,
      fee_rate: feeParameters.fee_rate,
      verbose,
    },
    (wallet, values) => {
      if (values.dummy) throw new RpcError("invalidParameter", 'Dummy value must be set to ""');
      const payments = paymentsOf(values.amounts);
      if (payments.length === 0)
        throw new RpcError("walletInsufficientFunds", "Transaction must have at least one recipient");
      const addresses = payments.map(({ address }) => address);
      const options: SendOptions = {
        ...feeOf(values),
        replaceable: values.replaceable,
        subtractFeeFrom: feePayers(values.subtractfeefrom, addresses),
        comment: values.comment || undefined,
      };
      return pay(wallet, payments, options, values.verbose);
    },
    PAYMENT_ERRORS,
  ),
  walletMethod(
    "settxfee",
    "sets the wallet's default fee rate, until a restart",
    { amount: param.amount("BTC per 1000 virtual bytes; 0: estimated") },
    (wallet, { amount }, { mempool }) => {
      const [rate, minimum] = [perByte(amount), mempool.info().minFeeRate / 1_000];
      if (rate > 0 && rate < minimum)
        throw new RpcError(
          "invalidParameter",
          `txfee cannot be less than min relay tx fee (${(minimum / 1e5).toFixed(8)} BTC/kvB)`,
        );
      if (rate > DEFAULT_MAX_RATE)
        throw new RpcError("invalidParameter", "txfee cannot be more than wallet max tx fee (0.10000000 BTC/kvB)");
      wallet.setFeeRate(rate === 0 ? undefined : rate);
      return true;
    },
  ),
  walletMethod(
    "bumpfee",
    "replaces a transaction by one with a higher fee",
    bumpParameters,
    async (wallet, values, context) => {
      if (!wallet.info().hasPrivateKeys)
        throw new RpcError(
          "walletError",
          "bumpfee is not available with wallets that have private keys disabled. Use psbtbumpfee instead.",
        );
      const { txid, fee, oldFee } = await wallet.bumpFee(hashText(values.txid), await bumpOf(values.options, context));
      return { txid, origfee: coins(oldFee), fee: coins(fee), errors: [] };
    },
    { insufficient: "walletError" },
  ),
  walletMethod(
    "psbtbumpfee",
    "like bumpfee, but returns an unsigned PSBT",
    bumpParameters,
    async (wallet, values, context) => {
      const bumped = await wallet.payer.fundBump(hashText(values.txid), await bumpOf(values.options, context));
      const psbt = await wallet.signer.psbtOf(bumped.transaction);
      return { psbt, origfee: coins(bumped.oldFee), fee: coins(bumped.fee), errors: [] };
    },
    { insufficient: "walletError" },
  ),
];

/** 0.1 coin per 1000 virtual bytes, in satoshis per byte. */
const DEFAULT_MAX_RATE = 10_000;
