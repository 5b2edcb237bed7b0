/**
 * The leader's bridge loop: mints coins for deposits and pays withdrawals. It is the only task that numbers mints. Each
 * step collects its changes in a write batch (`Draft`), and commits that to the replicated records.
 */

import { areEqual, type Bytes, EMPTY, toHex } from "@coracle/evm";
import type { BlockRef } from "../bitcoin/client.ts";
import { BitcoinError, isPruned } from "../bitcoin/errors.ts";
import {
  type BlockLocator,
  type BlockSource,
  confirmed,
  decodeLocator,
  encodeLocator,
  heightAt,
  nextBlocks,
  startLocator,
} from "../bitcoin/follow.ts";
import { MojaveError } from "../errors.ts";
import { activationIn } from "../records/activation.ts";
import { recordNames } from "../records/names.ts";
import { announceChecks } from "./blocks/announce.ts";
import { connectBlock, undoAbove } from "./blocks/connect-block.ts";
import { RecentBlocks } from "./blocks/recent-blocks.ts";
import { beginRescan, rescan } from "./blocks/rescan.ts";
import { upgradeRecords } from "./blocks/upgrade.ts";
import { type BridgeContext, commit, vaultsOf } from "./context.ts";
import { encodeCursor, nextIndexed } from "./ledger/cursors.ts";
import { Draft, totalsIn } from "./ledger/draft.ts";
import { matchPayments } from "./ledger/payments.ts";
import { activeScript, vaultWith } from "./ledger/vaults.ts";
import { addWithdrawal, outcomeOf } from "./ledger/withdrawal-queue.ts";
import { Payer } from "./payouts/payer.ts";
import { problemChange, report } from "./problems.ts";
import { Refunder } from "./sweeps/refunder.ts";
import { Sweeper } from "./sweeps/sweeper.ts";

/** The number of rollup blocks, and of withdrawals, to index before yielding to the event loop. */
const BLOCKS_AT_ONCE = 250n;
const WITHDRAWALS_AT_ONCE = 25n;
/** A draft is recorded when it has this many changes, or covers this many blocks. */
const MAX_CHANGES = 1_000;
const MAX_BLOCKS = 10_000n;
/** Allows for the times of Bitcoin's blocks, which may be wrong by hours, and for a sequencer's clock. */
const START_MARGIN_SECONDS = 86_400;

const NO_CHECKS =
  "it has no address and credits nothing until the checks are on, because its signers require them. Set BITCOIN_CHECKS=true";

export class Bridge {
  readonly #context: BridgeContext;
  readonly #confirmed: BlockSource;
  readonly #recentBlocks: RecentBlocks;
  readonly #payer: Payer;
  readonly #refunder: Refunder;
  readonly #sweeper: Sweeper;
  /** The last block read when the rescan failed on the Bitcoin node. It is retried once there is a newer block. */
  #rescanRefusedAt: string | undefined;

  constructor(context: BridgeContext) {
    this.#context = context;
    this.#confirmed = confirmed(context.bitcoin, context.confirmations);
    this.#recentBlocks = new RecentBlocks(context);
    this.#payer = new Payer(context, this.#recentBlocks);
    this.#refunder = new Refunder(context, this.#recentBlocks);
    this.#sweeper = new Sweeper(context, this.#recentBlocks);
  }

