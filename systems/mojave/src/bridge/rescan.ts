/**
 * Rescans Bitcoin's blocks after an earlier version has led the bridge. That version's records can't tell a payout that
 * a reorganisation removed from one that was confirmed long ago, and paying again on a guess could pay twice.
 *
 * A rescan may take hours, so it runs in steps between the bridge's other work, and stores its findings in separate
 * records. When it has caught up, `reconcile.ts` corrects the bridge's records from them.
 */
import type { Bytes } from "@coracle/evm";
import { type BitcoinBlock, outpointOf, timeOf } from "../bitcoin/block.ts";
import type { BlockRef } from "../bitcoin/client.ts";
import { type BlockSource, decodeLocator, encodeLocator, nextBlocks } from "../bitcoin/follow.ts";
import { recordNames } from "../records/names.ts";
import type { Records } from "../records/records.ts";
import { sumOf } from "./coins.ts";
import { visitBlock } from "./connect-block.ts";
import { type BridgeContext, commit } from "./context.ts";
import { encodeUncredited, receivedIn } from "./deposits.ts";
import { Draft, decodeJson, encodeJson, type Pause, walk } from "./draft.ts";
import { type RescannedSpend, reconcile } from "./reconcile.ts";

const RESCAN_PREFIX = "rescanned-";
const BLOCKS_AT_ONCE = 8;
const DELETED_AT_ONCE = 2_000;

export const isRescanning = (records: Records): boolean => records.get(recordNames.rescanLocator) !== undefined;

/** Schedules a rescan, unless one is under way or the bridge has never read Bitcoin. */
export async function beginRescan(draft: Draft, pause: Pause): Promise<void> {
  const locator = draft.get(recordNames.bridgeLocator);
  if (!locator || isRescanning(draft)) return;
  await forgetAbove(draft, -1, pause);
  draft.set(recordNames.rescanLocator, encodeLocator([decodeLocator(locator).at(-1) as BlockRef]));
}

/** Does the next step towards `lastRead`, the bridge's newest block. Resolves with false if there is none. */
export async function rescan(context: BridgeContext, bitcoin: BlockSource, lastRead: BlockRef): Promise<boolean> {
  const { records, record, wallet, pause } = context;
  const storedLocator = records.get(recordNames.rescanLocator);
  if (!storedLocator) {
    const leftovers = [...records.list(RESCAN_PREFIX, { limit: DELETED_AT_ONCE })];
    if (leftovers.length > 0) await record(leftovers.map(([name]) => [name, undefined]));
    return leftovers.length > 0;
  }
  const progress = decodeLocator(storedLocator);
  if (progress[0].hash === lastRead.hash) {
    await reconcile(context);
    return true;
  }
  const count = Math.min(BLOCKS_AT_ONCE, lastRead.height - progress[0].height);
  const { undoneAbove, blocks, locator } = await nextBlocks(bitcoin, progress, count);
  if (undoneAbove === undefined && blocks.length === 0) return false;
  const draft = new Draft(records);
  if (undoneAbove !== undefined) await forgetAbove(draft, undoneAbove, pause);
  for (const block of blocks) await connectBlock(draft, block, wallet.script, pause);
  draft.set(recordNames.rescanLocator, encodeLocator(locator));
  await commit(context, draft);
  return true;
}

/** Spent coins are kept, so that all records of a rescan are undone by their height alone. */
function connectBlock(draft: Draft, block: BitcoinBlock, vaultScript: Bytes, pause: Pause): Promise<void> {
  const { height } = block;
  return visitBlock(block, pause, (transaction) => {
    const { id, inputs, outputs, bytes } = transaction;
    const spent = inputs.flatMap((input) => {
      const coin = draft.get(recordNames.rescanned("coin", outpointOf(input)));
      return coin ? [{ satoshis: BigInt(decodeJson<{ satoshis: string }>(coin).satoshis) }] : [];
    });
    const received = receivedIn(transaction, vaultScript);
    for (const { outpoint, satoshis } of received)
      draft.set(recordNames.rescanned("coin", outpoint), encodeJson({ height, satoshis }));
    if (spent.length === 0 && received.length > 0) {
      const deposit = encodeUncredited(transaction, sumOf(received), { height, time: timeOf(block) });
      draft.set(recordNames.rescanned("deposit", id), deposit);
    } else if (spent.length === inputs.length) {
      const fee = String(outputs.reduce((rest, { value }) => rest - value, sumOf(spent)));
      const spending: RescannedSpend = { height, fee, raw: Buffer.from(bytes).toString("base64") };
      draft.set(recordNames.rescanned("spending", id), encodeJson(spending));
    }
  });
}

const forgetAbove = (draft: Draft, height: number, pause: Pause): Promise<void> =>
  walk({ records: draft, pause }, RESCAN_PREFIX, (name, value) => {
    if (decodeJson<Pick<BlockRef, "height">>(value).height > height) draft.delete(name);
  });
