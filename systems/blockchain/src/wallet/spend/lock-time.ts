/**
 * Chooses the lock time of a payment, against fee sniping: it is valid only from the next block on, so that a miner
 * can't gain the fee by replacing the current tip. The rules are Bitcoin Core's.
 */
import type { SpendView } from "./spender.ts";

/** A tip older than this says that the node is behind, and a payment would show that to everyone. */
const OLDEST_TIP_SECONDS = 8 * 3600;
/** One payment of this many has a lower lock time, so that those of slow or offline signers don't stand out. */
const BACKDATE_ONE_IN = 10;
const MAX_BACKDATE_BLOCKS = 100;

export function defaultLockTime({ config, chainInfo }: Pick<SpendView, "config" | "chainInfo">): number {
  const { chain, now, random } = config;
  if (now() / 1000 - chain.tip().time > OLDEST_TIP_SECONDS) return 0;
  return random!(BACKDATE_ONE_IN) === 0
    ? Math.max(0, chainInfo.height - random!(MAX_BACKDATE_BLOCKS))
    : chainInfo.height;
}
