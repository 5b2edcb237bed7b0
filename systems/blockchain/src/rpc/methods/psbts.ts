/** JSON-RPC methods for PSBTs that need no wallet. */
import { randomInt } from "node:crypto";
import { KeyStore } from "../../descriptors/key-store.ts";
import { limits } from "../../limits/limits.ts";
import { hashText } from "../../primitives/hash.ts";
import { encodeTransaction, outPointKey } from "../../primitives/transaction.ts";
import { combinePsbts } from "../../psbt/combine.ts";
import { extractTransaction } from "../../psbt/finalize.ts";
import { createPsbt, formatPsbt, isFinal, type Psbt, parsePsbt } from "../../psbt/psbt.ts";
import { type Analysis, analyzePsbt, type InputAnalysis } from "../../signing/analysis.ts";
import { finalizePsbt, type ProcessOptions, processPsbt } from "../../signing/psbt.ts";
import { inSlices } from "../../time-slices.ts";
import type { RpcContext, RpcMethod } from "../context.ts";
import { RpcError } from "../errors.ts";
import { type Call, optional, param, withDefault } from "../method.ts";
import { expandAll } from "../scan-objects.ts";
import { sighashTypeNamed } from "../sighash-types.ts";
import { coins } from "../views/numbers.ts";
import { psbtView } from "../views/psbt.ts";
import { hexOf } from "../views/script.ts";
import { methodWithWalletErrors as walletRow } from "../wallet-errors.ts";
import { outputAt } from "./raw-signing.ts";
import { decodeDraft } from "./transactions.ts";

/** Expands the descriptors into a `KeyStore` of their scripts and public keys, and private keys if wanted. */
async function storeOf(
  { chain }: RpcContext,
  descriptors: readonly unknown[],
  { signal }: Call,
  withPrivateKeys: boolean,
): Promise<KeyStore> {
  const store = new KeyStore();
  let keys = 0;
  const steps = expandAll(descriptors, chain.network, (expansion, { descriptor, index }) => {
    keys += Math.max(1, expansion.keys.length);
    if (keys > limits.signingKeys)
      throw new RpcError(
        "invalidParameter",
        `The descriptors have more than ${limits.signingKeys} keys. Give them smaller ranges`,
      );
    store.addExpansion(expansion);
    if (!withPrivateKeys) return;
    const hasUncompressed = expansion.keys.some(({ publicKey }) => publicKey.length === 65);
    for (const key of descriptor.privateKeys(index)) {
      store.addPrivateKey(key);
      if (hasUncompressed) store.addPrivateKey(key, false); // Also under its uncompressed public key.
    }
  });
  await inSlices(steps, signal);
  return store;
}

const lookups = (context: RpcContext): Pick<ProcessOptions, "transactionOf" | "outputOf"> => ({
  transactionOf: async (txid) => context.mempool.get(txid)?.tx ?? (await context.chain.transaction(txid))?.tx,
  outputOf: (outpoint) => outputAt(context, outpoint),
});

async function process(
  context: RpcContext,
  text: string,
  store: KeyStore,
  hashType: number,
  finalize: boolean,
): Promise<object> {
  const psbt = await processPsbt(parsePsbt(text), store, { ...lookups(context), hashType, finalize });
  const complete = psbt.inputs.every(isFinal);
  const transaction = extractTransaction(psbt);
  return {
    psbt: formatPsbt(psbt),
    complete,
    ...(transaction && { hex: encodeTransaction(transaction).toString("hex") }),
  };
}

const MAX_JOINED = 100;

/** Puts the inputs and outputs of several PSBTs into one, in random order, so that it does not show who added which. */
function join(psbts: readonly Psbt[]): Psbt {
  if (psbts.length < 2) throw new RpcError("invalidParameter", "At least two PSBTs are required to join PSBTs.");
  if (psbts.length > MAX_JOINED)
    throw new RpcError("invalidParameter", `At most ${MAX_JOINED} PSBTs can be joined at once.`);
  const known = new Set<string>();
  for (const { prevout } of psbts.flatMap(({ transaction }) => transaction.inputs)) {
    const key = outPointKey(prevout);
    if (known.has(key))
      throw new RpcError(
        "invalidParameter",
        `Input ${hashText(prevout.hash)}:${prevout.index} exists in multiple PSBTs`,
      );
    known.add(key);
  }
  const transactions = psbts.map(({ transaction }) => transaction);
  const inputs = shuffled(
    psbts.flatMap((psbt) => psbt.transaction.inputs.map((tx, at) => ({ tx, map: psbt.inputs[at]! }))),
  );
  const outputs = shuffled(
    psbts.flatMap((psbt) => psbt.transaction.outputs.map((tx, at) => ({ tx, map: psbt.outputs[at]! }))),
  );
  return {
    transaction: {
      version: Math.max(1, ...transactions.map(({ version }) => version)),
      lockTime: Math.min(...transactions.map(({ lockTime }) => lockTime)),
      inputs: inputs.map(({ tx }) => tx),
      outputs: outputs.map(({ tx }) => tx),
    },
    global: psbts.map(({ global }) => global).reduce((all, one) => all.merge(one)),
    inputs: inputs.map(({ map }) => map),
    outputs: outputs.map(({ map }) => map),
  };
}

