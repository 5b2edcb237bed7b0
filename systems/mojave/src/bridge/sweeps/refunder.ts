/** Refunds deposits without an account from the reserves (`refunds.ts`), one at a time, between two payouts. */

import { parseOutpoint, readTransaction } from "../../bitcoin/block.ts";
import { CONFIRMATION_TARGET, isOverdue, type Wait, waitFor } from "../../fees/wait.ts";
import type { RecentBlocks } from "../blocks/recent-blocks.ts";
import { type BridgeContext, vaultsOf } from "../context.ts";
import { uncreditedDeposit } from "../deposits/deposits.ts";
import { refundedBy, refundOrders } from "../deposits/refunds.ts";
import { pendingPayouts } from "../ledger/payout.ts";
import { activeScript, vaultWith } from "../ledger/vaults.ts";
import { PayoutCoins } from "../payouts/payout-coins.ts";
import { report } from "../problems.ts";
import { hasShortfall } from "../shortfall.ts";
import { bid } from "./bid.ts";
import { planDepositRefund } from "./sweep-plan.ts";

interface Order {
  readonly id: string;
  readonly address: string;
  readonly satoshis: bigint;
}

const TOO_COSTLY =
  "the fee would take more than half of it, or one transaction can't spend enough of the bridge's coins";

export class Refunder {
  readonly #context: BridgeContext;
  readonly #recentBlocks: Pick<RecentBlocks, "isSpent" | "tip">;
  /** Bitcoin's tip and the orders at the last attempt, and its result. */
  #last: { readonly key: string; readonly isUnderWay: boolean } | undefined;
  #wait: Wait | undefined;

  constructor(context: BridgeContext, recentBlocks: Pick<RecentBlocks, "isSpent" | "tip">) {
    this.#context = context;
    this.#recentBlocks = recentBlocks;
  }

  /**
   * Call this only when all blocks of Bitcoin have been read. Resolves with true while payouts should wait for a refund.
   * That only spares fees: a payout would conflict with the refund, which is safe.
   */
  async round(): Promise<boolean> {
    const { records } = this.#context;
    const orders = [...refundOrders(records)].flatMap(([id, address]) => {
      const deposit = uncreditedDeposit(records, "unnamed", id);
      return deposit ? [{ id, address, satoshis: BigInt(deposit.satoshis) }] : [];
    });
    if (orders.length === 0) await report(this.#context, "refund", undefined);
    if (orders.length === 0 || pendingPayouts(records).length > 0 || hasShortfall(records)) return false;
    const key = [this.#recentBlocks.tip.hash, ...orders.map(({ id, address }) => id + address)].join();
    if (this.#last?.key !== key) this.#last = { key, isUnderWay: await this.#refundOne(orders) };
    return this.#last.isUnderWay;
  }

  async #refundOne(orders: readonly Order[]): Promise<boolean> {
    const { records, wallet, bitcoin, maxInputs } = this.#context;
    const vaults = vaultsOf(this.#context);
    const vault = vaultWith(vaults, activeScript(records, wallet.script));
    const coinOrder = vault && (await new PayoutCoins(this.#context, this.#recentBlocks).order(records, vault));
    const head = coinOrder?.coins[0]?.outpoint;
    if (!vault || !coinOrder || !head || this.#recentBlocks.isSpent(head)) return false;
    const entry = await bitcoin.mempoolSpender(parseOutpoint(head));
    const sent = entry && refundedBy(readTransaction(entry.raw));
    const market = await bitcoin.feeMarket(CONFIRMATION_TARGET);
    let problem: string | undefined;
    let isUnderWay = false;
    // What is in the mempool is replaced only by another version of itself.
    for (const order of orders.filter(({ id }) => !entry || id === sent)) {
      const script = wallet.scriptOf(order.address);
      const setback = await bid(this.#context, {
        ...{ market, entry, proposal: { kind: "refund", coin: order.id } },
        planAt: (feeRate) =>
          script && planDepositRefund({ ...coinOrder, vaults, vault, feeRate, maxInputs }, order, script),
      });
      if (setback) {
        problem ??= `${order.id} is not refunded: ${setback.cause === "fee" ? TOO_COSTLY : setback.text}`;
        continue;
      }
      this.#wait = waitFor(this.#wait, head, this.#recentBlocks.tip.height);
      isUnderWay = !isOverdue(this.#wait, this.#recentBlocks.tip.height);
      if (!isUnderWay) problem ??= `${order.id} is not refunded: miners leave its transaction out`;
      break;
    }
    await report(this.#context, "refund", problem);
    return isUnderWay;
  }
}
