/** The leader's task that reads forced transactions from Bitcoin and queues them for inclusion in the next blocks. */

import { setImmediate } from "node:timers/promises";
import { pause } from "@coracle/base/async";
import type { Bitcoin } from "../bitcoin/client.ts";
import {
  type BlockSource,
  confirmed,
  decodeLocator,
  encodeLocator,
  nextBlocks,
  startLocator,
} from "../bitcoin/follow.ts";
import { Draft, type YieldNow } from "../bridge/ledger/draft.ts";
import { messageOf } from "../errors.ts";
import type { BitcoinGate } from "../leader/gate.ts";
import type { LeaderTask, Term } from "../leader/task.ts";
import { activationIn } from "../records/activation.ts";
import { nextMintNumber, unusedMintNumber } from "../records/mints.ts";
import { recordNames } from "../records/names.ts";
import { onSameChain } from "../settlement/same-chain.ts";
import { addForced, findForced, undoForced } from "./queue.ts";
import { awaitsBridge, noteTakeovers, recordReplacement } from "./takeovers.ts";

export interface ReadContext extends Pick<Term, "records" | "record"> {
  readonly bitcoin: BlockSource;
  readonly chainId: bigint;
  readonly yieldNow: YieldNow;
}

/** Reads the next confirmed block, or undoes blocks. Resolves with false if there is nothing to do. */
export async function readForced({ records, record, bitcoin, chainId, yieldNow }: ReadContext): Promise<boolean> {
  const activation = activationIn(records);
  const savedLocator = records.get(recordNames.forcedLocator);
  // No block may name a transaction before the activation message is in the chain.
  if (!activation || (!savedLocator && nextMintNumber(records) < unusedMintNumber(records))) return false;
  const source = confirmed(bitcoin, activation.confirmations);
  const step = await nextBlocks(
    source,
    savedLocator ? decodeLocator(savedLocator) : await startLocator(source, activation.from),
    1,
  );
  if (step.undoneAbove === undefined && step.blocks.length === 0) return false;
  const draft = new Draft(records);
  if (step.undoneAbove !== undefined) await undoForced(draft, step.undoneAbove, yieldNow);
  for (const block of step.blocks)
    if (block.height >= activation.from) addForced(draft, block, await findForced(block, chainId, yieldNow));
  noteTakeovers(draft, step, chainId);
  await record([...draft.drainChanges(), [recordNames.forcedLocator, encodeLocator(step.locator)]]);
  return true;
}

/** Reads all new blocks, and tells the gate once it is known whether signers have deposed these sequencers. */
export async function readToTip(context: ReadContext, gate: BitcoinGate | undefined): Promise<void> {
  const { records } = context;
  while (await readForced(context));
  const isJudged = !awaitsBridge(records);
  await recordReplacement(context);
  if (isJudged) gate?.hasRead("takeovers");
  else gate?.cannotRead("takeovers", "Bitcoin has a takeover, and the bridge has not read that far yet.");
}

/** Runs beside the bridge, so that no trouble with payouts makes the sequencers miss a deadline. */
export const createForcedTask = (
  anyChainBitcoin: Bitcoin,
  everyMs = 5_000,
  gate?: BitcoinGate,
  findLag?: () => Promise<string | undefined>,
): LeaderTask => ({
  name: "forced transactions",
  isVital: false,
  async run(term, onWorking) {
    const { records, record, chain, signal } = term;
    const context: ReadContext = {
      records,
      record,
      bitcoin: onSameChain(anyChainBitcoin, term),
      chainId: chain.reader.chainId,
      yieldNow: () => setImmediate(undefined, { signal }),
    };
    try {
      for (; !signal.aborted; await pause(everyMs, signal)) {
        // The tip of a node that is behind may be below a takeover.
        const lag = gate && !gate.isOpen && (await findLag?.().catch(messageOf));
        await readToTip(context, lag ? undefined : gate);
        onWorking?.();
      }
    } catch (error) {
      if (signal.aborted) return;
      gate?.cannotRead("takeovers", messageOf(error));
      throw error;
    }
  },
});
