/** Lock times: absolute (BIP 113) and relative (BIP 68). */
import type { Transaction } from "../primitives/transaction.ts";
import {
  hasRelativeLocks,
  LOCK_TIME_THRESHOLD,
  SEQUENCE_DISABLED,
  SEQUENCE_IS_TIME,
  SEQUENCE_MASK,
} from "../script/checker.ts";
import { type ChainNode, medianTimePast } from "./difficulty.ts";

const FINAL_SEQUENCE = 0xffffffff;
const TIME_UNIT_SECONDS = 512;

/** Whether a transaction's lock time allows it in a block of this height whose parent has this median time. */
export function isFinal(tx: Transaction, height: number, medianTime: number): boolean {
  if (tx.lockTime === 0 || tx.lockTime < (tx.lockTime < LOCK_TIME_THRESHOLD ? height : medianTime)) return true;
  return tx.inputs.every(({ sequence }) => sequence === FINAL_SEQUENCE);
}

/** The last height and the last median time at which a transaction is still locked; -1 if it has no such lock. */
export interface RelativeLocks {
  readonly height: number;
  readonly time: number;
}

const noLocks: RelativeLocks = { height: -1, time: -1 };

function ancestorAt(node: ChainNode, height: number): ChainNode {
  const found = node.ancestor?.(height);
  if (found !== undefined) return found;
  let at = node;
  while (at.height > height && at.parent !== undefined) at = at.parent;
  return at;
}

/**
 * The relative locks that the sequence numbers of a transaction's inputs set.
 *
 * `coinHeights` are the heights of the blocks with the outputs that the inputs spend, in the order of the inputs. For
 * an output that isn't in a block yet, it is the height of the next block. `tip` is the parent of the block that would
 * contain the transaction.
 */
export function relativeLocks(tx: Transaction, coinHeights: readonly number[], tip: ChainNode): RelativeLocks {
  if (!hasRelativeLocks(tx)) return noLocks;
  let { height, time } = noLocks;
  tx.inputs.forEach(({ sequence }, i) => {
    if ((sequence & SEQUENCE_DISABLED) !== 0) return;
    const coinHeight = coinHeights[i] as number;
    const value = sequence & SEQUENCE_MASK;
    if ((sequence & SEQUENCE_IS_TIME) === 0) {
      height = Math.max(height, coinHeight + value - 1);
      return;
    }
    // The time counts from the earliest time that the output's block could have had: the median time of its parent.
    const since = medianTimePast(ancestorAt(tip, Math.max(coinHeight - 1, 0)));
    time = Math.max(time, since + value * TIME_UNIT_SECONDS - 1);
  });
  return { height, time };
}

/** Whether a block whose parent is `tip` may contain a transaction with these locks. */
export const locksAllow = (locks: RelativeLocks, tip: ChainNode): boolean =>
  locks.height < tip.height + 1 && (locks.time < 0 || locks.time < medianTimePast(tip));
