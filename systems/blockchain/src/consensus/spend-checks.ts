/** The checks of transactions that need the coins they spend. Scripts are checked elsewhere. */
import type { Block } from "../primitives/block.ts";
import type { Transaction } from "../primitives/transaction.ts";
import { sigOpCost } from "../script/sigops.ts";
import { ITEMS_PER_STEP, type Steps } from "../time-slices.ts";
import type { ChainNode } from "./difficulty.ts";
import { isMoney, MAX_BLOCK_SIG_OP_COST } from "./limits.ts";
import { locksAllow, relativeLocks } from "./locks.ts";
import type { Network } from "./params.ts";
import { type Rejection, rejection } from "./rejection.ts";
import { isActiveAt, scriptFlagsAt } from "./soft-forks.ts";
import { blockSubsidy } from "./subsidy.ts";

/** An output that is being spent. */
export interface SpentCoin {
  readonly value: number;
  readonly script: Buffer;
  /** The height of the block that created it. */
  readonly height: number;
  readonly isCoinbase: boolean;
}

const valueOut = (tx: Transaction): number => tx.outputs.reduce((sum, { value }) => sum + value, 0);

/**
 * Checks maturity and amounts. Returns the fee in satoshis, or what is wrong. `height` is that of the block that would
 * contain the transaction.
 */
export function checkSpend(
  network: Network,
  tx: Transaction,
  spent: readonly SpentCoin[],
  height: number,
): number | Rejection {
  let valueIn = 0;
  for (const coin of spent) {
    if (coin.isCoinbase && height - coin.height < network.coinbaseMaturity) {
      const detail = `tried to spend coinbase at depth ${height - coin.height}`;
      return rejection("bad-txns-premature-spend-of-coinbase", detail, "premature");
    }
    valueIn += coin.value;
    if (!isMoney(coin.value) || !isMoney(valueIn)) return rejection("bad-txns-inputvalues-outofrange");
  }
  const fee = valueIn - valueOut(tx);
  if (fee < 0) return rejection("bad-txns-in-belowout", `${valueIn} in, ${valueOut(tx)} out`);
  return isMoney(fee) ? fee : rejection("bad-txns-fee-outofrange");
}

/** Whether a transaction's relative lock times allow it in a block whose parent is `tip`. */
export const locksSatisfied = (tx: Transaction, spent: readonly SpentCoin[], tip: ChainNode): boolean =>
  locksAllow(
    relativeLocks(
      tx,
      spent.map((coin) => coin.height),
      tip,
    ),
    tip,
  );

export const scriptsOf = (spent: readonly SpentCoin[]): Buffer[] => spent.map(({ script }) => script);

/**
 * Checks what all transactions of a block spend, and the amount that its coinbase takes. `spent` has the outputs that
 * each transaction spends, in the order of its inputs; it is empty for the coinbase.
 *
 * A transaction that is only too early makes a block invalid for ever, unlike in the mempool.
 */
export function* checkBlockSpends(
  network: Network,
  block: Block,
  parent: ChainNode,
  spent: readonly (readonly SpentCoin[])[],
): Steps<Rejection | undefined> {
  const flags = scriptFlagsAt(network.softForks, parent.height + 1);
  let fees = 0;
  let sigOps = 0;
  for (const [i, tx] of block.transactions.entries()) {
    if (i % ITEMS_PER_STEP === 0) yield;
    const coins = spent[i] ?? [];
    const fee = i === 0 ? 0 : spendInBlock(network, tx, coins, parent);
    if (typeof fee !== "number") return { ...fee, blame: "consensus" };
    fees += fee;
    if (!isMoney(fees)) return rejection("bad-txns-accumulated-fee-outofrange");
    sigOps += sigOpCost(tx, scriptsOf(coins), flags);
    if (sigOps > MAX_BLOCK_SIG_OP_COST) return rejection("bad-blk-sigops", "too many signature operations");
  }
  const maxReward = fees + blockSubsidy(network, parent.height + 1);
  const coinbaseValue = valueOut(block.transactions[0] as Transaction);
  return coinbaseValue > maxReward
    ? rejection("bad-cb-amount", `coinbase takes ${coinbaseValue} of ${maxReward}`)
    : undefined;
}

function spendInBlock(
  network: Network,
  tx: Transaction,
  spent: readonly SpentCoin[],
  parent: ChainNode,
): number | Rejection {
  const fee = checkSpend(network, tx, spent, parent.height + 1);
  const hasLocks = isActiveAt(network.softForks, "csv", parent.height + 1);
  if (typeof fee !== "number" || !hasLocks || locksSatisfied(tx, spent, parent)) return fee;
  return rejection("bad-txns-nonfinal", "a relative lock time is not over");
}
