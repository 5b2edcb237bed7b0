/** Moves the bridge's coins to its newest address (vault) after its keys have changed. The leader runs this. */

import { btc } from "@coracle/bridge";
import { areEqual, toHex } from "@coracle/evm";
import { WEI_PER_SATOSHI } from "../../records/mints.ts";
import { numberOf } from "../../records/names.ts";
import type { Records } from "../../records/records.ts";
import { isRescanning } from "../blocks/rescan.ts";
import type { BridgeContext } from "../context.ts";
import { legacyCursorIn, nextIndexed } from "../ledger/cursors.ts";
import { totalsIn } from "../ledger/draft.ts";
import { scannedHeight } from "../ledger/payout.ts";
import { activeScript, type Vault, type VaultCoinOrder, type Vaults, vaultWith } from "../ledger/vaults.ts";
import { report } from "../problems.ts";
import { TransactionSigner } from "../transaction-signer.ts";
import { planVaultMove, type VaultMove } from "../transactions/vault-moves.ts";
import { WITHDRAWALS_ADDRESS } from "../withdrawals/withdrawals.ts";

/** Coins split between two vaults stop payouts. So the first move waits for a surplus of twice the total fees. */
const FEE_MARGIN = 2n;

export class VaultMover {
  readonly #context: BridgeContext;
  readonly #vaults: Vaults["list"];
  readonly signer: TransactionSigner;
  /** The Bitcoin height at which there was last nothing to move. */
  #moveCheckHeight: number | undefined;

  constructor(context: BridgeContext, vaults: Vaults["list"]) {
    this.#context = context;
    this.#vaults = vaults;
    this.signer = new TransactionSigner(context, "move");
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
    const present = vaultWith(this.#vaults, vaultScript)?.address;
    const how = `Pay it to the present address, ${present}, with ${toHex(WITHDRAWALS_ADDRESS)} after OP_RETURN`;
    if (!move) return { problem: `${waitUntil} a deposit pays for that. ${how}` };
    const { held, owed } = totalsIn(records);
    const shortfall = (isFirstMove ? FEE_MARGIN * move.totalFee : move.fee) - (held - owed);
    if (shortfall <= 0n) return { move };
    return { problem: `${waitUntil} a deposit brings ${btc(shortfall * WEI_PER_SATOSHI)} for the fees. ${how}` };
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
