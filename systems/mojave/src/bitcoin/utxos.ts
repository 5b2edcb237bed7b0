/** Looks up unspent outputs in a Bitcoin node's UTXO set. That needs no index, and works on a pruned node. */
import { type Bytes, fromHex } from "@coracle/evm";
import type { Outpoint } from "./block.ts";
import { BitcoinError } from "./errors.ts";
import { type BitcoinAddress, rpcOf } from "./rpc.ts";
import { runScan } from "./scan.ts";

export interface Unspent extends Outpoint {
  readonly height: number;
  readonly satoshis: bigint;
  readonly script: Bytes;
  readonly isCoinbase: boolean;
}

/** Amounts are in BTC. */
type Scanned = { txid: string; vout: number; height: number; amount: number; scriptPubKey: string; coinbase?: boolean };
type TxOut = {
  bestblock: string;
  confirmations: number;
  value: number;
  scriptPubKey: { hex: string };
  coinbase: boolean;
};

const satoshisOf = (btc: number): bigint => BigInt(Math.round(btc * 1e8));

/** A node runs one scan at a time. */
export const unspentAt = (address: BitcoinAddress, ...scripts: readonly Bytes[]): Promise<readonly Unspent[]> =>
  scanUnspent(address, scripts);

/** `unspentAt` that ends when the signal aborts. The node's scan then goes on. */
export async function scanUnspent(
  address: BitcoinAddress,
  scripts: readonly Bytes[],
  signal?: AbortSignal,
): Promise<readonly Unspent[]> {
  const descriptors = scripts.map((script) => `raw(${Buffer.from(script).toString("hex")})`);
  const scan = (await runScan(address, descriptors, signal)) as {
    success: boolean;
    unspents: Scanned[];
  };
  if (!scan.success) throw new BitcoinError("busy", "Somebody has aborted the Bitcoin node's scan of unspent outputs.");
  return scan.unspents.map(({ txid, vout: index, height, amount, scriptPubKey, coinbase = false }) => ({
    ...{ txid, index, height, isCoinbase: coinbase },
    satoshis: satoshisOf(amount),
    script: fromHex(`0x${scriptPubKey}`),
  }));
}

/** Undefined unless the output is in a block, and no block spends it. */
export async function unspentOutput(address: BitcoinAddress, { txid, index }: Outpoint): Promise<Unspent | undefined> {
  const call = rpcOf(address);
  const found = (await call("gettxout", [txid, index, false])) as TxOut | null;
  if (!found) return undefined;
  const tip = (await call("getblockheader", [found.bestblock])) as { height: number };
  return {
    ...{ txid, index, height: tip.height - found.confirmations + 1, isCoinbase: found.coinbase },
    satoshis: satoshisOf(found.value),
    script: fromHex(`0x${found.scriptPubKey.hex}`),
  };
}
