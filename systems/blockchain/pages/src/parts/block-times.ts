/** Describes how often blocks are mined, and so when a payment will be confirmed. */
import type { FeesView } from "../../../src/web/views.ts";
import { duration } from "./format.ts";

/** The network's target time between blocks, in seconds. On other networks somebody mines when they want to. */
export const blockIntervalSeconds: Readonly<Record<string, number>> = { devnet: 10 };

/** The fees that the node suggests, and within how many blocks each of them is expected to confirm. */
export const feeChoices = [
  ["fast", "Soon", 2],
  ["normal", "Normal", 6],
  ["slow", "Cheap", 24],
] as const;

export function within(blocks: number, network: string | undefined): string {
  const goal = blockIntervalSeconds[network ?? ""];
  return goal === undefined ? `within ${blocks} blocks` : `within about ${duration(blocks * goal)}`;
}

/** When a payment with this fee rate is expected in a block. */
export function expected(feeRate: number, fees: FeesView, network: string | undefined): string {
  const choice = feeChoices.find(([name]) => feeRate >= fees[name] * 0.99);
  return choice ? within(choice[2], network) : "late: others pay more";
}
