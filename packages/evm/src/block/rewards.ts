import type { Machine } from "../execute/machine.ts";
import type { ChainRules } from "../forks/rules.ts";
import type { Header } from "./header.ts";

const ETHER = 10n ** 18n;

/**
 * Pays the rewards of a mined block, to its miner and to the miners of its ommers (yellow paper, 11.3; EIP-649,
 * EIP-1234). There are none since the merge.
 */
export function payRewards(
  machine: Pick<Machine, "addBalance">,
  { coinbase, number }: Pick<Header, "coinbase" | "number">,
  ommers: readonly Header[],
  rules: ChainRules,
): void {
  if (rules.isMerge) return;
  const reward = (rules.isConstantinople ? 2n : rules.isByzantium ? 3n : 5n) * ETHER;
  for (const ommer of ommers) machine.addBalance(ommer.coinbase, (reward * (ommer.number + 8n - number)) / 8n);
  machine.addBalance(coinbase, reward + (reward / 32n) * BigInt(ommers.length));
}
