/** Creates an unsigned transaction from payments and coins. Pure, except for the given random function. */
import type { OutPoint, Transaction, TxInput, TxOutput } from "../../primitives/transaction.ts";
import { totalValue } from "../../primitives/transaction.ts";
import { eachSteps, mapSteps, type Steps } from "../../time-slices.ts";
import { WalletError } from "../../wallet-error.ts";
import { type Candidate, type Selection, type SelectionGoal, selectCoins } from "./select.ts";
import {
  baseWeight,
  dustLimit,
  feeOf,
  MAX_STANDARD_WEIGHT,
  outputWeight,
  transactionWeight,
  virtualSize,
} from "./weights.ts";

export interface SpendableCoin {
  readonly outpoint: OutPoint;
  readonly value: number;
  readonly script: Buffer;
  /** What an input weighs that spends it. */
  readonly weight: number;
  /** Whether that input has no witness. */
  readonly isLegacy?: boolean | undefined;
  /** The sequence number of that input, if it matters. */
  readonly sequence?: number | undefined;
}

export interface PaymentOutput extends TxOutput {
  /** Whether this payment carries the fee. Several such payments share it equally. */
  readonly paysFee: boolean;
}

export interface BuildOptions {
  readonly payments: readonly PaymentOutput[];
  /** Coins that must be spent. A replacement uses the inputs of the transaction that it replaces. */
  readonly mustSpend: readonly SpendableCoin[];
  readonly maySpend: readonly SpendableCoin[];
  /** False if the caller wants no coins but `mustSpend`. Errors say so. */
  readonly mayAdd?: boolean | undefined;
  /** Whether the coins of an address are spent together, so that later payments don't show it again. */
  readonly avoidPartialSpends?: boolean | undefined;
  /** In satoshis per virtual byte. */
  readonly feeRate: number;
  /** The extra fee that lifts these coins' unconfirmed ancestors to the fee rate (CPFP). Default: 0. */
  readonly ancestorFee?: ((coins: readonly SpendableCoin[]) => number) | undefined;
  /** The lowest fee, whatever the rate. BIP 125 requires one for a replacement. */
  readonly minFee?: (vsize: number) => number;
  readonly changeScript: Buffer;
  /** What it will weigh to spend the change. */
  readonly changeInputWeight: number;
  /** Where the change goes among the outputs. Default: anywhere. */
  readonly changePosition?: number | undefined;
  readonly replaceable: boolean;
  readonly lockTime: number;
  readonly version?: number | undefined;
  /** Returns a random number from 0 to below n. */
  readonly random: (n: number) => number;
}

export interface BuiltTransaction {
  readonly transaction: Transaction;
  readonly coins: readonly SpendableCoin[];
  readonly fee: number;
  /** The size once signed. */
  readonly vsize: number;
  readonly changeIndex: number | undefined;
}

export const DEFAULT_VERSION = 2;

/** Signals replace-by-fee (BIP 125). */
const SEQUENCE_REPLACEABLE = 0xfffffffd;
/** Doesn't signal replace-by-fee, but keeps the lock time in force. */
const SEQUENCE_NOT_REPLACEABLE = 0xfffffffe;

/** In satoshis per virtual byte. As in Bitcoin Core, change is assumed to be spent later at this rate at most. */
const LONG_TERM_FEE_RATE = 10;

/** Throws `insufficient` or `bad-amount`. */
export function* buildTransaction(options: BuildOptions): Steps<BuiltTransaction> {
  yield* eachSteps(options.payments, checkPayment);
  const { coins, hasChange } = yield* chooseCoins(options);
  const withChange = hasChange ? assemble(options, coins, true) : undefined;
  return withChange ?? assemble(options, coins, false) ?? insufficient(options);
}

function checkPayment(payment: PaymentOutput): void {
  if (!Number.isSafeInteger(payment.value) || payment.value < 0)
    throw new WalletError("bad-amount", "Invalid amount: it is a whole number of satoshis");
  if (payment.value < dustLimit(payment))
    throw new WalletError(
      "bad-amount",
      `Transaction amount too small: nodes relay ${dustLimit(payment)} satoshis or more`,
    );
}

