/**
 * Moves coins to the bridge's newest address (vault) after its keys have changed: the bridge's own UTXOs, and deposits
 * that still arrive at an old address. The leader runs this.
 */

import { btc } from "@coracle/bridge";
import { areEqual } from "@coracle/evm";
import { WEI_PER_SATOSHI } from "../records/mints.ts";
import { numberOf } from "../records/names.ts";
import type { Records } from "../records/records.ts";
import type { BridgeContext } from "./context.ts";
import { legacyCursorIn, nextIndexed } from "./cursors.ts";
import { totalsIn } from "./draft.ts";
import { pendingLateDeposits } from "./late-deposits.ts";
import { scannedHeight } from "./payout.ts";
import { report } from "./problems.ts";
import { isRescanning } from "./rescan.ts";
import { TransactionSigner } from "./transaction-signer.ts";
import { planForward, planVaultMove, type VaultMove } from "./vault-moves.ts";
import { activeScript, rotatedScripts, type Vault, type VaultCoinOrder, type Vaults, vaultWith } from "./vaults.ts";

/** Maximum number of late deposits to forward per Bitcoin block. */
const MAX_FORWARDS = 8;
/** Bitcoin's reasons for refusing a transaction because another version is in the mempool or in a recent block. */
const HAS_OTHER_VERSION = /missing|insufficient fee|txn-mempool-conflict/;
/** Coins split between two vaults stop payouts. So the first move waits for a surplus of twice the total fees. */
const FEE_MARGIN = 2n;

export class VaultMover {
  readonly #context: BridgeContext;
  readonly #vaults: Vaults["list"];
  readonly signer: TransactionSigner;
  readonly #forwardSigner: TransactionSigner;
  /** The Bitcoin heights at which there was last nothing to move, and nothing to forward. */
  #moveCheckHeight: number | undefined;
  #forwardCheckHeight: number | undefined;
  /** By outpoint, the late deposits whose last forward was refused. `problem` is set if Bitcoin refused it. */
  readonly #refusals = new Map<string, { readonly height: number; readonly problem?: string }>();

  constructor(context: BridgeContext, vaults: Vaults["list"]) {
    this.#context = context;
    this.#vaults = vaults;
    this.signer = new TransactionSigner(context, "move");
    this.#forwardSigner = new TransactionSigner(context, "forward");
  }

  /** A cheap test of whether a move may be needed. */
  isDue(): boolean {
    return (
      this.#vaults.length > 1 && this.#moveCheckHeight !== scannedHeight(this.#context.records) && this.signer.isDue()
    );
  }

  /** The next move, if one is needed and can be made. The caller gets it signed, records it and sends it. */
  async next(order: VaultCoinOrder, feeRate: number): Promise<VaultMove | undefined> {
    const { move, problem } = this.plan(order, feeRate);
    if (move) return move;
    this.#moveCheckHeight = scannedHeight(this.#context.records);
    await report(this.#context, "move", problem);
    return undefined;
  }

  get #target(): Vault {
    return this.#vaults.at(-1) as Vault;
  }

  /** The move, or the problem that delays it, or neither if none is needed. */
  plan(order: VaultCoinOrder, feeRate: number): { readonly move?: VaultMove; readonly problem?: string } {
    const { records, wallet, maxInputs } = this.#context;
    const vaultScript = activeScript(records, wallet.script);
    const isFirstMove = !areEqual(vaultScript, this.#target.script);
    if (!isFirstMove && order.unmoved.length === 0) return {};
    const firstWithdrawal = vaultWith(this.#vaults, vaultScript)?.quorum ? 0n : firstUnstartedWithdrawal(records);
    const waitUntil = `the coins wait to move to ${this.#target.address} until`;
    if (firstWithdrawal === undefined)
      return { problem: `${waitUntil} the withdrawals that the sequencers' key has begun to pay have ended` };
    const move = planVaultMove({ ...order, vaults: this.#vaults, vaultScript, feeRate, maxInputs, firstWithdrawal });
    const donation = `a deposit to ${vaultWith(this.#vaults, vaultScript)?.address} for the address of the withdrawal contract`;
    if (!move) return { problem: `${waitUntil} ${donation} pays for that` };
    const { held, owed } = totalsIn(records);
    const shortfall = (isFirstMove ? FEE_MARGIN * move.totalFee : move.fee) - (held - owed);
    if (shortfall <= 0n) return { move };
    return { problem: `${waitUntil} ${donation} brings ${btc(shortfall * WEI_PER_SATOSHI)} for the fees` };
  }

  /**
   * Forwards late deposits at the current fee rate, once per Bitcoin block. Nothing is recorded: each version spends
   * the same coin for the same account, so it does not matter which is confirmed.
   */
  async forward(feeRate: () => Promise<number>): Promise<void> {
    const { records, bitcoin } = this.#context;
    const height = scannedHeight(records);
    if (this.#forwardCheckHeight === height || rotatedScripts(records).length === 0 || !this.#forwardSigner.isDue())
      return;
    const rate = await feeRate();
    let isDone = true;
    for (const { coin, planned } of await this.#nextForwards(rate)) {
      const transaction = await this.#forwardSigner.sign(planned, {
        kind: "forward",
        numbers: [],
        coin,
        feeRate: rate,
      });
      if (!transaction) {
        this.#refusals.set(coin, { height });
        isDone = false;
        continue;
      }
      const reason = await bitcoin.send(transaction);
      if (reason === undefined || HAS_OTHER_VERSION.test(reason)) this.#refusals.delete(coin);
      else this.#refusals.set(coin, { height, problem: `Bitcoin refuses to forward ${coin}: ${reason}` });
    }
    if (!isDone) return;
    this.#forwardCheckHeight = height;
    await this.#forwardSigner.clear();
    await report(this.#context, "forward", [...this.#refusals.values()].find(({ problem }) => problem)?.problem);
  }

  /** Largest first. Refused ones come last and take turns, so that they hold up no others. */
  async #nextForwards(feeRate: number) {
    const { records, wallet, yieldNow } = this.#context;
    const request = { vaults: this.#vaults, vaultScript: activeScript(records, wallet.script), feeRate };
    const forwards = (await pendingLateDeposits(records, yieldNow)).flatMap((late) => {
      const planned = planForward(request, late);
      return planned ? [{ coin: late.outpoint, planned }] : [];
    });
    const coins = new Set(forwards.map(({ coin }) => coin));
    for (const coin of this.#refusals.keys()) if (!coins.has(coin)) this.#refusals.delete(coin);
    const refusedAt = (coin: string) => this.#refusals.get(coin)?.height ?? 0;
    return forwards.sort((a, b) => refusedAt(a.coin) - refusedAt(b.coin)).slice(0, MAX_FORWARDS);
  }
}

/**
 * The first withdrawal that the multisig's signers will pay. They can't know what the sequencers' key has paid, so the
 * first move names it. Undefined until all earlier withdrawals have completed and no later one has been started.
 */
function firstUnstartedWithdrawal(records: Records): bigint | undefined {
  const [[due], [ended]] = [records.list("due/", { limit: 1 }), records.list("ended/", { isReversed: true, limit: 1 })];
  const first = due ? numberOf(due[0]) : nextIndexed(records).number;
  const hasLaterStarted =
    legacyCursorIn(records).number > first || (ended !== undefined && numberOf(ended[0]) >= first);
  return hasLaterStarted || isRescanning(records) ? undefined : first;
}
