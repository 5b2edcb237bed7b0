/** The leader's task that makes a block every second, and fewer while the rollup is idle. */

import { pause } from "@coracle/base/async";
import { damageIn } from "@coracle/base/integrity";
import {
  addressOfKey,
  type Block,
  type Candidate,
  type ChainNode,
  EMPTY,
  EvmError,
  encodeBlock,
  hashHeader,
  toInteger,
} from "@coracle/evm";
import { templateOf } from "../data/blocks.ts";
import { messageOf } from "../errors.ts";
import { planBlock } from "../forced/inclusion.ts";
import { firstForced } from "../forced/queue.ts";
import { BlockTimer } from "../leader/block-timer.ts";
import type { ChainClock } from "../leader/clock.ts";
import { epochData } from "../leader/epoch.ts";
import type { IdleTracker } from "../leader/idle.ts";
import { accountAt } from "../leader/key-history.ts";
import { adoptNextKey, sealingOf } from "../leader/rotation.ts";
import { sealBlock } from "../leader/seal.ts";
import type { LeaderTask, Term } from "../leader/task.ts";
import { mintsDue } from "../records/mints.ts";
import { recordNames } from "../records/names.ts";
import type { Records } from "../records/records.ts";
import { whyStopped } from "../records/stop.ts";
import { ruleChangeDue } from "../rules/request.ts";
import { Throttle, waitingSizes } from "../settlement/backlog.ts";
import type { Sequencer } from "./open.ts";

/** Maximum size of a block's transactions. A block is one entry of the log, which is limited to 16 MiB. */
const MAX_BYTES = 4 << 20;
/** The share of the block time for executing transactions. Standbys must execute them too before the next block. */
const BUILD_SHARE = 0.4;
const HELD_POLL_MS = 100;

export interface BlockOptions {
  readonly sequencer: Pick<Sequencer, "node" | "addBlock"> & Partial<Pick<Sequencer, "gate">>;
  readonly blockMs: number;
  /** Default: this machine's clock. */
  readonly clock?: Pick<ChainClock, "next"> | undefined;
  /** Default: never idle. */
  readonly idleTracker?: Pick<IdleTracker, "idleMs"> | undefined;
}

export function createBlockProducer({ sequencer, blockMs, clock, idleTracker }: BlockOptions): LeaderTask {
  const blockTimer = new BlockTimer(sequencer.node.chain);
  const idleLeftMs = (term: Term) => (idleTracker?.idleMs(term.epoch) ?? 0) - blockTimer.sinceMs;
  const isHeld = (term: Term) => (sequencer.gate ? sequencer.gate.whyHeld() : whyStopped(term.records)) !== undefined;
  return {
    name: "blocks",
    isVital: true,
    async run(term) {
      const throttle = new Throttle();
      // After a failover, the next block comes when the last leader would have made it.
      for (let due = blockTimer.lastAt + blockMs; !term.signal.aborted;) {
        // Each round does one thing: wait until due, rotate the key, wait while paused, idle or held, or make a block.
        const now = performance.now();
        if (now < due) await pause(due - now, term.signal);
        else if (term.records.get(recordNames.nextKey) && !isHeld(term)) await adoptNextKey(term);
        else if (term.records.get(recordNames.pause)) await term.nextChange(blockMs);
        else if (idleLeftMs(term) > 0 && !hasWork(term.records, sequencer.node))
          await term.nextChange(Math.max(1, idleLeftMs(term)));
        else if (isHeld(term)) await pause(Math.min(blockMs, HELD_POLL_MS), term.signal);
        else {
          due = dueAfter(due, now, blockMs);
          const timestamp = await clock?.next();
          const maxBytes = Math.min(MAX_BYTES, throttle.allowance(term.records, now, waitingSizes(sequencer.node)));
          throttle.spend(await produceBlock(term, sequencer, { buildMs: blockMs * BUILD_SHARE, maxBytes, timestamp }));
        }
      }
    },
  };
}

/** Whether anybody waits for the next block: a sender, a depositor, or an operator. */
export const hasWork = (records: Records, node: ChainNode): boolean =>
  node.hasPending() ||
  mintsDue(records).length > 0 ||
  firstForced(records) !== undefined ||
  ruleChangeDue(node.chain, records) !== undefined ||
  toInteger(records.get(recordNames.batchWanted) ?? EMPTY) > node.chain.head.number;

/** When the next block is due. Makes up for a delay of up to a tenth of the block time; more would cause a burst. */
export const dueAfter = (due: number, begunAt: number, blockMs: number): number =>
  (begunAt - due > blockMs / 10 ? begunAt : due) + blockMs;

interface BlockLimits {
  readonly buildMs: number;
  readonly maxBytes: number;
  readonly timestamp: bigint | undefined;
}

async function produceBlock(
  term: Term,
  { node, addBlock }: BlockOptions["sequencer"],
  { buildMs, maxBytes, timestamp }: BlockLimits,
): Promise<Block> {
  const { chain, records, logger } = term;
  const { key, keyHistory } = sealingOf(term);
  const miner = keyHistory ? accountAt(keyHistory, chain.head.number + 1n) : addressOfKey(key);
  const end = performance.now() + buildMs;
  const template = {
    ...(timestamp !== undefined && { timestamp }),
    ...templateOf(chain.headHash, miner, epochData(term.epoch)),
    withdrawals: mintsDue(records),
    isTimeUp: () => performance.now() > end,
  };
  const ruleChange = ruleChangeDue(chain, records);
  let candidate: Candidate;
  try {
    candidate = node.build({ ...template, maxBytes, ...planBlock(node, records, term.epoch, template, ruleChange) });
  } catch (error) {
    if (damageIn(error) || (error instanceof EvmError && error.code === "unknown-rule")) throw error;
    // A single transaction must not stop the chain, so continue with an empty block.
    logger.error("the transactions that wait can't be executed; the block has none", { reason: messageOf(error) });
    const announcement = ruleChange && planBlock(node, records, term.epoch, template, ruleChange);
    candidate = node.build({ ...template, ...announcement, maxBytes: 0 });
  }
  const { block } = candidate;
  const seal = sealBlock(hashHeader(block.header), chain.forks.chainId, key, keyHistory);
  await addBlock(candidate, encodeBlock(block), seal);
  logger.info("block", {
    height: String(block.header.number),
    epoch: term.epoch,
    transactions: block.transactions.length,
  });
  return block;
}