/** Selects the coins, beginning with those that must be spent. */
function* chooseCoins(
  options: BuildOptions,
): Steps<{ readonly coins: readonly SpendableCoin[]; readonly hasChange: boolean }> {
  const { payments, mustSpend, maySpend, feeRate, changeScript, changeInputWeight } = options;
  const paymentValue = totalValue(payments);
  const receiversPay = payments.some(({ paysFee }) => paysFee);
  // If the receivers pay the fee, the coins only need to cover the payments.
  const rate = receiversPay ? 0 : feeRate;
  const ancestorFee = (coins: CoinGroup): number => (receiversPay ? 0 : (options.ancestorFee?.(coins) ?? 0));
  const weightBeforeSelection = fixedWeight(options, false);
  const minFee = receiversPay ? 0 : (options.minFee?.(virtualSize(weightBeforeSelection)) ?? 0);
  const inputValue = totalValue(mustSpend);
  const target =
    paymentValue + Math.max(feeOf(weightBeforeSelection, rate) + ancestorFee(mustSpend), minFee) - inputValue;
  const changeFee = feeOf(outputWeight(changeScript), rate);
  if (mustSpend.length > 0 && target <= 0) return { coins: mustSpend, hasChange: true };
  const goal: SelectionGoal = {
    target,
    feeRate: rate,
    changeFee,
    costOfChange: changeFee + feeOf(changeInputWeight, Math.min(rate, LONG_TERM_FEE_RATE)),
    minChange: dustLimit({ script: changeScript }),
    maxWeight: MAX_STANDARD_WEIGHT - weightBeforeSelection - outputWeight(changeScript),
  };
  function* select(groups: readonly CoinGroup[]): Steps<Selection<CoinGroup> | undefined> {
    return yield* selectCoins(yield* mapSteps(groups, (group) => candidateOf(group, ancestorFee(group))), goal);
  }
  const { preferred, all } = options.avoidPartialSpends
    ? yield* groupByAddress(maySpend)
    : { preferred: [], all: yield* mapSteps(maySpend, (coin) => [coin]) };
  const selection = (preferred.length > 0 && (yield* select(preferred))) || (yield* select(all));
  if (!selection) return insufficient(options);
  const groups = selection.coins.map(({ coin }) => coin);
  const coins = [...mustSpend, ...groups.flat()];
  // The selection counted ancestors once for each group. Shared ancestors are paid only once, which leaves a surplus.
  const sharedAncestorSavings = [mustSpend, ...groups].reduce(
    (sum, group) => sum + ancestorFee(group),
    -ancestorFee(coins),
  );
  return { coins, hasChange: selection.hasChange || sharedAncestorSavings > goal.costOfChange };
}

type CoinGroup = readonly SpendableCoin[];

const candidateOf = (group: CoinGroup, ancestorFee: number): Candidate<CoinGroup> => ({
  coin: group,
  value: group.reduce((sum, { value }) => sum + value, -ancestorFee),
  weight: group.reduce((sum, { weight }) => sum + weight, 0),
});

/** An address with more coins has several groups, as in Bitcoin Core. Otherwise it could be too large to be spent. */
const MAX_IN_GROUP = 100;

/** Groups coins by address. `preferred` omits the partial last group of an address that has full ones. */
function* groupByAddress(coins: readonly SpendableCoin[]): Steps<{
  readonly preferred: readonly CoinGroup[];
  readonly all: readonly CoinGroup[];
}> {
  const groups: SpendableCoin[][] = [];
  const lastGroupByAddress = new Map<string, SpendableCoin[]>();
  for (const coin of coins) {
    const address = coin.script.toString("latin1");
    const group = lastGroupByAddress.get(address);
    if (group && group.length < MAX_IN_GROUP) group.push(coin);
    else {
      const fresh = [coin];
      lastGroupByAddress.set(address, fresh);
      groups.push(fresh);
    }
    yield;
  }
  const addressesWithFullGroup = new Set(
    groups.filter(({ length }) => length === MAX_IN_GROUP).map(([coin]) => coin!.script.toString("latin1")),
  );
  const isPartialGroup = (group: CoinGroup): boolean =>
    group.length < MAX_IN_GROUP && addressesWithFullGroup.has(group[0]!.script.toString("latin1"));
  return {
    preferred: addressesWithFullGroup.size > 0 ? groups.filter((group) => !isPartialGroup(group)) : [],
    all: groups,
  };
}

