/** Reports the progress of work that can take hours. */
import type { Bitcoin } from "../bitcoin/client.ts";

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
    async tip() {
      const tip = await bitcoin.tip();
      tipHeight = tip.height;
      return tip;
    },
    block(blockRef) {
      report(`reading Bitcoin's block ${blockRef.height} of ${Math.max(tipHeight, blockRef.height)}`);
      return bitcoin.block(blockRef);
    },
    hashAt: (height) => bitcoin.hashAt(height),
    isSpent: (outpoint) => bitcoin.isSpent(outpoint),
    send: (transaction) => bitcoin.send(transaction),
    feeRate: (withinBlocks) => bitcoin.feeRate(withinBlocks),
    until: (signal) => withProgress(bitcoin.until(signal), log),
  };
}
