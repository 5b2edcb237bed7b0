import type { Transfer } from "./transfer.ts";

/** A bridge's health as one node sees it, without querying others. It is plain JSON. */
export interface BridgeHealth {
  /** The number of transfers that are still pending. */
  readonly waiting: number;
  /** The oldest of them. */
  readonly oldest?: Transfer;
  /**
   * A summary of stuck transfers that any user can cause. They are no fault of the bridge, and don't count as waiting.
   */
  readonly stuck?: string;
  /**
   * The deficit of the bridge's reserves on the outer chain (L1), in 1e-18 BTC, as a decimal number. Undefined if it
   * was not checked.
   */
  readonly shortfall?: string;
  /** Why transfers don't go on, and what to do. Empty if nothing is known to be wrong. */
  readonly problems: readonly string[];
}

type GaugeDefinition = readonly [help: string, value: (health: BridgeHealth, nowMs: number) => number];

/** The metrics of every bridge. Each system prefixes the names with its own. */
export const bridgeGauges: Readonly<Record<string, GaugeDefinition>> = {
  bridge_waiting_transfers: ["Deposits and withdrawals that have not ended", ({ waiting }) => waiting],
  bridge_oldest_transfer_seconds: [
    "Age of the oldest transfer that has not ended; 0 if there is none",
    ({ oldest }, nowMs) => (oldest?.since ? Math.max(0, nowMs - Date.parse(oldest.since)) / 1000 : 0),
  ],
  bridge_shortfall_btc: [
    "BTC that the bridge lacks on the outer chain; NaN until checked",
    ({ shortfall }) => Number(shortfall) / 1e18,
  ],
  bridge_problems: ["Known problems that hold up transfers; the status names them", ({ problems }) => problems.length],
};
