import type { Transfer } from "./transfer.ts";

/** A bridge's health as one node sees it, without querying others. It is plain JSON. */
export interface BridgeHealth {
  /** The number of transfers that have not ended. */
  readonly waiting: number;
  /** The oldest of them. */
  readonly oldest?: Transfer;
  /** A line about stuck transfers that anybody can cause. They are no problem, and don't count as waiting. */
  readonly stuck?: string;
  /** What the bridge lacks on the outer chain, in 1e-18 BTC, as a decimal number. Undefined if it was not checked. */
  readonly shortfall?: string;
  /** Why transfers don't go on, and what to do. Empty if nothing is known to be wrong. */
  readonly problems: readonly string[];
}

type GaugeRow = readonly [help: string, value: (health: BridgeHealth, nowMs: number) => number];

/** The metrics of every bridge. A system puts its own name before theirs. */
export const bridgeGauges: Readonly<Record<string, GaugeRow>> = {
  bridge_waiting_transfers: ["Deposits and withdrawals that have not ended", ({ waiting }) => waiting],
  bridge_oldest_transfer_seconds: [
    "Age of the oldest transfer that has not ended; 0 if there is none",
    ({ oldest }, nowMs) => (oldest?.since ? Math.max(0, nowMs - Date.parse(oldest.since)) / 1000 : 0),
  ],
  bridge_shortfall_btc: [
    "What the bridge lacks on the outer chain; NaN until it has been checked",
    ({ shortfall }) => Number(shortfall) / 1e18,
  ],
  bridge_problems: [
    "Known reasons why transfers don't go on; the status names them",
    ({ problems }) => problems.length,
  ],
};
