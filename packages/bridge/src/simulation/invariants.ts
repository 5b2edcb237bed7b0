/**
 * Checks a simulated bridge's two invariants: it is solvent, and every transfer ends exactly once. Each check returns
 * what is wrong.
 */
import { audit, type ChainsSnapshot } from "../audit.ts";
import { btc } from "../text.ts";
import { type Direction, hasEnded, type TransferState } from "../transfer.ts";
import type { BridgeWorld } from "./world.ts";

/** What must hold at every moment: no transfer ends twice or wrongly, and only faults cause a shortfall. */
export function checkSafety(world: BridgeWorld): readonly string[] {
  const { isClean, differences, shortfall } = audit(world.snapshot());
  if (isClean) return [];
  const losses = world.losses?.() ?? [];
  const excess = losses.reduce((rest, { amount }) => rest - amount, BigInt(shortfall));
  return [
    ...differences
      .filter(({ direction, id }) => !losses.some((loss) => loss.direction === direction && loss.id === id))
      .map(({ direction, id, problem }) => `${direction} ${id} ${problem}`),
    ...(excess > 0n ? [`the bridge lacks ${btc(excess)} by its own fault`] : []),
  ];
}

/** What must hold some time after the last fault: all transfers have ended, and the bridge reports them correctly. */
export async function checkEnds(world: BridgeWorld): Promise<readonly string[]> {
  const snapshot = world.snapshot();
  const problems: string[] = [];
  let unfinishableCount = 0;
  for (const { direction, id, end } of transfersIn(snapshot)) {
    const isHopeless = end === undefined && (world.isHopeless?.(direction, id) ?? false);
    const reported = await world.transfer(direction, id);
    const name = `${direction} ${id}`;
    if (isHopeless) unfinishableCount++;
    if (!end && !isHopeless)
      problems.push(`${name} has not ended: ${reported?.state}, waits for ${reported?.waitsFor}`);
    else if (reported?.state !== (end ?? "stuck"))
      problems.push(`${name} is ${end ?? "stuck"}, not ${reported?.state}`);
    else if (!hasEnded(reported) && !reported.waitsFor) problems.push(`${name} does not say what it waits for`);
  }
  if (problems.length > 0) return problems;
  const { waiting, shortfall } = await world.health();
  const actualShortfall = audit(snapshot).shortfall;
  if (waiting > unfinishableCount)
    problems.push(`the bridge reports ${waiting} waiting transfers, not ${unfinishableCount}`);
  if (shortfall !== actualShortfall)
    problems.push(`the bridge reports a shortfall of ${shortfall}, not ${actualShortfall}`);
  return problems;
}

interface KnownTransfer {
  readonly direction: Direction;
  readonly id: string;
  readonly end: TransferState | undefined;
}

function transfersIn({ deposits, credits, withdrawals, payouts, returns }: ChainsSnapshot): readonly KnownTransfer[] {
  const ends = (state: TransferState, entries: ChainsSnapshot["credits"]) =>
    entries.map(({ id }) => [id, state] as const);
  const inward = new Map(ends("credited", credits));
  const outward = new Map([...ends("paid", payouts), ...ends("returned", returns)]);
  return [
    ...deposits.map(({ id }) => ({ direction: "deposit" as const, id, end: inward.get(id) })),
    ...withdrawals.map(({ id }) => ({ direction: "withdrawal" as const, id, end: outward.get(id) })),
  ];
}
