/** JSON-RPC methods that sign transactions with keys that the caller names, and that combine signatures. */
import { witnessScript } from "../../address/scripts.ts";
import { KeyStore } from "../../descriptors/key-store.ts";
import { hash160, hashText } from "../../primitives/hash.ts";
import {
  encodeTransaction,
  type OutPoint,
  outPointKey,
  type Transaction,
  type TxOutput,
} from "../../primitives/transaction.ts";
import { publicKeyOf } from "../../signing/ecdsa.ts";
import { combineTransactions, type SignResult, signTransaction } from "../../signing/transaction.ts";
import { inSlices, mapNestedSteps, mapSteps, type Steps } from "../../time-slices.ts";
import { type RpcContext, type RpcMethod, rpc } from "../context.ts";
import { RpcError } from "../errors.ts";
import { readPrivateKey } from "../keys.ts";
import { lazyList } from "../lazy.ts";
import { optional, param } from "../method.ts";
import { readPreviousOutputs } from "../previous-outputs.ts";
import { sighashTypeNamed } from "../sighash-types.ts";
import { decode } from "./transactions.ts";

const CATEGORY = "Rawtransactions";

/** The output in mempool or chain, even if a mempool transaction spends it. */
export const outputAt = ({ chain, mempool }: Pick<RpcContext, "chain" | "mempool">, outpoint: OutPoint) =>
  mempool.get(outpoint.hash)?.tx.outputs[outpoint.index] ?? chain.coin(outpoint);

function* signWithKeys(
  context: RpcContext,
  tx: Transaction,
  keys: readonly string[],
  previous: readonly Readonly<Record<string, unknown>>[] | undefined,
  hashType: number,
): Steps<object> {
  const store = new KeyStore();
  for (const { privateKey, compressed } of yield* mapSteps(keys, (key) => readPrivateKey(key, context.chain.network))) {
    store.addPrivateKey(privateKey, compressed);
    // What a P2SH output commits to if it wraps P2WPKH.
    if (compressed) store.addScript(witnessScript(0, hash160(publicKeyOf(privateKey))));
    yield;
  }
  return yield* signAndRender(
    context,
    tx,
    previous,
    store,
    (spentBy) => signTransaction(tx, spentBy, store, hashType),
    true,
  );
}

type SpentBy = Parameters<typeof signTransaction>[1];

/** Looks up the spent outputs, puts the scripts of `previous` into `store`, calls `sign` and renders its result. */
export function* signAndRender(
  context: RpcContext,
  tx: Transaction,
  previous: readonly Readonly<Record<string, unknown>>[] = [],
  store: KeyStore,
  sign: (spentBy: SpentBy) => Steps<SignResult>,
  needsScripts = false,
): Steps<object> {
  const spent = new Map<string, TxOutput | undefined>(
    yield* mapSteps(tx.inputs, ({ prevout }) => [outPointKey(prevout), outputAt(context, prevout)] as const),
  );
  const given = readPreviousOutputs(previous, store, (key) => spent.get(key), needsScripts);
  const spentBy = (outpoint: OutPoint) => given.get(outPointKey(outpoint)) ?? spent.get(outPointKey(outpoint));
  return signedView(yield* sign(spentBy), (outpoint) => {
    const output = spentBy(outpoint);
    return output !== undefined && output.value === undefined;
  });
}

function signedView({ transaction, errors }: SignResult, lacksAmount: (outpoint: OutPoint) => boolean): object {
  const withoutAmount = transaction.inputs.find(({ witness, prevout }) => witness.length > 0 && lacksAmount(prevout));
  if (withoutAmount)
    throw new RpcError(
      "type",
      `Missing amount for ${hashText(withoutAmount.prevout.hash)}:${withoutAmount.prevout.index}`,
    );
  return {
    hex: encodeTransaction(transaction).toString("hex"),
    complete: errors.length === 0,
    ...(errors.length > 0 && {
      errors: lazyList(errors, ({ index, error }) => {
        const { prevout, script, sequence, witness } = transaction.inputs[index]!;
        return {
          txid: hashText(prevout.hash),
          vout: prevout.index,
          witness: witness.map((item) => item.toString("hex")),
          scriptSig: script.toString("hex"),
          sequence,
          error,
        };
      }),
    }),
  };
}

function* combine(context: RpcContext, texts: readonly string[]): Steps<string> {
  const copies = yield* mapNestedSteps(texts, function* (text, index) {
    try {
      return yield* decode(param.hex("").read(text, "txs"));
    } catch (cause) {
      if (!(cause instanceof RpcError)) throw cause;
      const why = `TX decode failed for tx ${index}. Make sure the tx has at least one input.`;
      throw new RpcError("deserialization", why, { cause });
    }
  });
  const [first, ...others] = copies;
  if (!first) throw new RpcError("deserialization", "Missing transactions");
  const spent = yield* mapSteps(first.inputs, ({ prevout }) => {
    const output = outputAt(context, prevout);
    if (!output) throw new RpcError("verify", "Input not found or already spent");
    return output;
  });
  return encodeTransaction(yield* combineTransactions([first, ...others], spent)).toString("hex");
}

export const rawSigningMethods: readonly RpcMethod[] = [
  rpc(
    "signrawtransactionwithkey",
    CATEGORY,
    "signs the inputs that belong to the given private keys",
    {
      hexstring: param.hex("the transaction"),
      privkeys: param.list("private keys", param.string("WIF")),
      prevtxs: optional(
        param.list(
          "outputs that it spends and nobody knows yet",
          param.object("txid, vout, scriptPubKey, redeemScript, witnessScript, amount"),
        ),
      ),
      sighashtype: optional(param.string("ALL, or DEFAULT for taproot, if left out")),
    },
    async (context, { hexstring, privkeys, prevtxs, sighashtype }, { signal }) => {
      const tx = await inSlices(decode(hexstring), signal);
      return inSlices(signWithKeys(context, tx, privkeys, prevtxs, sighashTypeNamed(sighashtype)), signal);
    },
  ),
  rpc(
    "combinerawtransaction",
    CATEGORY,
    "merges the signatures of several copies of a transaction",
    { txs: param.list("copies", param.string("in hexadecimal")) },
    (context, { txs }, { signal }) => inSlices(combine(context, txs), signal),
  ),
];
