/**
 * Applies a Bitcoin block to the bridge's stored state, and rolls that back after a reorganisation. Coins are the
 * bridge's UTXOs, a vault is one of its addresses, and a move is a transaction that sends coins to the next vault. Each
 * payout's change is marked (as "anchor", and as "head" for a multisig), because the next payout must spend it.
 */
import { areEqual, type Bytes } from "@coracle/evm";
import {
  type BitcoinBlock,
  type BitcoinTransaction,
  eachTransaction,
  outpointOf,
  timeOf,
} from "../../bitcoin/block.ts";
import { recordNames } from "../../records/names.ts";
import { applyDeposit, receivedIn, undoDeposit } from "../deposits/deposits.ts";
import { applyRefund, undoRefunds } from "../deposits/refunds.ts";
import { applyUnswept, undoUnswept } from "../deposits/unswept.ts";
import { COINS, coinAt, decodeCoin, forgetSpent, putCoin, removeCoin, sumOf } from "../ledger/coins.ts";
import { type Draft, walk, type YieldNow } from "../ledger/draft.ts";
import { applySpend, undoSpend } from "../ledger/payments.ts";
import { dropPayout, markPending, payoutIn } from "../ledger/payout.ts";
import { extendsPayoutChain, isAt, lastChangeIn, rotatedScripts, undoVaults, type Vault } from "../ledger/vaults.ts";
import { reopenWithdrawal } from "../ledger/withdrawal-queue.ts";
import { vaultMoveIn } from "../withdrawals/payout-tag.ts";

/** The number of inputs and outputs to process before yielding to the event loop. */
const WORK_PER_SLICE = 500;

/** Calls `visit` for all transactions but the coinbase, whose coins can't be spent for 100 blocks. */
export async function visitBlock(
  block: BitcoinBlock,
  yieldNow: YieldNow,
  visit: (transaction: BitcoinTransaction) => void,
): Promise<void> {
  // Undefined at the first transaction, the coinbase.
  let work: number | undefined;
  for (const transaction of eachTransaction(block)) {
    if (work !== undefined) visit(transaction);
    work = (work ?? 0) + transaction.inputs.length + transaction.outputs.length;
    if (work < WORK_PER_SLICE) continue;
    work = 0;
    await yieldNow();
  }
}

/**
 * Applies the next confirmed block. The cost depends on the block's size, not on the number of the bridge's coins.
 * `firstScript` is the script of the bridge's first vault, and `vaults` are all of its setting.
 */
export async function connectBlock(
  draft: Draft,
  block: BitcoinBlock,
  firstScript: Bytes,
  yieldNow: YieldNow,
  vaults: readonly Vault[] = [],
): Promise<void> {
  const { height } = block;
  const formerScripts = [firstScript, ...rotatedScripts(draft)];
  let vaultScript = formerScripts.pop() as Bytes;
  forgetSpent(draft, height);
  const [coinbase] = eachTransaction(block);
  if (coinbase) applyUnswept(draft, coinbase, { height, isCoinbase: true, vaultScript, formerScripts, vaults });
  await visitBlock(block, yieldNow, (transaction) => {
    const spent = transaction.inputs.flatMap((input) => coinAt(draft, outpointOf(input)) ?? []);
    for (const coin of spent) putCoin(draft, { ...coin, spentAt: height });
    // Holders of an earlier vault's keys can spend what is left there, but that counts as neither a payout nor a move.
    const spendsFromVault = spent.some((coin) => isAt(coin, vaultScript, firstScript));
    const move = spendsFromVault ? vaultMoveIn(transaction) : undefined;
    const isHandover = move !== undefined && !areEqual(move.script, vaultScript);
    if (isHandover) {
      if (formerScripts.length === 0) draft.set(recordNames.firstForSigners, Buffer.from(String(move.firstWithdrawal)));
      formerScripts.push(vaultScript);
      vaultScript = move.script;
      draft.set(recordNames.vault(BigInt(height)), vaultScript);
    }
    const received = receivedIn(transaction, vaultScript);
    const changeOutpoint =
      spent.length > 0 && outpointOf({ txid: transaction.id, index: transaction.outputs.length - 1 });
    if (changeOutpoint && (isHandover || extendsPayoutChain(lastChangeIn(draft), spent)))
      draft.set(recordNames.head(BigInt(height)), Buffer.from(changeOutpoint));
    for (const coin of received)
      putCoin(draft, {
        ...coin,
        height,
        isAnchor: coin.outpoint === changeOutpoint,
        ...(formerScripts.length > 0 && { script: vaultScript }),
      });
    applyUnswept(draft, transaction, { height, isCoinbase: false, vaultScript, formerScripts, vaults });
    if (spendsFromVault) applyRefund(draft, transaction, height);
    if (spendsFromVault) applySpend(draft, { transaction, spent, height, vaultScript });
    else if (spent.length === 0 && received.length > 0)
      applyDeposit(draft, transaction, sumOf(received), { height, time: timeOf(block) });
  });
}

/**
 * Rolls back the confirmed blocks above this height after a deep reorganisation. Resolves with false if the coins did
 * not add up to the stored total, the only sign that an earlier version had already begun the rollback.
 */
export async function undoAbove(draft: Draft, height: number, yieldNow: YieldNow): Promise<boolean> {
  undoRefunds(draft, height);
  let uncounted = -draft.totals.held;
  await walk({ records: draft, yieldNow }, COINS, (name, value) => {
    const coin = decodeCoin(name, value);
    if (coin.spentAt === undefined) uncounted += coin.satoshis;
    if (coin.height > height) {
      removeCoin(draft, coin.outpoint);
      undoDeposit(draft, coin.outpoint.slice(0, 64));
    } else if ((coin.spentAt ?? 0) > height) putCoin(draft, { ...coin, spentAt: undefined });
  });
  undoVaults(draft, height);
  await undoUnswept(draft, height, yieldNow);
  const after = recordNames.mined(height + 1, "");
  for (const [name] of [...draft.list("mined/", { after })]) {
    draft.delete(name);
    undoPayout(draft, name.slice(after.length));
    await yieldNow();
  }
  draft.totals.held += uncounted;
  return uncounted === 0n;
}

/** A reorganised payout is usually mined again. So it is rebroadcast, if it pays any withdrawal. */
function undoPayout(draft: Draft, name: string): void {
  const payout = payoutIn(draft, name);
  if (!payout) return;
  undoSpend(draft, payout);
  for (const number of payout.numbers) reopenWithdrawal(draft, number);
  if (payout.numbers.length > 0) markPending(draft, name);
  else dropPayout(draft, name, payout.spends);
}
