/** The JSON form of transactions. */
import type { AddressPrefixes } from "../../address/prefixes.ts";
import type { Coin } from "../../chain/types.ts";
import { hashText } from "../../primitives/hash.ts";
import {
  encodeTransaction,
  isCoinbase,
  type Transaction,
  type TxInput,
  totalSize,
  totalValue,
  txid,
  txVsize,
  txWeight,
  wtxid,
} from "../../primitives/transaction.ts";
import type { CoinAmount } from "../json.ts";
import { lazyList } from "../lazy.ts";
import { coins } from "./numbers.ts";
import { inputScriptText, scriptView } from "./script.ts";

/**
 * `spent` has the coins of the inputs, if they are known and should be shown: in the fee, and unless `withPrevouts` is
 * false in each input.
 */
export function transactionView(
  tx: Transaction,
  prefixes: AddressPrefixes,
  spent?: readonly Coin[],
  withPrevouts = true,
): Readonly<Record<string, unknown>> {
  return {
    txid: hashText(txid(tx)),
    hash: hashText(wtxid(tx)),
    version: tx.version,
    size: totalSize(tx),
    vsize: txVsize(tx),
    weight: txWeight(tx),
    locktime: tx.lockTime,
    vin: lazyList(tx.inputs, (input, index) =>
      inputView(tx, input, prefixes, withPrevouts ? spent?.[index] : undefined),
    ),
    vout: lazyList(tx.outputs, ({ value, script }, n) => ({
      value: coins(value),
      n,
      scriptPubKey: scriptView(script, prefixes),
    })),
    ...feeOf(tx, spent),
    hex: encodeTransaction(tx).toString("hex"),
  };
}

function inputView(tx: Transaction, input: TxInput, prefixes: AddressPrefixes, coin: Coin | undefined): object {
  const { prevout, script, sequence, witness } = input;
  const txinwitness = witness.length > 0 ? { txinwitness: lazyList(witness, (item) => item.toString("hex")) } : {};
  if (isCoinbase(tx)) return { coinbase: script.toString("hex"), ...txinwitness, sequence };
  return {
    txid: hashText(prevout.hash),
    vout: prevout.index,
    scriptSig: { asm: inputScriptText(script), hex: script.toString("hex") },
    ...txinwitness,
    ...(coin && { prevout: prevoutView(coin, prefixes) }),
    sequence,
  };
}

const prevoutView = ({ isCoinbase: generated, height, value, script }: Coin, prefixes: AddressPrefixes): object => ({
  generated,
  height,
  value: coins(value),
  scriptPubKey: scriptView(script, prefixes),
});

function feeOf(tx: Transaction, spent: readonly Coin[] | undefined): { readonly fee?: CoinAmount } {
  if (spent === undefined || spent.length !== tx.inputs.length || isCoinbase(tx)) return {};
  return { fee: coins(tx.outputs.reduce((left, { value }) => left - value, totalValue(spent))) };
}
