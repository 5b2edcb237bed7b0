/** Sends transactions from an account for which the Ethereum node signs itself, as development nodes do. */
import { setTimeout as delay } from "node:timers/promises";
import { toQuantity } from "@coracle/evm";
import { keccak_256 } from "@noble/hashes/sha3.js";
import { hex } from "@scure/base";
import type { EthereumNode } from "../bridge/ethereum-node.ts";
import { quantityOf } from "../bridge/logs.ts";
import { NETWORKS } from "../bridge/networks.ts";
import { MezoError } from "../errors.ts";

export interface Transaction {
  readonly to?: string;
  readonly data?: string;
  readonly value?: bigint;
}

export interface Receipt {
  readonly status: string;
  readonly contractAddress: string | null;
  readonly logs: readonly { readonly address: string; readonly topics: readonly string[] }[];
}

export interface Sender {
  /**
   * Sends all transactions. Resolves with their receipts once they are in blocks. Rejects with MezoError `invalid` if
   * one failed.
   */
  send(transactions: readonly Transaction[]): Promise<readonly Receipt[]>;
}

const POLL_MS = 200;
/**
 * Fixed gas limits, which are enough for these transactions. The node can't estimate a call that depends on an earlier
 * one which is not in a block yet.
 */
const GAS = { call: 300_000n, creation: 5_000_000n };

/** Rejects with MezoError `config` on mainnet and Sepolia, and if the node has no accounts. */
export async function openSender(node: EthereumNode, signal: AbortSignal): Promise<Sender> {
  const chainId = quantityOf(await node.request("eth_chainId", [], signal));
  const isPublic = Object.values(NETWORKS).some((network) => network.chainId === chainId);
  if (isPublic)
    throw new MezoError("config", `Chain ${chainId} is a public network. This command is only for your own chains.`);
  const accounts = await node.request("eth_accounts", [], signal);
  const [from] = Array.isArray(accounts) ? (accounts as unknown[]) : [];
  if (typeof from !== "string")
    throw new MezoError("config", "This node has no accounts of its own. Use a node of Hardhat, Foundry or Coracle.");
  const submit = ({ value = 0n, ...rest }: Transaction): Promise<unknown> => {
    const [gas, wei] = [rest.to ? GAS.call : GAS.creation, value].map(toQuantity);
    return node.request("eth_sendTransaction", [{ from, gas, value: wei, ...rest }], signal);
  };
  return {
    async send(transactions) {
      const hashes: unknown[] = [];
      // Send them one after the other, so that their nonces are in this order.
      for (const transaction of transactions) hashes.push(await submit(transaction));
      const receipts: Receipt[] = [];
      for (const hash of hashes) receipts.push(await receiptOf(node, hash, signal));
      return receipts;
    },
  };
}

async function receiptOf(node: EthereumNode, hash: unknown, signal: AbortSignal): Promise<Receipt> {
  for (;;) {
    const receipt = (await node.request("eth_getTransactionReceipt", [hash], signal)) as Receipt | null;
    if (receipt?.status === "0x1") return receipt;
    if (receipt) throw new MezoError("invalid", `Transaction ${String(hash)} is in a block, and failed.`);
    await delay(POLL_MS, undefined, { signal });
  }
}

/** Returns the data of a call. `signature` is written as in Solidity. Parameters are numbers or addresses in hex. */
export function encodeCall(signature: string, ...parameters: readonly (bigint | string)[]): string {
  const selector = hex.encode(keccak_256(new TextEncoder().encode(signature))).slice(0, 8);
  const words = parameters.map((value) => BigInt(value).toString(16).padStart(64, "0"));
  return `0x${selector}${words.join("")}`;
}
