/** Plans the transactions that move coins from the bridge's earlier addresses (vaults) to the newest. Pure. */
import { areEqual, type Bytes } from "@coracle/evm";
import { type Coin, sumOf } from "../ledger/coins.ts";
import { DUST } from "../ledger/payout.ts";
import { type PlannedTransaction, virtualSize } from "../ledger/plan.ts";
import { type Vault, type VaultCoinOrder, vaultWith } from "../ledger/vaults.ts";
import { VAULT_MOVE } from "../withdrawals/payout-tag.ts";

export interface VaultMoveRequest extends VaultCoinOrder {
  readonly vaults: readonly [Vault, ...Vault[]];
  readonly vaultScript: Bytes;
  readonly feeRate: number;
  readonly maxInputs: number;
  /** When the coins leave the sequencers' key: the first withdrawal that the signers will pay. */
  readonly firstWithdrawal?: bigint;
}

export interface VaultMove extends PlannedTransaction {
  /** No user pays it, so the bridge must hold this much more than it owes. */
  readonly fee: bigint;
  /** The estimated fees of this move and of those that must follow. */
  readonly totalFee: bigint;
}

/** A payment to an earlier vault that names an account. */
export interface LateDeposit extends Coin {
  readonly script: Bytes;
  readonly to: Bytes;
}

const inputsSize = (vaults: VaultMoveRequest["vaults"], coins: readonly Coin[]): number =>
  coins.reduce((sum, { script }) => sum + ((script && vaultWith(vaults, script)) ?? vaults[0]).inputSize, 0);

/** Like a payout, a move spends the last change output. Undefined if all coins have moved, or can't pay the fee. */
export function planVaultMove(request: VaultMoveRequest): VaultMove | undefined {
  const { vaults, vaultScript, unmoved, required, feeRate, maxInputs, firstWithdrawal = 0n } = request;
  const { script } = vaults.at(-1) as Vault;
  const isAtLastVault = areEqual(vaultScript, script);
  if (required === 0 || (isAtLastVault && unmoved.length === 0)) return undefined;
  const all = [...request.coins.slice(0, isAtLastVault ? required : undefined), ...unmoved];
  const coins = all.slice(0, maxInputs);
  const feeOf = (inputs: readonly Coin[]) =>
    BigInt(Math.ceil((virtualSize(0, [{ script }]) + inputsSize(vaults, inputs)) * feeRate));
  const fee = feeOf(coins);
  const value = sumOf(coins) - fee;
  if (value < DUST) return undefined;
  const tag = { first: VAULT_MOVE, detail: Number(firstWithdrawal) };
  return { withdrawals: [], coins, outputs: [{ script, value }], tag, fee, totalFee: feeOf(all) };
}
