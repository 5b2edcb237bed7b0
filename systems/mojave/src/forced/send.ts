/** Writes a forced transaction or another envelope to Bitcoin, with the coins of the Bitcoin node's wallet. */
import { setTimeout as pause } from "node:timers/promises";
import type { Bytes } from "@coracle/evm";
import { Address, type NETWORK, OutScript } from "@scure/btc-signer";
import { pubSchnorr, randomPrivateKeyBytes } from "@scure/btc-signer/utils.js";
import { type BitcoinOutput, REPLACEABLE, readTransaction } from "../bitcoin/block.ts";
import type { Bitcoin } from "../bitcoin/client.ts";
import { BitcoinError } from "../bitcoin/errors.ts";
import { networkOf } from "../bitcoin/keys.ts";
import type { Call } from "../bitcoin/rpc.ts";
import { TAPROOT } from "../bitcoin/taproot.ts";
import { scriptOf } from "../bridge/ledger/payout.ts";
import { MojaveError } from "../errors.ts";
import { CONFIRMATION_TARGET } from "../fees/wait.ts";
import { forcedScript } from "./envelope.ts";
import { EnvelopeSender, hexOf, type SenderOptions, type SentPair } from "./sender.ts";

export interface SendOptions {
  readonly bitcoin: Bitcoin;
  /** Calls the same node's wallet. */
  readonly call: Call;
  /** In satoshis per virtual byte. Default: the market's rate. */
  readonly feeRate?: number | undefined;
  /** With this, the call lasts until the transaction is mined, and raises its fee meanwhile. */
  readonly bumping?: Bumping | undefined;
}

export interface Bumping {
  readonly maxFeeRate: number;
  readonly log: (line: string) => void;
  /** Default: 5 s. */
  readonly pollMs?: number;
}

export interface SentForced {
  /** The ids of the transaction that pays to the script, and of the one that reveals it. */
  readonly commit: string;
  readonly reveal: string;
  /** Of both, in satoshis. */
  readonly fee: bigint;
}

const SATOSHIS_PER_BTC = 1e8;

export const sendForced = (options: SendOptions, raw: Bytes): Promise<SentForced> =>
  sendEnvelope(options, (key) => forcedScript(raw, key));

/** The script's key is used once and forgotten. Rejects with `BitcoinError`, or `refused`. */
export async function sendEnvelope(
  options: SendOptions,
  scriptFor: (key: Bytes) => Bytes,
  firstOutput?: BitcoinOutput,
): Promise<SentForced> {
  const { bitcoin, call, bumping } = options;
  const network = networkOf((await bitcoin.tip()).chain);
  const feeRate = options.feeRate ?? (await bitcoin.feeRate(CONFIRMATION_TARGET));
  const maxFeeRate = bumping?.maxFeeRate ?? feeRate;
  const change = scriptOf((await call("getrawchangeaddress", [])) as string, network);
  if (!change) throw new MojaveError("refused", "The wallet's address is not one of this chain. Nothing was sent.");
  const key = randomPrivateKeyBytes();
  const sender = new EnvelopeSender({
    bitcoin,
    key,
    change,
    maxFeeRate,
    taproot: TAPROOT,
    script: scriptFor(pubSchnorr(key)),
    outputs: firstOutput ? [firstOutput] : [],
    pay: walletPayer(call, network),
    onPair: ({ reveal }) =>
      bumping?.log(
        `Waiting for a block. If you stop this command, keep the following for sendrawtransaction. Only it gives back what was set aside for fees:\n${hexOf(reveal)}`,
      ),
  });
  const sent = await sender.send(Math.min(feeRate, maxFeeRate));
  const { commit, reveal } = bumping ? await untilMined(sender, bumping) : sent;
  return {
    commit: readTransaction(commit.raw).id,
    reveal: readTransaction(reveal.raw).id,
    fee: commit.fee + reveal.fee,
  };
}

/** Outlasts an outage of the node, since the key would be lost with this process. */
async function untilMined(sender: EnvelopeSender, { log, pollMs = 5_000 }: Bumping): Promise<SentPair> {
  for (let lastError = ""; ; await pause(pollMs)) {
    try {
      const mined = await sender.round();
      if (mined) return mined;
    } catch (error) {
      if (!(error instanceof BitcoinError)) throw error;
      if (error.message !== lastError) log(error.message);
      lastError = error.message;
    }
  }
}

const walletPayer =
  (call: Call, network: typeof NETWORK): SenderOptions["pay"] =>
  async ({ script, value }, feeRate, coins) => {
    const inputs = coins.map(({ txid, index }) => ({ txid, vout: index, sequence: REPLACEABLE }));
    const outputs = [{ [Address(network).encode(OutScript.decode(script))]: Number(value) / SATOSHIS_PER_BTC }];
    const unfunded = await call("createrawtransaction", [inputs, outputs]);
    const funded = (await call("fundrawtransaction", [unfunded, { fee_rate: feeRate }])) as {
      hex: string;
      fee: number;
    };
    const signed = (await call("signrawtransactionwithwallet", [funded.hex])) as { hex: string; complete: boolean };
    if (!signed.complete) throw new MojaveError("refused", "The wallet can't sign for its coins. Nothing was sent.");
    const { vsize } = (await call("decoderawtransaction", [signed.hex])) as { vsize: number };
    return { raw: Buffer.from(signed.hex, "hex"), size: vsize, fee: BigInt(Math.round(funded.fee * SATOSHIS_PER_BTC)) };
  };