function shuffled<T>(items: readonly T[]): readonly T[] {
  const all = [...items];
  for (let last = all.length - 1; last > 0; last--) {
    const other = randomInt(last + 1);
    [all[last], all[other]] = [all[other] as T, all[last] as T];
  }
  return all;
}

function inputView({ hasUtxo, isFinal: isDone, next, missing }: InputAnalysis): object {
  const { publicKeys = [], signatures = [], redeemScript, witnessScript } = missing ?? {};
  const lacks = {
    ...(publicKeys.length > 0 && { pubkeys: publicKeys.map(hexOf) }),
    ...(redeemScript && { redeemscript: hexOf(redeemScript) }),
    ...(witnessScript && { witnessscript: hexOf(witnessScript) }),
    ...(signatures.length > 0 && { signatures: signatures.map(hexOf) }),
  };
  return { has_utxo: hasUtxo, is_final: isDone, next, ...(Object.keys(lacks).length > 0 && { missing: lacks }) };
}

function analysisView(analysis: Analysis): object {
  if ("error" in analysis) return { next: "creator", error: analysis.error };
  const { inputs, next, fee, vsize } = analysis;
  return {
    ...(inputs.length > 0 && { inputs: inputs.map(inputView) }),
    ...(vsize !== undefined && { estimated_vsize: vsize }),
    ...(vsize !== undefined && fee !== undefined && { estimated_feerate: coins(Math.trunc((fee * 1000) / vsize)) }),
    ...(fee !== undefined && { fee: coins(fee) }),
    next,
  };
}

/** Defines a PSBT method. PSBT errors are `WalletError`s, so they are mapped to codes as the wallet's are. */
const psbtMethod: typeof walletRow = (...definition) => ({ ...walletRow(...definition), category: "Rawtransactions" });

const psbt = param.string("a PSBT in base64");
const descriptors = param.list("what it belongs to", param.json("a descriptor, or an object with desc and range"));

export const psbtMethods: readonly RpcMethod[] = [
  psbtMethod(
    "analyzepsbt",
    "what a PSBT still lacks, and which role is next",
    { psbt },
    async (_, values, { signal }) => analysisView(await inSlices(analyzePsbt(parsePsbt(values.psbt)), signal)),
  ),
  psbtMethod(
    "joinpsbts",
    "joins the inputs and outputs of several PSBTs",
    { txs: param.list("PSBTs", psbt) },
    (_, { txs }) => formatPsbt(join(txs.map(parsePsbt))),
  ),
  psbtMethod(
    "converttopsbt",
    "converts a raw transaction to a PSBT",
    {
      hexstring: param.hex("the transaction"),
      permitsigdata: withDefault(param.boolean("drop signatures instead of refusing them"), false),
      iswitness: optional(param.boolean("whether it has witnesses; by default, both forms are tried")),
    },
    async (_, { hexstring, permitsigdata, iswitness }, { signal }) => {
      const tx = await inSlices(decodeDraft(hexstring, iswitness), signal);
      if (!permitsigdata && tx.inputs.some(({ script, witness }) => script.length > 0 || witness.length > 0))
        throw new RpcError("deserialization", "Inputs must not have scriptSigs and scriptWitnesses");
      return formatPsbt(createPsbt(tx));
    },
  ),
  psbtMethod(
    "utxoupdatepsbt",
    "updates a PSBT from the node's UTXOs and from descriptors",
    { psbt, descriptors: withDefault(descriptors, []) },
    async (context, values, call) => {
      const store = await storeOf(context, values.descriptors, call, false);
      const options = { ...lookups(context), finalize: false };
      return formatPsbt(await processPsbt(parsePsbt(values.psbt), store, options));
    },
  ),
  psbtMethod(
    "descriptorprocesspsbt",
    "updates a PSBT from UTXOs and descriptors, and signs it with their private keys",
    {
      psbt,
      descriptors,
      sighashtype: optional(param.string("ALL, or DEFAULT for taproot, if left out")),
      bip32derivs: withDefault(param.boolean("tell where keys come from"), true),
      finalize: withDefault(param.boolean("finalize what can be"), true),
    },
    async (context, values, call) => {
      const store = await storeOf(context, values.descriptors, call, true);
      if (!values.bip32derivs) store.dropOrigins();
      return process(context, values.psbt, store, sighashTypeNamed(values.sighashtype), values.finalize);
    },
  ),
  psbtMethod(
    "finalizepsbt",
    "finalizes the inputs that are ready, and extracts the transaction if all are",
    { psbt, extract: withDefault(param.boolean("extract it"), true) },
    async (_, values, { signal }) => {
      const { psbt: finalized, complete } = await inSlices(finalizePsbt(parsePsbt(values.psbt)), signal);
      const transaction = values.extract && complete ? extractTransaction(finalized) : undefined;
      return transaction
        ? { hex: hexOf(encodeTransaction(transaction)), complete }
        : { psbt: formatPsbt(finalized), complete };
    },
  ),
  psbtMethod(
    "combinepsbt",
    "merges several PSBTs of the same transaction",
    { txs: param.list("PSBTs in base64", psbt) },
    (_, { txs }) => {
      if (txs.length === 0) throw new RpcError("invalidParameter", "Parameter 'txs' cannot be empty");
      return formatPsbt(combinePsbts(txs.map(parsePsbt)));
    },
  ),
  psbtMethod("decodepsbt", "decodes a PSBT", { psbt }, ({ chain }, values) =>
    psbtView(parsePsbt(values.psbt), chain.network),
  ),
];
