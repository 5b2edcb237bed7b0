/** When the test Ethereum makes blocks. With one in every second, empty ones would fill its volume within a year. */

/** Until then, clients that count confirmations get them at full speed. */
const IDLE_AFTER_INTERVALS = 300;
/** With intervals of a second, an idle chain has Ethereum's own pace. */
const IDLE_BLOCK_INTERVALS = 12;

/** Call the result once in each interval: it tells whether a block is due. A transaction never waits longer for that. */
export function blockSchedule(hasTransactions: () => boolean): () => boolean {
  let emptyIntervals = 0;
  return () => {
    emptyIntervals = hasTransactions() ? 0 : emptyIntervals + 1;
    return emptyIntervals <= IDLE_AFTER_INTERVALS || emptyIntervals % IDLE_BLOCK_INTERVALS === 0;
  };
}
