/** Writes a forced transaction to Bitcoin, with the coins of the Bitcoin node's wallet. */
import type { Bytes } from "@coracle/evm";
import { p2tr, TAPROOT_UNSPENDABLE_KEY, Transaction } from "@scure/btc-signer";
import { pubSchnorr, randomPrivateKeyBytes } from "@scure/btc-signer/utils.js";
import { type BitcoinOutput, REPLACEABLE, readTransaction } from "../bitcoin/block.ts";
import type { Bitcoin } from "../bitcoin/client.ts";
import { networkOf } from "../bitcoin/keys.ts";
import type { Call } from "../bitcoin/rpc.ts";
import { scriptOf } from "../bridge/payout.ts";
import { MojaveError, messageOf } from "../errors.ts";
import { forcedScript } from "./envelope.ts";

export interface SendOptions {
  readonly bitcoin: Bitcoin;
  /** Calls the same node's wallet. */
  readonly call: Call;
  /** In satoshis per virtual byte. Default: the node's estimate. */
  readonly feeRate?: number | undefined;
}

export interface SentForced {
  /** The ids of the transaction that pays to the script, and of the one that reveals it. */
  readonly commit: string;
  readonly reveal: string;
  /** Of both, in satoshis. */
  readonly fee: bigint;
}

/** Goes back to the wallet, which can spend it to raise the fee. Nodes relay an output of this value to any address. */
const CHANGE = 1_000n;
const SATOSHIS_PER_BTC = 1e8;

export const sendForced = (options: SendOptions, raw: Bytes): Promise<SentForced> =>
  sendEnvelope(options, (key) => forcedScript(raw, key));

/**
 * Signs both transactions before it sends either, because only the reveal can spend the commit's output: its key is
 * used once and forgotten. Rejects with `BitcoinError`, or `refused`.
 */
export async function sendEnvelope(
  { bitcoin, call, feeRate }: SendOptions,
  scriptFor: (key: Bytes) => Bytes,
  firstOutput?: BitcoinOutput,
): Promise<SentForced> {
  const network = networkOf((await bitcoin.tip()).chain);
  const rate = Math.ceil(feeRate ?? (await bitcoin.feeRate(3)));
  const key = randomPrivateKeyBytes();
  const script = scriptFor(pubSchnorr(key));
  const output = p2tr(TAPROOT_UNSPENDABLE_KEY, { script }, network, true);
  const change = scriptOf((await call("getrawchangeaddress", [])) as string, network);
  if (!change) throw new MojaveError("refused", "The wallet's address is not one of this chain. Nothing was sent.");
  const reveal = (txid: string, index: number, amount: bigint) => {
    const transaction = new Transaction({ allowUnknownInputs: true, disableScriptCheck: true });
    const witnessUtxo = { amount, script: output.script };
    transaction.addInput({
      txid,
      index,
      sequence: REPLACEABLE,
      witnessUtxo,
      tapLeafScript: output.tapLeafScript ?? [],
    });
    if (firstOutput) transaction.addOutput({ script: firstOutput.script, amount: firstOutput.value });
    transaction.addOutput({ script: change, amount: CHANGE });
    transaction.sign(key);
    transaction.finalize();
    return transaction;
  };
  const kept = CHANGE + (firstOutput?.value ?? 0n);
  // Sign a reveal of a dummy output, only to measure its size.
  const revealFee = BigInt(rate * reveal("00".repeat(32), 0, kept).vsize);
  const commit = await signPayment(call, output.address, kept + revealFee, rate);
  const { id, outputs } = readTransaction(commit.bytes);
  const index = outputs.findIndex(({ script }) => Buffer.from(script).equals(output.script));
  const signedReveal = reveal(id, index, kept + revealFee);
  await sendPair(bitcoin, commit.bytes, signedReveal.toBytes(true, true));
  return { commit: id, reveal: signedReveal.id, fee: commit.fee + revealFee };
}

async function signPayment(call: Call, address: string, satoshis: bigint, feeRate: number) {
  const unfunded = await call("createrawtransaction", [[], [{ [address]: Number(satoshis) / SATOSHIS_PER_BTC }]]);
  const funded = (await call("fundrawtransaction", [unfunded, { fee_rate: feeRate }])) as { hex: string; fee: number };
  const signed = (await call("signrawtransactionwithwallet", [funded.hex])) as { hex: string; complete: boolean };
  if (!signed.complete) throw new MojaveError("refused", "The wallet can't sign for its coins. Nothing was sent.");
  return { bytes: Buffer.from(signed.hex, "hex"), fee: BigInt(Math.round(funded.fee * SATOSHIS_PER_BTC)) };
}

async function sendPair(bitcoin: Bitcoin, commit: Bytes, reveal: Bytes): Promise<void> {
  const unfinishedError = (reason: string, cause?: unknown) => {
    const [commitHex, revealHex] = [commit, reveal].map((bytes) => Buffer.from(bytes).toString("hex"));
    const advice = `Its fees may be paid already. Send these two with sendrawtransaction, in this order:\n${commitHex}\n${revealHex}`;
    return new MojaveError("refused", `The transaction may not be on Bitcoin: ${reason}. ${advice}`, { cause });
  };
  const send = (bytes: Bytes) =>
    bitcoin.send(bytes).catch((error) => Promise.reject(unfinishedError(messageOf(error), error)));
  const refusal = await send(commit);
  if (refusal !== undefined)
    throw new MojaveError("refused", `Bitcoin refuses the payment: ${refusal}. Nothing was spent.`);
  const revealRefusal = await send(reveal);
  if (revealRefusal !== undefined) throw unfinishedError(revealRefusal);
}
