/**
 * Identifies the Ethereum chain and bridge contract that a mezo chain belongs to. Sequence numbers of deposits and
 * withdrawals are valid for one contract only. With another, the chain would skip as many deposits as it has minted,
 * and pay its withdrawals from that contract's coins.
 */
import { toHex } from "@coracle/evm";
import { codeOf, MezoError } from "../errors.ts";
import { bitcoinBridge } from "./attestation.ts";
import { ContractClient } from "./contract-client.ts";
import type { EthereumNode } from "./ethereum-node.ts";
import { quantityOf } from "./logs.ts";

/** It is plain JSON. Hashes and addresses are in lower case. */
export interface EthereumIdentity {
  readonly chainId: number;
  /** Tells apart test chains, which share their id. Undefined if the node has pruned block 0. */
  readonly genesisHash?: string | undefined;
  readonly bridge: string;
  readonly token: string;
}

const NAMES = { chainId: "chain id", genesisHash: "genesis block", bridge: "contract", token: "token" } as const;

/** Returns a text such as "its chain id is 1, not 31337", or undefined if all fields that both have are equal. */
export function differenceOf(expected: Partial<EthereumIdentity>, found: EthereumIdentity): string | undefined {
  const key = (Object.keys(NAMES) as (keyof typeof NAMES)[]).find(
    (name) => expected[name] !== undefined && found[name] !== undefined && expected[name] !== found[name],
  );
  return key && `its ${NAMES[key]} is ${found[key]}, not ${expected[key]}`;
}

export function isIdentity(value: unknown): value is EthereumIdentity {
  const { chainId, genesisHash, bridge, token } = (value ?? {}) as Partial<Record<string, unknown>>;
  return (
    Number.isSafeInteger(chainId) &&
    (genesisHash === undefined || /^0x[0-9a-f]{64}$/.test(String(genesisHash))) &&
    [bridge, token].every((address) => /^0x[0-9a-f]{40}$/.test(String(address)))
  );
}

export const readChainId = async (node: EthereumNode, signal: AbortSignal): Promise<number> =>
  quantityOf(await node.request("eth_chainId", [], signal));

/** Rejects with MezoError `missing` if there is no contract at the address. */
export async function readIdentity(node: EthereumNode, bridge: string, signal: AbortSignal): Promise<EthereumIdentity> {
  const chainId = await readChainId(node, signal);
  const code = await node.request("eth_getCode", [bridge, "latest"], signal);
  if (typeof code !== "string" || code.length <= 2)
    throw new MezoError("missing", `There is no contract at ${bridge} on chain ${chainId}.`);
  const [token] = await new ContractClient(node).view(bitcoinBridge(bridge), "tbtcToken");
  const genesisHash = await readGenesisHash(node, signal);
  return { chainId, genesisHash, bridge: bridge.toLowerCase(), token: toHex(token) };
}

export async function readGenesisHash(node: EthereumNode, signal: AbortSignal): Promise<string | undefined> {
  const block = await node.request("eth_getBlockByNumber", ["0x0", false], signal).catch((error: unknown) => {
    if (codeOf(error) === "invalid") return null;
    throw error;
  });
  return (block as { readonly hash?: string } | null)?.hash?.toLowerCase();
}
