import { COIN } from "./limits.ts";
import type { Network } from "./params.ts";

/**
 * The new coins, in satoshis, that a block of this height may create in addition to its fees. Starts at 50 coins and
 * halves at regular intervals.
 */
export function blockSubsidy({ halvingInterval }: Network, height: number): number {
  const halvings = Math.floor(height / halvingInterval);
  // 50 coins are less than 2^33 satoshis, so after 33 halvings nothing is left.
  return halvings >= 33 ? 0 : Math.floor((50 * COIN) / 2 ** halvings);
}
