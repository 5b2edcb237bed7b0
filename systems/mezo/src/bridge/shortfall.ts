/**
 * Computes how much tBTC the bridge contract lacks to back the chain's coins, from what a validator already knows.
 *
 * A payout lowers the contract's balance shortly before the validator learns that it is no longer owed. So a deficit
 * that exists without counting unpaid withdrawals is reported at once, and one that depends on them only after a
 * minute.
 */
import { max, min } from "./fees.ts";

/** All amounts are in 1e-18 BTC. */
export interface Balance {
  /** The contract's tBTC balance in a finalized block. */
  readonly tbtcBalance: bigint;
  /** The deposits up to that block, less all withdrawals. */
  readonly bridged: bigint;
  /** The withdrawals that are not known to be paid. */
  readonly owed: bigint;
  /** Whether both sums include all transfers. If not, the deficit may be larger. */
  readonly isComplete: boolean;
}

/** Several times as long as the sidecar needs to see a payout. */
const PERIOD_MS = 60_000;

export class Shortfall {
  #amount: bigint | undefined;
  /** The lowest deficit, unpaid withdrawals included, in the last whole period and in the current one. */
  #lastingDeficit = 0n;
  #period: { readonly since: number; lowest: bigint } | undefined;

  /** Undefined if it is not known. */
  get amount(): bigint | undefined {
    return this.#amount;
  }

  observe({ tbtcBalance, bridged, owed, isComplete }: Balance, nowMs: number): void {
    const possibleDeficit = max(0n, bridged + owed - tbtcBalance);
    this.#period ??= { since: nowMs, lowest: possibleDeficit };
    this.#period.lowest = min(this.#period.lowest, possibleDeficit);
    this.#lastingDeficit = min(this.#lastingDeficit, possibleDeficit);
    if (nowMs - this.#period.since >= PERIOD_MS) {
      this.#lastingDeficit = this.#period.lowest;
      this.#period = { since: nowMs, lowest: possibleDeficit };
    }
    const amount = max(this.#lastingDeficit, bridged - tbtcBalance);
    this.#amount = isComplete || amount > 0n ? amount : undefined;
  }

  /** Call this when the balance can't be read. */
  reset(): void {
    this.#amount = undefined;
    this.#period = undefined;
  }
}
