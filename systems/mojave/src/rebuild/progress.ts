/** Reports the progress of work that can take hours. */
import { type Bitcoin, forwardTo } from "../bitcoin/client.ts";

type Log = (line: string) => void;

const LOG_EVERY_MS = 5000;

/** Drops all lines but one in every few seconds. */
export function throttled(log: Log | undefined): Log {
  let loggedAt = performance.now();
  return (line) => {
    if (performance.now() - loggedAt < LOG_EVERY_MS) return;
    loggedAt = performance.now();
    log?.(line);
  };
}

/** Returns a client that says which block it reads. */
export function withProgress(bitcoin: Bitcoin, log: Log): Bitcoin {
  const report = throttled(log);
  let tipHeight = 0;
  return {
    ...forwardTo(bitcoin),
    async tip() {
      const tip = await bitcoin.tip();
      tipHeight = tip.height;
      return tip;
    },
    block(blockRef) {
      report(`reading Bitcoin's block ${blockRef.height} of ${Math.max(tipHeight, blockRef.height)}`);
      return bitcoin.block(blockRef);
    },
    until: (signal) => withProgress(bitcoin.until(signal), log),
  };
}
