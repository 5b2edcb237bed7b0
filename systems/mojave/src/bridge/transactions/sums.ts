/** The last check of a bridge transaction before it is signed. It shares no arithmetic on amounts with the planners. */
import assert from "node:assert";
import { areEqual } from "@coracle/evm";
import type { BitcoinOutput } from "../../bitcoin/block.ts";
import { type PendingWithdrawal, type UnsignedTransaction, virtualSize } from "../ledger/plan.ts";
import { type SigningProposal, type Vault, vaultWith } from "../ledger/vaults.ts";

type Transaction = UnsignedTransaction & {
  readonly withdrawals?: readonly PendingWithdrawal[];
  readonly refunded?: bigint;
};

const total = (amounts: readonly bigint[]): bigint => amounts.reduce((sum, amount) => sum + amount, 0n);
const valueIn = (outputs: readonly BitcoinOutput[]): bigint => total(outputs.map(({ value }) => value));
const owedFor = ({ satoshis, consolidationFees }: PendingWithdrawal): bigint => satoshis - consolidationFees;
const areDistinct = (values: readonly unknown[]): boolean => new Set(values).size === values.length;

/** Throws unless every satoshi goes to a user who is owed it, back to a vault, or to the fee at the given rate. */
export function assertSums(
  { coins, outputs, withdrawals = [], refunded = 0n }: Transaction,
  { kind, feeRate }: Pick<SigningProposal, "kind" | "feeRate">,
  vaults: readonly Vault[],
): void {
  const check = (holds: boolean, fault: string) => assert(holds, `The ${kind} was not signed, because ${fault}.`);
  if (kind === "child") {
    const back = outputs.slice(-1).filter(({ script }) => vaultWith(vaults, script));
    check(coins.length === 1 && valueIn(back) === coins[0]?.satoshis, "the vault does not get its coin back whole");
    return;
  }
  const paid = kind === "payout" ? withdrawals : [];
  check(areDistinct(coins.map(({ outpoint }) => outpoint)), "it spends a coin twice");
  check(areDistinct(paid.map(({ number }) => number)), "it pays a withdrawal twice");
  for (const [index, withdrawal] of paid.entries()) {
    const output = outputs[index];
    const isOwed = output && areEqual(output.script, withdrawal.script) && output.value <= owedFor(withdrawal);
    check(isOwed === true, `output ${index} is not what withdrawal ${withdrawal.number} is owed`);
    const { satoshis, maxFee = satoshis } = withdrawal;
    check(satoshis - (output?.value ?? 0n) <= maxFee, `withdrawal ${withdrawal.number} pays more than its limit`);
  }
  const change = outputs.slice(kind === "refund" ? 1 : paid.length).filter(({ value }) => value !== 0n);
  const changeCount = kind === "refund" && outputs.length === 1 ? 0 : 1;
  check(
    change.length === changeCount && change.every(({ script }) => vaultWith(vaults, script)),
    "its change goes to no vault",
  );

  const spent = total(coins.map(({ satoshis }) => satoshis));
  const fee = spent - valueIn(outputs);
  const size = virtualSize(0, outputs) + coins.length * Math.max(...vaults.map(({ inputSize }) => inputSize));
  // Each payment's share of the fee is rounded up.
  const maxFee = BigInt(Math.ceil(size * feeRate) + paid.length);
  check(fee >= 0n && fee <= maxFee, `its fee is ${fee} satoshis, and not from 0 to ${maxFee}`);
  check(kind !== "refund" || spent - valueIn(change) <= refunded, "it takes more than the stray payment brought");
  const isCovered = withdrawals.length === 0 || spent - valueIn(change) <= total(withdrawals.map(owedFor));
  check(isCovered, "it takes more from the vault than its withdrawals are owed");
}
