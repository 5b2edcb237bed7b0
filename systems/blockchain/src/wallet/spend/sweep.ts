/** Builds a transaction that spends all given coins without change. Pure. */
import type { Transaction } from "../../primitives/transaction.ts";
import { totalValue } from "../../primitives/transaction.ts";
import { WalletError } from "../../wallet-error.ts";
import type { BuiltTransaction, SpendableCoin } from "./build.ts";
import { checkedFee } from "./spender.ts";
import { dustLimit, feeOf, MAX_STANDARD_WEIGHT, transactionWeight, virtualSize } from "./weights.ts";

export interface SweepRecipient {
  readonly script: Buffer;
  /** In satoshis. Recipients without a value share the remainder equally. */
  readonly value: number | undefined;
  /** For errors. */
  readonly address: string;
}

export interface SweepOptions {
  readonly coins: readonly SpendableCoin[];
  readonly recipients: readonly SweepRecipient[];
  readonly feeRate: number;
  readonly replaceable: boolean;
  readonly lockTime: number;
  /** See `WalletDefaults`. */
  readonly highestFee?: number | undefined;
  /** Leaves out coins that are worth less than spending them costs. */
  readonly skipsUneconomic: boolean;
}

const REPLACEABLE = 0xfffffffd;
const NOT_FINAL = 0xfffffffe;
const FINAL = 0xffffffff;

/** A lock time has no effect if all inputs are final. */
const defaultSequence = (replaceable: boolean, lockTime: number): number =>
  replaceable ? REPLACEABLE : lockTime > 0 ? NOT_FINAL : FINAL;

const throwInsufficient = (message: string): never => {
  throw new WalletError("insufficient", message);
};

/** Throws `insufficient`, `bad-amount`, `bad-fee` or `unfundable`. */
export function buildSweep(options: SweepOptions): BuiltTransaction {
  const { feeRate, recipients, skipsUneconomic } = options;
  const coins = skipsUneconomic
    ? options.coins.filter(({ value, weight }) => value >= feeOf(weight, feeRate))
    : options.coins;
  const total = totalValue(coins);
  const weight = transactionWeight(
    coins,
    recipients.map(({ script }) => script),
  );
  const { fee } = checkedFee({ fee: feeOf(weight, feeRate) }, options);
  if (total <= fee)
    return throwInsufficient(
      skipsUneconomic
        ? "Total value of UTXO pool too low to pay for transaction, try using lower feerate."
        : "Total value of UTXO pool too low to pay for transaction. Try using lower feerate or excluding uneconomic UTXOs with 'send_max' option.",
    );
  if (weight > MAX_STANDARD_WEIGHT) throw new WalletError("unfundable", "Transaction too large.");
  const outputs = divide(recipients, total, fee);
  const paid = totalValue(outputs);
  return {
    transaction: transactionOf(options, coins, outputs),
    coins,
    fee: total - paid,
    vsize: virtualSize(weight),
    changeIndex: undefined,
  };
}

/** Gives the recipients without an amount equal parts of the rest. The first of them also gets the remainder. */
function divide(recipients: readonly SweepRecipient[], total: number, fee: number): Transaction["outputs"] {
  const claimed = recipients.reduce((sum, { value = 0 }) => sum + value, 0);
  if (claimed > total) return throwInsufficient("Assigned more value to outputs than available funds.");
  const rest = total - fee - claimed;
  if (rest < 0) return throwInsufficient("Insufficient funds for fees after creating specified outputs.");
  const sharers = recipients.filter(({ value }) => value === undefined).length;
  const first = recipients.findIndex(({ value }) => value === undefined);
  return recipients.map(({ script, value, address }, at) => {
    const given = value ?? Math.floor(rest / sharers) + (at === first ? rest % sharers : 0);
    if (given >= dustLimit({ script })) return { script, value: given };
    if (value === undefined) return throwInsufficient("Dynamically assigned remainder results in dust output.");
    throw new WalletError("bad-argument", `Specified output amount to ${address} is below dust threshold.`);
  });
}

const transactionOf = (
  { replaceable, lockTime }: SweepOptions,
  coins: readonly SpendableCoin[],
  outputs: Transaction["outputs"],
): Transaction => ({
  version: 2,
  inputs: coins.map(({ outpoint, sequence = defaultSequence(replaceable, lockTime) }) => ({
    prevout: outpoint,
    script: Buffer.alloc(0),
    sequence,
    witness: [],
  })),
  outputs,
  lockTime,
});
