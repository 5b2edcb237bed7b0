/** JSON-RPC methods that sign PSBTs, raw transactions and messages with a wallet's keys. */

import { destinationOf } from "../../address/scripts.ts";
import { KeyStore } from "../../descriptors/key-store.ts";
import { encodeTransaction } from "../../primitives/transaction.ts";
import { inSlices } from "../../time-slices.ts";
import type { RpcMethod } from "../context.ts";
import { RpcError } from "../errors.ts";
import { optional, param, withDefault } from "../method.ts";
import { signAndRender } from "../methods/raw-signing.ts";
import { decode } from "../methods/transactions.ts";
import { sighashTypeNamed } from "../sighash-types.ts";
import { hexOf } from "../views/script.ts";
import { scriptOfText, walletMethod } from "./common.ts";

const psbt = param.string("a PSBT in base64");
const sighashtype = optional(param.string("ALL unless given"));

export const signingMethods: readonly RpcMethod[] = [
  walletMethod(
    "walletprocesspsbt",
    "updates a PSBT from the wallet, and signs it",
    {
      psbt,
      sign: withDefault(param.boolean("sign too"), true),
      sighashtype,
      bip32derivs: withDefault(param.boolean("tell where keys come from"), true),
      finalize: withDefault(param.boolean("finalize what can be"), true),
    },
    async (wallet, values) => {
      const processed = await wallet.signer.process(values.psbt, {
        sign: values.sign,
        sighashType: values.sighashtype === undefined ? undefined : sighashTypeNamed(values.sighashtype),
        finalize: values.finalize,
        withPaths: values.bip32derivs,
      });
      const { transaction } = processed;
      return {
        psbt: processed.psbt,
        complete: processed.complete,
        ...(transaction && { hex: hexOf(encodeTransaction(transaction)) }),
      };
    },
  ),
  walletMethod(
    "signrawtransactionwithwallet",
    "signs the inputs that belong to the wallet",
    {
      hexstring: param.hex("the transaction"),
      prevtxs: optional(
        param.list("outputs that it spends and nobody knows yet", param.object("txid, vout, scriptPubKey, amount")),
      ),
      sighashtype,
    },
    async (wallet, values, context, { signal }) => {
      const tx = await inSlices(decode(values.hexstring), signal);
      const [store, hashType] = [new KeyStore(), sighashTypeNamed(values.sighashtype)];
      const sign = signAndRender(context, tx, values.prevtxs, store, (spentBy) =>
        wallet.signer.signTransaction(tx, spentBy, { store, hashType }),
      );
      // Not aborted halfway, since its last step overwrites the private keys.
      return inSlices(sign);
    },
  ),
  walletMethod(
    "signmessage",
    "signs a text with the key of an address",
    { address: param.string("a P2PKH address"), message: param.string("the text") },
    (wallet, values, { chain }) => {
      const script = scriptOfText(values.address, chain.network);
      if (destinationOf(script)?.kind !== "pubkeyhash") throw new RpcError("type", "Address does not refer to key");
      return wallet.signer.signMessage(values.message, script);
    },
  ),
];
