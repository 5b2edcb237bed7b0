/**
 * Provides what people need to try the bridge on a test Ethereum: ether for fees, test tBTC, and deposits ("locks").
 */
import type { EthereumNode } from "../bridge/ethereum-node.ts";
import { ASSETS_LOCKED } from "../bridge/logs.ts";
import { MezoError } from "../errors.ts";
import { encodeCall, openSender, type Transaction } from "./sender.ts";

const COIN = 10n ** 18n;
/** The test token gives 10 tBTC for each call of its `faucet`. */
const FAUCET_AMOUNT = 10n * COIN;
const MAX_AMOUNT = 100n * COIN;

/**
 * Parses a decimal number such as `0.5` into units of 1e-18, for ether and tBTC. Throws MezoError `usage` if it is not
 * valid or more than 100.
 */
export function amountOf(text: string): bigint {
  const [, whole = "", fraction = ""] = /^(\d{1,3})(?:\.(\d{1,18}))?$/.exec(text) ?? [];
  const amount = BigInt(whole || 0) * COIN + BigInt(fraction.padEnd(18, "0"));
  if (amount > 0n && amount <= MAX_AMOUNT) return amount;
  throw new MezoError("usage", `An amount is a number up to 100, such as 0.5, and not ${text.slice(0, 100)}`);
}

export interface Contracts {
  readonly bridge: string;
  readonly token: string;
}

/** Rejects with MezoError `config` if there is no bridge at this address. */
export async function contractsAt(node: EthereumNode, bridge: string, signal: AbortSignal): Promise<Contracts> {
  const call = { to: bridge, data: encodeCall("tbtcToken()") };
  const answer = await node.request("eth_call", [call, "latest"], signal);
  if (typeof answer === "string" && /^0x0{24}[0-9a-f]{40}$/.test(answer))
    return { bridge, token: `0x${answer.slice(-40)}` };
  throw new MezoError(
    "config",
    `There is no BitcoinBridge at ${bridge} on this chain. Name yours with --bridge-address.`,
  );
}

const mint = (token: string, amount: bigint): readonly Transaction[] =>
  Array.from({ length: Number((amount + FAUCET_AMOUNT - 1n) / FAUCET_AMOUNT) }, () => ({
    to: token,
    data: encodeCall("faucet()"),
  }));

/** Gives an address ether and the same amount of test tBTC. */
export async function fundAddress(
  node: EthereumNode,
  { token }: Contracts,
  amount: bigint,
  recipient: string,
  signal: AbortSignal,
): Promise<void> {
  const { send } = await openSender(node, signal);
  const transfer = { to: token, data: encodeCall("transfer(address,uint256)", recipient, amount) };
  await send([{ to: recipient, value: amount }, ...mint(token, amount), transfer]);
}

/** Locks test tBTC for a recipient on the Mezo chain. Resolves with the lock's number. */
export async function lock(
  node: EthereumNode,
  { token, bridge }: Contracts,
  amount: bigint,
  recipient: string,
  signal: AbortSignal,
): Promise<bigint> {
  const { send } = await openSender(node, signal);
  const receipts = await send([
    ...mint(token, amount),
    { to: token, data: encodeCall("approve(address,uint256)", bridge, amount) },
    { to: bridge, data: encodeCall("bridgeTBTC(uint256,address)", amount, recipient) },
  ]);
  const event = receipts.at(-1)?.logs.find(({ topics }) => topics[0] === ASSETS_LOCKED);
  return BigInt(event?.topics[1] ?? 0);
}
