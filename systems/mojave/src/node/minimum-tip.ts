import { pause } from "@coracle/base/async";
import type { Source } from "./sources.ts";

const POLL_MS = 2_000;
const FIRST_POLL_MS = 100;

/** The minimum priority fee to suggest to wallets, polled from the first peer that answers. */
export class MinimumTip {
  /** In wei. */
  value = 0n;

  /** Asks until the signal aborts. */
  async follow(sources: () => readonly Source[], signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const asked = sources();
      for (const { client } of asked) {
        // A source of an older version refuses.
        const tip = await client.tip().catch(() => undefined);
        if (tip === undefined) continue;
        this.value = tip;
        break;
      }
      // The node is ready as soon as a source answers, so it must know the tip by then.
      await pause(asked.length > 0 ? POLL_MS : FIRST_POLL_MS, signal);
    }
  }
}
