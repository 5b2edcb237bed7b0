/**
 * Rescans Bitcoin's blocks after an earlier version has led the bridge. That version's records can't tell a payout that
 * a reorganisation removed from one that was confirmed long ago, and paying again on a guess could pay twice.
 *
 * A rescan may take hours, so it runs in steps between the bridge's other work, and stores its findings in separate
 * records. When it has caught up, `reconcile.ts` corrects the bridge's records from them.
 *
 * @format mojave: A rescan across vaults
 * If the coins have moved to another vault, a rescan of Bitcoin also writes the records `rescanned-vault/`, and the
 * field `vault` in `rescanned-coin/` and `rescanned-spending/`.
 * @since 0.1.0: previews must not lead until the rescan ends. They know only the first vault. So withdrawals that a
 * later vault has paid would become due again, and deposits to a later vault would count as undone.
 */
import { areEqual, type Bytes, fromHex, toHex } from "@coracle/evm";
import { type BitcoinBlock, outpointOf, timeOf } from "../../bitcoin/block.ts";
import type { BlockRef } from "../../bitcoin/client.ts";
import { type BlockSource, decodeLocator, encodeLocator, nextBlocks } from "../../bitcoin/follow.ts";
import { recordNames } from "../../records/names.ts";
import type { Records } from "../../records/records.ts";
import { type BridgeContext, commit } from "../context.ts";
import { encodeUncredited, receivedIn } from "../deposits/deposits.ts";
import { sumOf } from "../ledger/coins.ts";
import { Draft, decodeJson, encodeJson, walk, type YieldNow } from "../ledger/draft.ts";
import { vaultMoveIn } from "../withdrawals/payout-tag.ts";
import { visitBlock } from "./connect-block.ts";
import { type RescannedSpend, reconcile } from "./reconcile.ts";

/** A vault is given by its script in hex. Undefined stands for the one with which the bridge began. */
interface RescannedCoin {
  readonly satoshis: string;
  readonly vault?: string;
}

interface RescannedMove {
  readonly height: number;
  readonly vault: string;
}

const RESCAN_PREFIX = "rescanned-";
const BLOCKS_AT_ONCE = 8;
const DELETED_AT_ONCE = 2_000;

export const isRescanning = (records: Records): boolean => records.get(recordNames.rescanLocator) !== undefined;

/** Schedules a rescan, unless one is under way or the bridge has never read Bitcoin. */
export async function beginRescan(draft: Draft, yieldNow: YieldNow): Promise<void> {
  const locator = draft.get(recordNames.bridgeLocator);
  if (!locator || isRescanning(draft)) return;
  await forgetAbove(draft, -1, yieldNow);
  draft.set(recordNames.rescanLocator, encodeLocator([decodeLocator(locator).at(-1) as BlockRef]));
}

/** Does the next step towards `lastRead`, the bridge's newest block. Resolves with false if there is none. */
export async function rescan(context: BridgeContext, bitcoin: BlockSource, lastRead: BlockRef): Promise<boolean> {
  const { records, record, wallet, yieldNow } = context;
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
  if (undoneAbove !== undefined) await forgetAbove(draft, undoneAbove, yieldNow);
  for (const block of blocks) await connectBlock(draft, block, wallet.script, yieldNow);
  draft.set(recordNames.rescanLocator, encodeLocator(locator));
  await commit(context, draft);
  return true;
}

/**
 * Follows the coins from vault to vault, as `connect-block.ts` does. Spent coins are kept, so that all records of a rescan
 * are undone by their height alone.
 */
function connectBlock(draft: Draft, block: BitcoinBlock, firstScript: Bytes, yieldNow: YieldNow): Promise<void> {
  const { height } = block;
  let vault = lastMove(draft)?.vault;
  let vaultScript = vault ? fromHex(vault) : firstScript;
  return visitBlock(block, yieldNow, (transaction) => {
    const { id, inputs, outputs, bytes } = transaction;
    const spent = inputs.flatMap((input) => {
      const coin = draft.get(recordNames.rescanned("coin", outpointOf(input)));
      return coin ? [decodeJson<RescannedCoin>(coin)] : [];
    });
    const spendsFromVault = spent.some((coin) => coin.vault === vault);
    const move = spendsFromVault ? vaultMoveIn(transaction) : undefined;
    if (move && !areEqual(move.script, vaultScript)) {
      [vault, vaultScript] = [toHex(move.script), move.script];
      draft.set(recordNames.rescanned("vault", String(height)), encodeJson({ height, vault } satisfies RescannedMove));
    }
    const received = receivedIn(transaction, vaultScript);
    for (const { outpoint, satoshis } of received)
      draft.set(recordNames.rescanned("coin", outpoint), encodeJson({ height, satoshis, vault }));
    if (spent.length === 0 && received.length > 0) {
      const deposit = encodeUncredited(transaction, sumOf(received), { height, time: timeOf(block) });
      draft.set(recordNames.rescanned("deposit", id), deposit);
    } else if (spendsFromVault && spent.length === inputs.length) {
      const total = spent.reduce((sum, { satoshis }) => sum + BigInt(satoshis), 0n);
      const fee = String(outputs.reduce((rest, { value }) => rest - value, total));
      const spending: RescannedSpend = { height, fee, raw: Buffer.from(bytes).toString("base64"), vault };
      draft.set(recordNames.rescanned("spending", id), encodeJson(spending));
    }
  });
}

const lastMove = (records: Records): RescannedMove | undefined =>
  Array.from(records.list(recordNames.rescanned("vault", "")), ([, value]) => decodeJson<RescannedMove>(value))
    .sort((a, b) => a.height - b.height)
    .at(-1);

const forgetAbove = (draft: Draft, height: number, yieldNow: YieldNow): Promise<void> =>
  walk({ records: draft, yieldNow }, RESCAN_PREFIX, (name, value) => {
    if (decodeJson<Pick<BlockRef, "height">>(value).height > height) draft.delete(name);
  });