  /** Does what can be done now. Resolves with true if the next round need not wait. */
  async round(): Promise<boolean> {
    // On an old disk, it would number mints differently from the blocks that a restore adds, and see a false shortfall.
    if (this.#context.isHeld?.() && !this.#context.isAwaited?.()) return false;
    if (!totalsIn(this.#context.records).isCurrent) await upgradeRecords(this.#context);
    const locator = await this.#begin();
    const lackedChecks = this.#lacksChecks;
    await announceChecks(this.#context);
    await report(this.#context, "checks", this.#lacksChecks ? NO_CHECKS : undefined);
    // Once the activation message is recorded, the next round gives out the address.
    if (lackedChecks) return !this.#lacksChecks || this.#rescan(locator[0]);
    // Payments on Bitcoin are matched with the withdrawals in the records, so those come first.
    while (await this.#indexWithdrawals());
    if (await this.#readBlock(locator)) return true;
    if (await this.#isNodeBehind(locator[0])) return false;
    await report(this.#context, "rebuilt", undefined);
    await this.#recentBlocks.update(locator[0]);
    if (this.#context.isHeld?.()) return false;
    if (await this.#awaitsUpgrade()) return this.#rescan(locator[0]);
    if (!(await this.#refunder.round())) await this.#payer.pay();
    return (await this.#sweeper.round()) || this.#rescan(locator[0]);
  }

  /** Whether signers require nodes to validate blocks against Bitcoin ("the checks"), and that is not activated yet. */
  get #lacksChecks(): boolean {
    return this.#context.requiresChecks === true && !activationIn(this.#context.records);
  }

  /** Whether the Bitcoin node lacks blocks that the bridge has read. It would report their coins as spent. */
  async #isNodeBehind(lastRead: BlockRef): Promise<boolean> {
    const isBehind = (await this.#context.bitcoin.tip()).height < lastRead.height;
    const problem = `the Bitcoin node lacks block ${lastRead.height}, which the bridge has read. Transfers wait until it has caught up`;
    await report(this.#context, "behind", isBehind ? problem : undefined);
    return isBehind;
  }

  /** Whether a standby runs the first version, which can misread this version's payouts and would then pay again. */
  async #awaitsUpgrade(): Promise<boolean> {
    const isMixed = this.#context.hasOlderStandby?.() ?? false;
    const problem = "they wait until all sequencers are upgraded, because the first version could pay them twice";
    await report(this.#context, "upgrade", isMixed ? problem : undefined);
    return isMixed;
  }

  /** If the Bitcoin node lacks old blocks, only the rescan stops. */
  async #rescan(lastRead: BlockRef): Promise<boolean> {
    if (this.#rescanRefusedAt === lastRead.hash) return false;
    try {
      const hasWorked = await rescan(this.#context, this.#confirmed, lastRead);
      await report(this.#context, "rescan", undefined);
      return hasWorked;
    } catch (error) {
      if (!(error instanceof BitcoinError && error.kind === "error")) throw error;
      this.#rescanRefusedAt = lastRead.hash;
      const problem = `the payouts of an earlier version can't be checked: ${error.message}. Set BITCOIN_URL to a node with all blocks since the bridge began`;
      await report(this.#context, "rescan", problem);
      return false;
    }
  }

  /** Stores the deposit address and the first Bitcoin block to read in one write, so that no deposit is missed. */
  async #begin(): Promise<BlockLocator> {
    const { records, wallet, vaults } = this.#context;
    // Records that were rebuilt from Bitcoin know the first vault only from the activation message.
    const announced = activationIn(records)?.script;
    if (announced !== undefined && announced !== toHex(wallet.script))
      throw new MojaveError(
        "config",
        `The bridge began with another vault, whose script is ${announced}. Set CUSTODY to the text that you kept with the signers' keys.`,
      );
    const draft = new Draft(records);
    const vaultScript = activeScript(records, wallet.script);
    const address = areEqual(vaultScript, wallet.script)
      ? wallet.address
      : vaultWith(vaults?.list ?? [], vaultScript)?.address;
    if (address === undefined || this.#lacksChecks) draft.delete(recordNames.bridgeAddress);
    else if (!areEqual(records.get(recordNames.bridgeAddress) ?? EMPTY, Buffer.from(address)))
      draft.set(recordNames.bridgeAddress, Buffer.from(address));
    if (!records.get(recordNames.bridgeLocator))
      draft.set(
        recordNames.bridgeLocator,
        encodeLocator(await startLocator(this.#confirmed, await this.#startHeight())),
      );
    await commit(this.#context, draft);
    return decodeLocator(records.get(recordNames.bridgeLocator) as Bytes);
  }

  /** Starting at Bitcoin's tip would miss deposits if these records are from a backup that predates the address. */
  async #startHeight(): Promise<number> {
    const { rollup, startHeight, vaults } = this.#context;
    // Otherwise the bridge would start reading before the signers, and might disagree on the oldest coin.
    if (vaults && (startHeight ?? 0) > (await this.#confirmed.tip()).height + 1)
      throw new MojaveError("refused", `The bridge begins once Bitcoin has confirmed the blocks below ${startHeight}.`);
    // The start is stored for good, so a setting that is too low could not be corrected afterwards.
    if (!vaults && startHeight !== undefined) {
      const { pruneHeight = 0 } = await this.#confirmed.tip();
      if (startHeight < pruneHeight) throw prunedStart(pruneHeight);
    }
    try {
      return startHeight ?? (await heightAt(this.#confirmed, rollup.oldestTime() - START_MARGIN_SECONDS));
    } catch (cause) {
      if (!isPruned(cause)) throw cause;
      const { pruneHeight } = await this.#confirmed.tip();
      throw pruneHeight === undefined ? cause : prunedStart(pruneHeight, { cause });
    }
  }

  /** Copies the next withdrawals from the rollup's blocks to the records. Resolves with true if there may be more. */
  async #indexWithdrawals(): Promise<boolean> {
    const { records, rollup, wallet, yieldNow } = this.#context;
    const [head, count, from] = [rollup.head(), rollup.count(), nextIndexed(records)];
    // Without new withdrawals, advance the cursor only now and then, so that queries have few blocks to search.
    if (from.number === count && head - from.height < BLOCKS_AT_ONCE) return false;
    const draft = new Draft(records);
    let { number, height } = from;
    for (; number < count && height <= head && height - from.height < MAX_BLOCKS; height++) {
      if (draft.size >= MAX_CHANGES) break;
      if (height % BLOCKS_AT_ONCE === 0n) await yieldNow();
      for (const withdrawal of rollup.withdrawalsAt(height)) {
        reportPrunedWithdrawals(draft, number, withdrawal.number);
        addWithdrawal(draft, { ...withdrawal, script: wallet.scriptOf(withdrawal.to) ?? EMPTY });
        number = withdrawal.number + 1n;
        if (number % WITHDRAWALS_AT_ONCE === 0n) await yieldNow();
      }
    }
    const isDone = number === count || height > head;
    if (isDone) reportPrunedWithdrawals(draft, number, count);
    draft.set(
      recordNames.nextIndexed,
      encodeCursor(isDone ? { number: count, height: head + 1n } : { number, height }),
    );
    if (isDone) matchPayments(draft);
    await commit(this.#context, draft);
    return !isDone;
  }

  /** Reads the next block that has enough confirmations, or undoes blocks. Resolves with false if there is nothing new. */
  async #readBlock(savedLocator: BlockLocator): Promise<boolean> {
    const { records, wallet, yieldNow, logger } = this.#context;
    const { undoneAbove, blocks, locator } = await nextBlocks(this.#confirmed, savedLocator, 1);
    if (undoneAbove === undefined && blocks.length === 0) return false;
    const draft = new Draft(records);
    if (undoneAbove !== undefined) {
      logger.warn("a Bitcoin reorg has undone blocks that counted as confirmed", { above: undoneAbove });
      if (!(await undoAbove(draft, undoneAbove, yieldNow))) await beginRescan(draft, yieldNow);
    }
    for (const block of blocks) await connectBlock(draft, block, wallet.script, yieldNow, vaultsOf(this.#context));
    draft.set(recordNames.bridgeLocator, encodeLocator(locator));
    await commit(this.#context, draft);
    return true;
  }
}

const prunedStart = (pruneHeight: number, options?: ErrorOptions): MojaveError =>
  new MojaveError(
    "config",
    `The Bitcoin node has pruned the blocks below ${pruneHeight}, and the bridge would begin among them. Use a node that has them, or set BRIDGE_START_HEIGHT to ${pruneHeight} or more, but before the first deposit.`,
    options,
  );

/** Reports a problem if a withdrawal in [`first`, `end`), whose blocks are pruned, was neither paid nor refunded. */
function reportPrunedWithdrawals(draft: Draft, first: bigint, end: bigint): void {
  for (let number = first; number < end; number++) {
    const problem = `number ${number} has not ended, and its block is pruned. It must be paid by hand`;
    if (!outcomeOf(draft, number)) draft.set(...problemChange(draft, "missing", problem));
  }
}
