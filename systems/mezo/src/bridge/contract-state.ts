/** Reads Ethereum's head blocks, and the bridge contract's deposit counter and tBTC balance at a block. */

import { fromHex, toQuantity } from "@coracle/evm";
import { MezoError } from "../errors.ts";
import { btc } from "../precompiles/btc.ts";
import { bitcoinBridge } from "./attestation.ts";
import { inputOf } from "./contract-client.ts";
import type { EthereumNode } from "./ethereum-node.ts";
import type { EthereumIdentity } from "./identity.ts";
import { quantityOf } from "./logs.ts";
import type { BlockName, StateQuery } from "./pruned-states.ts";

export interface BlockHead {
  readonly number: number;
  /** In seconds since 1970. */
  readonly time: number | undefined;
}

/** Resolves with undefined if there is no such block yet. */
export async function readHead(
  node: EthereumNode,
  tag: "finalized" | "latest",
  signal: AbortSignal,
): Promise<BlockHead | undefined> {
  const block = await node.request("eth_getBlockByNumber", [tag, false], signal);
  if (block === null) return undefined;
  const { number, timestamp } = block as Partial<Record<string, unknown>>;
  return { number: quantityOf(number), time: timestamp === undefined ? undefined : quantityOf(timestamp) };
}

/** Returns an error text if the block is too old. A stalled node still answers, but hides all new events. */
export function stalenessOf({ number, time }: BlockHead, maxAgeMs: number, nowMs: number): string | undefined {
  if (time === undefined || nowMs - time * 1000 <= maxAgeMs) return undefined;
  return `The Ethereum node's newest final block, ${number}, is of ${new Date(time * 1000).toISOString()}. The node lags behind, or Ethereum does not finalize.`;
}

const sequenceCall = (bridge: string) => ({ to: bridge, data: inputOf(bitcoinBridge(bridge), "sequence", []) });

/** Resolves with the sequence number of the newest deposit. */
export const readSequence = (node: EthereumNode, bridge: string, block: number, signal: AbortSignal): Promise<bigint> =>
  readNumber(node, sequenceCall(bridge), toQuantity(block), signal);

/** Asks for the sequence number of the newest deposit, and the contract's tBTC. */
export const reservesQuery = (
  node: EthereumNode,
  { bridge, token }: EthereumIdentity,
  signal: AbortSignal,
): StateQuery<{ readonly sequence: bigint; readonly tbtcBalance: bigint }> => ({
  async read(block) {
    const sequence = await readNumber(node, sequenceCall(bridge), block, signal);
    const balanceCall = { to: token, data: inputOf(btc, "balanceOf", [fromHex(bridge)]) };
    return { sequence, tbtcBalance: await readNumber(node, balanceCall, block, signal) };
  },
  undo: ({ sequence, tbtcBalance }, { deposits, inflow }) => ({
    sequence: sequence - deposits,
    tbtcBalance: tbtcBalance - inflow,
  }),
});

/** Blocks are never named by a tag, so that a node that lags behind refuses, where it would answer for an older block. */
async function readNumber(node: EthereumNode, call: object, block: BlockName, signal: AbortSignal): Promise<bigint> {
  const answer = await node.request("eth_call", [call, block], signal);
  // The contract is newer than the block.
  if (answer === "0x") return 0n;
  if (typeof answer === "string" && /^0x[0-9a-f]{64}$/i.test(answer)) return BigInt(answer);
  throw new MezoError("invalid", "The Ethereum node did not answer a call with a number.");
}
