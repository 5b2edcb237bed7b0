/** Plans forwards and refunds. The leader and each signer do it on their own. The payment bears the fee. Pure. */
import type { Bytes } from "@coracle/evm";
import { feeAt, maxOf } from "../../fees/rate.ts";
import { depositAddressOf } from "../deposits/deposit-address.ts";
import { accountScript } from "../deposits/deposits.ts";
import { refundMarker } from "../deposits/refunds.ts";
import { type Coin, type CoinOrder, sumOf } from "../ledger/coins.ts";
import { DUST } from "../ledger/payout.ts";
import { type UnsignedTransaction, virtualSize } from "../ledger/plan.ts";
import type { Vault } from "../ledger/vaults.ts";
import { REFUND, VAULT_MOVE } from "../withdrawals/payout-tag.ts";

/** An unswept coin (`unswept.ts`), with what it takes to spend it. */
export interface SweepInput {
  readonly outpoint: string;
  readonly satoshis: bigint;
  /** The vault whose keys spend it. */
  readonly vault: Vault;
  /** The account that it is for, if any. */
  readonly to: Bytes | undefined;
  /** Whether it is at that account's address, and not at the vault's. */
  readonly isAtAccount: boolean;
}

export interface SweepOptions {
  /** Oldest first. */
  readonly vaults: readonly [Vault, ...Vault[]];
  /** The vault that takes deposits. */
  readonly vault: Vault;
  readonly feeRate: number;
}

export interface PlannedRefund extends UnsignedTransaction {
  /** The amount of the stray payment. */
  readonly refunded: bigint;
}

/** The fee takes at most a tenth of a deposit that was made properly, and half of a payment that went astray. */
const FEE_DIVISORS = { proper: 10n, stray: 2n } as const;

/**
 * Whether the reserves have reached this vault, or passed it. Coins in a later vault wait for that, because the present
 * one may be about to be left for a stolen key.
 */
export const isReached = ({ vaults, vault }: Omit<SweepOptions, "feeRate">, other: Vault): boolean =>
  vaults.indexOf(other) <= vaults.indexOf(vault);

function coinOf({ vaults }: SweepOptions, { outpoint, satoshis, vault, to, isAtAccount }: SweepInput): Coin {
  const spendInfo = isAtAccount && to ? depositAddressOf(vaults[0].script, vault, to) : vault;
  return { outpoint, satoshis, height: 0, script: spendInfo.script, spendInfo };
}

/** What is left after the fee. Undefined if the fee is above its limit. */
const netOf = (satoshis: bigint, fee: bigint, divisor: bigint): bigint | undefined =>
  fee * divisor <= satoshis && satoshis - fee >= DUST ? satoshis - fee : undefined;

/** What a forward would credit. Undefined if the coin names no account, or can't afford the fee. */
export function forwardedAmount({ vault, feeRate }: SweepOptions, input: SweepInput): bigint | undefined {
  if (!input.to) return undefined;
  const size = virtualSize(0, [vault, { script: accountScript(input.to) }]) + input.vault.inputSize;
  return netOf(input.satoshis, feeAt(feeRate, size), FEE_DIVISORS[input.isAtAccount ? "proper" : "stray"]);
}

/** An ordinary deposit for the coin's account. */
export function planForward(options: SweepOptions, input: SweepInput): UnsignedTransaction | undefined {
  const value = forwardedAmount(options, input);
  if (!value || !input.to) return undefined;
  const outputs = [
    { script: options.vault.script, value },
    { script: accountScript(input.to), value: 0n },
  ];
  return { coins: [coinOf(options, input)], outputs, tag: { first: VAULT_MOVE, detail: 0 } };
}

export function planCoinRefund(options: SweepOptions, input: SweepInput, script: Bytes): PlannedRefund | undefined {
  const fee = feeAt(options.feeRate, virtualSize(0, [{ script }]) + input.vault.inputSize);
  const value = netOf(input.satoshis, fee, FEE_DIVISORS.stray);
  if (!value) return undefined;
  const tag = { first: REFUND, detail: 0 };
  return { coins: [coinOf(options, input)], outputs: [{ script, value }], tag, refunded: input.satoshis };
}

/** Takes at most the deposit's amount from the reserves. Undefined if their first `maxInputs` coins are too few. */
export function planDepositRefund(
  { vault, feeRate, maxInputs, ...order }: SweepOptions & CoinOrder & { readonly maxInputs: number },
  { id, satoshis }: { readonly id: string; readonly satoshis: bigint },
  script: Bytes,
): PlannedRefund | undefined {
  const coins = order.coins.slice(0, order.required);
  for (const coin of order.coins.slice(order.required, maxInputs)) if (sumOf(coins) < satoshis + DUST) coins.push(coin);
  if (sumOf(coins) < satoshis) return undefined;
  const marker = { script: refundMarker(id), value: 0n };
  // The next payout must spend the change, so there always is some.
  const change = { script: vault.script, value: maxOf(sumOf(coins) - satoshis, DUST) };
  const fee = feeAt(feeRate, virtualSize(0, [{ script }, marker, change]) + coins.length * vault.inputSize);
  const value = netOf(sumOf(coins) - change.value, fee, FEE_DIVISORS.stray);
  if (!value) return undefined;
  return { coins, outputs: [{ script, value }, marker, change], tag: { first: REFUND, detail: 0 }, refunded: satoshis };
}
