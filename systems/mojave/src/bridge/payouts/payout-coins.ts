/** The coins of the next payout, and whether a transaction that the records lack spends them. */
import { parseOutpoint, readTransaction } from "../../bitcoin/block.ts";
import { recordNames } from "../../records/names.ts";
import type { Records } from "../../records/records.ts";
import type { RecentBlocks } from "../blocks/recent-blocks.ts";
import type { BridgeContext } from "../context.ts";
import { anchorsFirst, type Coin, type CoinOrder, unspentCoins, withFormerLargest } from "../ledger/coins.ts";
import { lastPayout, payoutIn } from "../ledger/payout.ts";
import { lastChangeIn, type Vault, type VaultCoinOrder, vaultCoinOrder } from "../ledger/vaults.ts";
import { report } from "../problems.ts";
import { payoutTagIn } from "../withdrawals/payout-tag.ts";

/** Maximum number of concurrent `gettxout` calls. */
const COINS_AT_ONCE = 16;
/** See `withFormerLargest`. Each such coin adds an input's fee to the first payout after an upgrade. */
const MAX_FORMER_LARGEST = 4;

export class PayoutCoins {
  readonly #context: BridgeContext;
  readonly #recentBlocks: Pick<RecentBlocks, "isSpent">;
  /** Whether this leader has verified once that none of the coins that it would use is spent. */
  #hasCheckedCoins = false;

  constructor(context: BridgeContext, recentBlocks: Pick<RecentBlocks, "isSpent">) {
    this.#context = context;
    this.#recentBlocks = recentBlocks;
  }

  async order(records: Records, { quorum, script: vaultScript }: Vault): Promise<VaultCoinOrder> {
    const { wallet, maxInputs, yieldNow } = this.#context;
    if (quorum)
      return vaultCoinOrder(
        { coins: await unspentCoins(records, yieldNow), vaultScript, head: lastChangeIn(records) },
        wallet.script,
      );
    const order = await anchorsFirst(records, yieldNow);
    const required = Math.min(maxInputs, order.required + MAX_FORMER_LARGEST);
    return { ...(followsEarlierVersion(records) ? withFormerLargest(order, required) : order), unmoved: [] };
  }

  /**
   * The first coin that an unknown transaction spends. After a restore, a payout that the records lack may still be
   * unconfirmed. It spends the anchor, unless an earlier version made it. The records can't show whether such a version
   * led after the backup, so each new leader first checks up to `maxInputs` coins.
   */
  async firstSpent({ coins, required }: CoinOrder): Promise<Coin | undefined> {
    const { records, bitcoin, maxInputs } = this.#context;
    const isAnchorEnough = this.#hasCheckedCoins && coins[0]?.isAnchor && !followsEarlierVersion(records);
    const toCheck = coins.slice(0, isAnchorEnough ? required : maxInputs);
    for (let first = 0; first < toCheck.length; first += COINS_AT_ONCE) {
      const chunk = toCheck.slice(first, first + COINS_AT_ONCE);
      const spent = await Promise.all(chunk.map(({ outpoint }) => bitcoin.isSpent(parseOutpoint(outpoint))));
      if (spent.includes(true)) return chunk[spent.indexOf(true)];
    }
    this.#hasCheckedCoins = true;
    return undefined;
  }

  /**
   * Whether to wait for a payout that the records lack. Nobody bumps its fee, so if it is not mined and the next payout
   * is sure to conflict with it, the next one goes ahead instead.
   */
  async awaitsUnknownPayout({ coins, required }: CoinOrder, spent: Coin | undefined): Promise<boolean> {
    const isMined = spent !== undefined && this.#recentBlocks.isSpent(spent.outpoint);
    const isSureToConflict =
      !spent || (coins.indexOf(spent) < required && !followsEarlierVersion(this.#context.records));
    const problem = `they wait for a transaction that the records lack, as after a restore. It spends ${spent?.outpoint}, and is in no block yet`;
    await report(this.#context, "payout", isMined || isSureToConflict ? undefined : problem);
    return isMined || !isSureToConflict;
  }
}

/** Whether an earlier version made the last payout. A restore may then have lost another of that version's payouts. */
function followsEarlierVersion(records: Records): boolean {
  const last = payoutIn(records, recordNames.payout(lastPayout(records)));
  return last ? !payoutTagIn(readTransaction(last.transaction)) : records.get(recordNames.bridgeUpgraded) !== undefined;
}
