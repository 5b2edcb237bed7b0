/** The leader's work for the bridge, in rounds. It is a single loop, so that nothing else assigns numbers to credits. */
import { areEqual, type Bytes, EMPTY } from "@coracle/evm";
import type { Bitcoin, Place } from "../bitcoin/client.ts";
import { decodeTrail, encodeTrail, nextBlocks, startTrail, type Trail } from "../bitcoin/follow.ts";
import { recordNames } from "../records/names.ts";
import { Arrivals } from "./arrivals.ts";
import { type Context, commit } from "./context.ts";
import { Draft, totalsIn } from "./ledger.ts";
import { Payer } from "./payer.ts";
import { matchPayments } from "./payments.ts";
import { encodeNext, nextIndexed } from "./progress.ts";
import { addWithdrawal } from "./queue.ts";
import { takeBlock, undoAbove } from "./reading.ts";
import { upgradeRecords } from "./upgrade.ts";

/** The rollup's blocks, and the withdrawals, between two pauses. */
const BLOCKS_AT_ONCE = 250n;
const WITHDRAWALS_AT_ONCE = 25n;
/** A draft is recorded when it has this many changes, or covers this many blocks. */
const MAX_CHANGES = 1_000;
const MAX_BLOCKS = 10_000n;

export class Bridge {
  readonly #context: Context;
  readonly #confirmed: Source;
  readonly #arrivals: Arrivals;
  readonly #payer: Payer;

  constructor(context: Context) {
    this.#context = context;
    this.#confirmed = confirmed(context.bitcoin, context.confirmations);
    this.#arrivals = new Arrivals(context);
    this.#payer = new Payer(context);
  }

  /** Does what can be done now. Resolves with true if the next round need not wait. */
  async round(): Promise<boolean> {
    if (!totalsIn(this.#context.records).isCurrent) await upgradeRecords(this.#context);
    const trail = await this.#begin();
    // Payments on Bitcoin are matched with the withdrawals in the records, so those come first.
    while (await this.#indexWithdrawals());
    if (await this.#readBlock(trail)) return true;
    await this.#arrivals.update(trail[0]);
    await this.#payer.pay();
    return false;
  }

  /** Records the address together with the place from which Bitcoin is read, so that no deposit comes before it. */
  async #begin(): Promise<Trail> {
    const { records, wallet } = this.#context;
    const draft = new Draft(records);
    const address = Buffer.from(wallet.address);
    if (!areEqual(records.get(recordNames.bridgeAddress) ?? EMPTY, address))
      draft.set(recordNames.bridgeAddress, address);
    if (!records.get(recordNames.bridgeTrail))
      draft.set(recordNames.bridgeTrail, encodeTrail(await startTrail(this.#confirmed, Number.MAX_SAFE_INTEGER)));
    await commit(this.#context, draft);
    return decodeTrail(records.get(recordNames.bridgeTrail) as Bytes);
  }

  /** Copies the next withdrawals from the rollup's blocks to the records. Resolves with true if there may be more. */
  async #indexWithdrawals(): Promise<boolean> {
    const { records, rollup, wallet, pause } = this.#context;
    const [head, count, from] = [rollup.head(), rollup.count(), nextIndexed(records)];
    // Without new withdrawals, the cursor only keeps near the head, so that queries have few blocks to search.
    if (from.number === count && head - from.height < BLOCKS_AT_ONCE) return false;
    const draft = new Draft(records);
    let { number, height } = from;
    for (; number < count && height <= head && height - from.height < MAX_BLOCKS; height++) {
      if (draft.size >= MAX_CHANGES) break;
      if (height % BLOCKS_AT_ONCE === 0n) await pause();
      for (const withdrawal of rollup.withdrawalsAt(height)) {
        addWithdrawal(draft, { ...withdrawal, script: wallet.scriptOf(withdrawal.to) ?? EMPTY });
        number = withdrawal.number + 1n;
        if (number % WITHDRAWALS_AT_ONCE === 0n) await pause();
      }
    }
    // Withdrawals that were not found are in blocks that were deleted after they had ended.
    const isDone = number === count || height > head;
    draft.set(recordNames.nextIndexed, encodeNext(isDone ? { number: count, height: head + 1n } : { number, height }));
    if (isDone) matchPayments(draft);
    await commit(this.#context, draft);
    return !isDone;
  }

  /** Reads the next block that has enough confirmations, or undoes blocks. Resolves with false if there is nothing new. */
  async #readBlock(known: Trail): Promise<boolean> {
    const { records, wallet, pause, logger } = this.#context;
    const { undoneAbove, blocks, trail } = await nextBlocks(this.#confirmed, known, 1);
    if (undoneAbove === undefined && blocks.length === 0) return false;
    const draft = new Draft(records);
    if (undoneAbove !== undefined) {
      logger.warn("Bitcoin has undone blocks that counted as confirmed", { above: undoneAbove });
      await undoAbove(draft, undoneAbove, pause);
    }
    for (const block of blocks) await takeBlock(draft, block, wallet.script, pause);
    draft.set(recordNames.bridgeTrail, encodeTrail(trail));
    await commit(this.#context, draft);
    return true;
  }
}

type Source = Pick<Bitcoin, "tip" | "hashAt" | "block">;

/** Presents the node as if its newest blocks, which lack confirmations, did not exist. */
function confirmed(bitcoin: Bitcoin, confirmations: number): Source {
  const unconfirmed = confirmations - 1;
  const lastHeight = async () => (await bitcoin.tip()).height - unconfirmed;
  return {
    block: (place: Place) => bitcoin.block(place),
    async tip() {
      const tip = await bitcoin.tip();
      const height = Math.max(0, tip.height - unconfirmed);
      return { ...tip, height, hash: (await bitcoin.hashAt(height)) ?? tip.hash };
    },
    hashAt: async (height) => (height <= (await lastHeight()) || height === 0 ? bitcoin.hashAt(height) : undefined),
  };
}
