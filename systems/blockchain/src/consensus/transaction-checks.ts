/** The context-free consensus checks of a transaction, as in Bitcoin Core's `CheckTransaction`. */
import {
  baseSize,
  isCoinbase,
  isNullOutPoint,
  outPointKey,
  type Transaction,
  type TxOutput,
} from "../primitives/transaction.ts";
import { isMoney, MAX_BLOCK_WEIGHT, MAX_MONEY, WITNESS_SCALE_FACTOR } from "./limits.ts";
import { type Rejection, rejection } from "./rejection.ts";

/** Does all checks that need neither the chain nor the spent outputs. */
export function checkTransaction(tx: Transaction): Rejection | undefined {
  if (tx.inputs.length === 0) return rejection("bad-txns-vin-empty");
  if (tx.outputs.length === 0) return rejection("bad-txns-vout-empty");
  if (baseSize(tx) * WITNESS_SCALE_FACTOR > MAX_BLOCK_WEIGHT) return rejection("bad-txns-oversize");
  return checkOutputs(tx.outputs) ?? checkInputs(tx);
}

function checkOutputs(outputs: readonly TxOutput[]): Rejection | undefined {
  let total = 0;
  for (const { value } of outputs) {
    if (value < 0) return rejection("bad-txns-vout-negative");
    if (value > MAX_MONEY) return rejection("bad-txns-vout-toolarge");
    total += value;
    if (!isMoney(total)) return rejection("bad-txns-txouttotal-toolarge");
  }
  return undefined;
}

function checkInputs(tx: Transaction): Rejection | undefined {
  if (hasDuplicateInput(tx)) return rejection("bad-txns-inputs-duplicate");
  if (isCoinbase(tx)) {
    const size = tx.inputs[0]?.script.length ?? 0;
    return size < 2 || size > 100 ? rejection("bad-cb-length") : undefined;
  }
  return tx.inputs.some(({ prevout }) => isNullOutPoint(prevout)) ? rejection("bad-txns-prevout-null") : undefined;
}

/** Without this check, one transaction could spend a coin twice (CVE-2018-17144). */
function hasDuplicateInput({ inputs }: Transaction): boolean {
  if (inputs.length === 1) return false;
  return new Set(inputs.map(({ prevout }) => outPointKey(prevout))).size !== inputs.length;
}
