/** Reads the bridge's mints (credits), withdrawals and totals from a mezo node's JSON-RPC, for `mezod audit`. */
import { setMaxListeners } from "node:events";
import type { Entry } from "@coracle/bridge";
import { fromHex, SYSTEM_SENDER, toHex, toQuantity } from "@coracle/evm";
import type { EthereumNode } from "../bridge/ethereum-node.ts";
import type { EthereumIdentity } from "../bridge/identity.ts";
import { codeOf, MezoError } from "../errors.ts";
import { mintedBy } from "../precompiles/assets-bridge/assets-bridge.ts";

/** The bridge in one block. */
export interface Totals {
  readonly height: number;
  /** The chain has minted the deposits with sequence numbers above the first of these, up to the second. */
  readonly depositStart: bigint;
  readonly lastDeposit: bigint;
  /** New withdrawals have sequence numbers above this. It rises when the chain is restored. */
  readonly withdrawalStart: bigint;
  readonly lastWithdrawal: bigint;
  readonly minted: bigint;
  readonly withdrawn: bigint;
  readonly supply: bigint;
  readonly ethereum: EthereumIdentity | undefined;
  /** The withdrawals that the node's operator says it has paid by hand, as `sequence:recipient:amount`. */
  readonly settled: ReadonlySet<string>;
}

const BLOCKS_AT_ONCE = 32;

export async function readTotals(mezo: EthereumNode, signal: AbortSignal): Promise<Totals> {
  const status = (await mezo.request("mezo_bridgeStatus", [], signal)) as Readonly<Record<string, unknown>>;
  const number = (name: string): bigint => {
    const value = status[name];
    if (typeof value === "string") return BigInt(value);
    throw new MezoError("invalid", "The node is of an older version. Upgrade it.");
  };
  return {
    height: Number(number("blockNumber")),
    depositStart: number("assetsLockedSequenceStart"),
    lastDeposit: number("assetsLockedSequenceTip"),
    withdrawalStart: number("assetsUnlockedSequenceStart"),
    lastWithdrawal: number("assetsUnlockedSequenceTip"),
    minted: number("btcMinted"),
    withdrawn: number("btcBurnt"),
    supply: number("btcSupply"),
    ethereum: (status.ethereum ?? undefined) as EthereumIdentity | undefined,
    settled: new Set(status.settledWithdrawals as readonly string[] | undefined),
  };
}

interface UnlockedEvent {
  readonly unlockSequence: string;
  readonly recipient: string;
  readonly amount: string;
}

/** Resolves with all withdrawals up to number `last`. They are part of the state, so no history is needed. */
export async function readWithdrawals(
  mezo: EthereumNode,
  last: bigint,
  signal: AbortSignal,
): Promise<readonly Entry[]> {
  const found: Entry[] = [];
  for (let first = 1n; first <= last; first = BigInt(found.at(-1)?.id ?? last) + 1n) {
    const range = [toQuantity(first), toQuantity(last + 1n)];
    const page = (await mezo.request("mezo_assetsUnlockedEvents", range, signal)) as readonly UnlockedEvent[];
    if (page.length === 0) break;
    for (const { unlockSequence, recipient, amount } of page)
      found.push({ id: String(BigInt(unlockSequence)), to: recipient, amount: BigInt(amount) });
  }
  return found;
}

/**
 * Resolves with the credits in the newest blocks. They are only in the blocks' first transactions, so this reads back
 * until it has the chain's first credit, `maxBlocks` were read, or the node has no older blocks.
 */
export async function readCredits(
  mezo: EthereumNode,
  { height, depositStart, lastDeposit }: Totals,
  maxBlocks: number,
  signal: AbortSignal,
): Promise<readonly Entry[]> {
  const found: Entry[] = [];
  // Each request listens to the signal, and Node.js warns of more than ten.
  setMaxListeners(2 * BLOCKS_AT_ONCE, signal);
  const lowestHeight = Math.max(1, height + 1 - maxBlocks);
  for (let top = height; top >= lowestHeight && found.length < lastDeposit - depositStart; top -= BLOCKS_AT_ONCE) {
    const numbers = Array.from({ length: Math.min(BLOCKS_AT_ONCE, top + 1 - lowestHeight) }, (_, index) => top - index);
    const blocks = await Promise.all(numbers.map((number) => creditsIn(mezo, number, signal)));
    found.push(...blocks.flatMap((credits) => credits ?? []));
    if (blocks.includes(undefined)) break;
  }
  return found;
}

/** Resolves with undefined if the node has deleted the block. */
async function creditsIn(
  mezo: EthereumNode,
  block: number,
  signal: AbortSignal,
): Promise<readonly Entry[] | undefined> {
  try {
    const answer = await mezo.request("eth_getTransactionByBlockNumberAndIndex", [toQuantity(block), "0x0"], signal);
    const first = answer as { readonly from: string; readonly input: string } | null;
    return (first?.from === toHex(SYSTEM_SENDER) ? mintedBy(fromHex(first.input)) : []).map(
      ({ sequenceNumber, recipient, amount }) => ({ id: String(sequenceNumber), to: toHex(recipient), amount }),
    );
  } catch (error) {
    if (codeOf(error) === "invalid") return undefined;
    throw error;
  }
}