/** The weight without the selected coins. Assumes 253 inputs, from where their count takes three bytes, not one. */
function fixedWeight({ payments, mustSpend, changeScript }: BuildOptions, hasChange: boolean): number {
  const outputs = payments.reduce((sum, { script }) => sum + outputWeight(script), 0);
  const inputs = mustSpend.reduce((sum, { weight }) => sum + weight, 0);
  return baseWeight(253, payments.length + 1) + outputs + inputs + (hasChange ? outputWeight(changeScript) : 0);
}

/** Undefined if the coins do not cover the payments and the fee, or if the change would be dust. */
function assemble(
  options: BuildOptions,
  coins: readonly SpendableCoin[],
  hasChange: boolean,
): BuiltTransaction | undefined {
  const { payments, feeRate, changeScript } = options;
  const scripts = [...payments.map(({ script }) => script), ...(hasChange ? [changeScript] : [])];
  const weight = transactionWeight(coins, scripts);
  const vsize = virtualSize(weight);
  const requiredFee = Math.max(
    feeOf(weight, feeRate) + (options.ancestorFee?.(coins) ?? 0),
    options.minFee?.(vsize) ?? 0,
  );
  const inputValue = totalValue(coins);
  // Without change, the miner gets what the coins exceed the payments by. The receivers pay only the rest.
  const outputs = payFee(
    payments,
    hasChange ? requiredFee : Math.max(0, requiredFee - Math.max(0, inputValue - totalValue(payments))),
  );
  const inputsMinusOutputs = inputValue - totalValue(outputs);
  const change = inputsMinusOutputs - requiredFee;
  if (change < (hasChange ? dustLimit({ script: changeScript }) : 0)) return undefined;
  const changeIndex = hasChange ? (options.changePosition ?? options.random(outputs.length + 1)) : undefined;
  if (changeIndex !== undefined) outputs.splice(changeIndex, 0, { value: change, script: changeScript });
  return {
    transaction: transactionOf(options, coins, outputs),
    coins,
    fee: hasChange ? requiredFee : inputsMinusOutputs,
    vsize,
    changeIndex,
  };
}

/** Subtracts the fee in equal parts from the payments that carry it. The first of them also pays the remainder. */
function payFee(payments: readonly PaymentOutput[], fee: number): TxOutput[] {
  const payerCount = payments.filter(({ paysFee }) => paysFee).length;
  const first = payments.findIndex(({ paysFee }) => paysFee);
  return payments.map(({ value, script, paysFee }, at) => {
    if (!paysFee) return { value, script };
    const output = { value: value - Math.floor(fee / payerCount) - (at === first ? fee % payerCount : 0), script };
    if (output.value < dustLimit(output))
      throw new WalletError("bad-amount", "The transaction amount is too small to pay the fee");
    return output;
  });
}

function transactionOf(options: BuildOptions, coins: readonly SpendableCoin[], outputs: TxOutput[]): Transaction {
  const fallback = options.replaceable ? SEQUENCE_REPLACEABLE : SEQUENCE_NOT_REPLACEABLE;
  const inputOf = ({ outpoint, sequence = fallback }: SpendableCoin): TxInput => ({
    prevout: outpoint,
    script: Buffer.alloc(0),
    sequence,
    witness: [],
  });
  return {
    version: options.version ?? DEFAULT_VERSION,
    inputs: coins.map(inputOf),
    outputs,
    lockTime: options.lockTime,
  };
}

function insufficient({ maySpend, mustSpend, mayAdd = true }: BuildOptions): never {
  if (!mayAdd)
    throw new WalletError(
      "insufficient",
      "The preselected coins total amount does not cover the transaction target. Please allow other inputs to be automatically selected or include more coins manually",
    );
  const available = totalValue([...maySpend, ...mustSpend]);
  throw new WalletError(
    "insufficient",
    `Insufficient funds: ${available} satoshis can be spent, which does not cover amount and fee in one transaction`,
  );
}
