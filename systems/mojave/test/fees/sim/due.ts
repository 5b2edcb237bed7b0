/** Which transactions are due, and whether funds and limits allow them. */
import type { Sent } from "../../bridge/sim/bitcoin.ts";
import type { PolicyNetwork } from "./mempool.ts";
import type { World } from "./world.ts";

export const MAX_FEE_RATE = 200;
/** The first byte of the key in an output says whose it is. */
export const COMMITTER = 0xaa;
export const VAULTS = [0xbb, 0xc1];

export interface Due {
  /** It changes when a transaction that had to come first is mined. */
  readonly name: string;
  /** Whether its payer can afford twice the market's rate. */
  readonly isAllowed: boolean;
  /** Whether the operator must be told if it waits for long. */
  readonly failsHealth?: boolean;
}

const ownerOf = (output: Sent["outputs"][number] | undefined) => (output?.script[0] === 0x51 ? output.script[2] : 0);

export function kindOf({ inputs, outputs, lockTime }: Sent, network: PolicyNetwork): string {
  const [{ txid, index, witness }] = inputs;
  const owner = ownerOf(network.seen.get(txid)?.outputs[index]);
  if (owner === COMMITTER)
    return witness.length === 1 ? "commit" : inputs.length > 1 ? "reveal with new coins" : "reveal";
  if (!VAULTS.includes(owner)) return "forced";
  if (lockTime === 0) return "child";
  if (outputs.at(-1).value === 0n) return "forward";
  return outputs.length > 1 ? "payout" : lockTime === 999_999_999 ? "move" : "consolidation";
}

export function dueTransactions(world: World): readonly Due[] {
  const { market, forcing } = world;
  const due = [...commitment(world), ...ofBridge(world), ...(forcing ? [{ name: "forced", isAllowed: true }] : [])];
  const isInReach = market.rate + 1 < MAX_FEE_RATE && !market.isOutOfReach;
  return due.map((each) => ({ ...each, isAllowed: each.isAllowed && isInReach }));
}

const coinsOf = ({ network }: World, owners: readonly number[]) =>
  [...network.tip.coins].filter(([, output]) => owners.includes(ownerOf(output)));

const lastHeightOf = ({ network }: World, kinds: RegExp): number =>
  network.chain.findLastIndex(({ transactions }) => transactions.some((sent) => kinds.test(kindOf(sent, network))));

function commitment(world: World): readonly Due[] {
  const { uncommitted, market, network } = world;
  if (uncommitted.length === 0) return [];
  const lent = network.pool.filter((sent) => kindOf(sent, network) === "child").flatMap(({ spends }) => spends);
  // A payment to the committer counts once it has its confirmations.
  const recent = network.chain.slice(1 - world.confirmations).flatMap(({ transactions }) => transactions);
  const isNew = (name: string) => recent.some(({ id, spends }) => spends.length === 0 && name.startsWith(id));
  const coins = coinsOf(world, [COMMITTER]).filter(([name]) => !lent.includes(name) && !isNew(name));
  const size = uncommitted.reduce((sum, { bytes }) => sum + 450 + bytes / 4, 58 * coins.length);
  const isAllowed = coins.reduce((sum, [, { value }]) => sum + Number(value), -330) >= 2 * market.recentRate * size;
  return [{ name: `commitment after block ${lastHeightOf(world, /commit|reveal/)}`, isAllowed, failsHealth: true }];
}

function ofBridge(world: World): readonly Due[] {
  const { network, rollup, market, signers, confirmations } = world;
  const last = lastHeightOf(world, /payout|consolidation|move|child/);
  // One transaction at a time: the next is due once the last has its confirmations.
  if (network.chain.length - last < confirmations) return [];
  const { payouts, returns, withdrawals } = world.snapshot();
  const ended = new Set([...payouts, ...returns].map(({ id }) => id));
  const coins = coinsOf(world, VAULTS);
  const inputs = coins.length * (signers ? 108 : 58) * (coins.length > 4 ? 1.5 : 1);
  const hasChildFunds = !world.isPoor || !world.health().problems.some((text) => text.includes("are missing"));
  const due = rollup.withdrawals.flatMap(({ number, height, satoshis, maxFee }): Due[] => {
    if (height > rollup.settled || ended.has(String(number))) return [];
    const left = withdrawals[Number(number)].amount / 10n ** 10n;
    const limit = Math.min(Number(left) / 2, Number(maxFee ? maxFee - (satoshis - left) : left / 4n));
    if (limit < 2 * market.recentRate * (85 + inputs) + 546) return [];
    return [{ name: `withdrawal ${number} after block ${last}`, isAllowed: hasChildFunds, failsHealth: true }];
  });
  if ((signers?.list.length ?? 1) === 1) return due;
  const confirmed = network.chain.at(-confirmations).coins;
  const unmoved = coinsOf(world, [VAULTS[0]]).filter(
    ([name, { value }]) => confirmed.has(name) && value > 1_000 * market.recentRate,
  );
  const hasSurplus = [...confirmed.values()].some((coin) => VAULTS.includes(ownerOf(coin)) && coin.value > 2_000_000n);
  const isAllowed = hasSurplus && hasChildFunds;
  return [...due, ...unmoved.map(([name]) => ({ name: `move of ${name.slice(0, 4)} after block ${last}`, isAllowed }))];
}

/** What is wrong with the fees that a mined transaction takes from withdrawals. */
export function overpaid(sent: Sent, world: World): readonly string[] {
  if (sent.outputs.length === 1) return [];
  return (world.purposes.get(sent.id)?.withdrawals ?? []).flatMap(({ number }, index) => {
    const { satoshis, maxFee } = world.rollup.withdrawals[Number(number)];
    const left = world.snapshot().withdrawals[Number(number)].amount / 10n ** 10n;
    const { value } = sent.outputs[index];
    const isWithin = maxFee ? satoshis - value <= maxFee : left - value <= left / 4n;
    return isWithin ? [] : [`withdrawal ${number} gets ${value} of ${satoshis} satoshis, which its limit forbids`];
  });
}
