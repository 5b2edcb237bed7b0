/** Signs transactions that are not PSBTs, and combines their signatures. */

import { KeyStore } from "../descriptors/key-store.ts";
import type { OutPoint, Transaction, TxInput, TxOutput } from "../primitives/transaction.ts";
import { TransactionChecker } from "../script/checker.ts";
import { scriptErrorText } from "../script/error-text.ts";
import { standardFlags } from "../script/flags.ts";
import { verifyScript } from "../script/interpreter.ts";
import { SpendContext } from "../script/spend-context.ts";
import { mapSteps, type Steps } from "../time-slices.ts";
import { addExistingSignatures, isInputValid } from "./existing.ts";
import { SignatureData } from "./signature-data.ts";
import { noSignatures, signatureCreator } from "./signatures.ts";
import { solve } from "./solver.ts";

/** An output that is to be spent. The value is undefined if the caller does not know it. */
export interface SpentOutput {
  readonly script: Buffer;
  readonly value: number | undefined;
}

export interface SignResult {
  readonly transaction: Transaction;
  readonly errors: readonly { readonly index: number; readonly error: string }[];
}

const unknownOutput: TxOutput = { value: 0, script: Buffer.alloc(0) };

/**
 * Signs what the store has keys for. Keeps valid signatures that are there already. A witness signs the value of what
 * it spends, so its signatures are worth nothing if that is not known.
 */
export function* signTransaction(
  tx: Transaction,
  spentBy: (outpoint: OutPoint) => SpentOutput | undefined,
  store: KeyStore,
  hashType: number,
): Steps<SignResult> {
  const spentOutputs = yield* mapSteps(tx.inputs, ({ prevout }) => spentBy(prevout));
  const spending = new SpendContext(
    tx,
    spentOutputs.map((output) => (output ? { script: output.script, value: output.value ?? 0 } : unknownOutput)),
  );
  const hasAllSpent = spentOutputs.every((output) => output?.value !== undefined);
  const inputs = yield* mapSteps(tx.inputs, (input, index) => {
    const output = spentOutputs[index];
    if (!output || isInputValid(spending, index)) return input;
    const sigData = new SignatureData();
    addExistingSignatures(spending, index, sigData);
    const creator = signatureCreator(store, { spending, index, hashType, hasAllSpent });
    const { script, witness } = solve(
      { store, creator, sigData, lockTimeChecker: new TransactionChecker(spending, index) },
      output.script,
    );
    return { ...input, script, witness };
  });
  const transaction = { ...tx, inputs };
  const signed = new SpendContext(transaction, spending.spent);
  const errors = yield* mapSteps(inputs, (_, index) => {
    const error = spentOutputs[index] ? errorOf(signed, index) : "Input not found or already spent";
    return error === undefined ? [] : [{ index, error }];
  });
  return { transaction, errors: errors.flat() };
}

/** Bitcoin Core's words for what is wrong with an input. */
function errorOf(spending: SpendContext, index: number): string | undefined {
  const { script, witness } = spending.tx.inputs[index] as TxInput;
  const spent = (spending.spent[index] as TxOutput).script;
  const error = verifyScript({ script, witness, spent }, standardFlags, new TransactionChecker(spending, index));
  if (error === "INVALID_STACK_OPERATION") return "Unable to sign input, invalid stack size (possibly missing key)";
  if (error === "NULLFAIL") return "CHECK(MULTI)SIG failing with non-zero signature (possibly need more signatures)";
  return error && scriptErrorText(error);
}

/** Puts the signatures of several copies of a transaction into one. `spent` has what its inputs spend. */
export function* combineTransactions(
  copies: readonly [Transaction, ...Transaction[]],
  spent: readonly TxOutput[],
): Steps<Transaction> {
  const [first] = copies;
  const copyContexts = copies.map((tx) => new SpendContext(tx, spent));
  const inputs = yield* mapSteps(first.inputs, (input, index): TxInput => {
    const copiesWithInput = copyContexts.filter(({ tx }) => tx.inputs.length > index);
    const complete = copiesWithInput.find((spending) => isInputValid(spending, index));
    if (complete) return withScripts(input, complete.tx.inputs[index] as TxInput);
    const sigData = new SignatureData();
    for (const spending of copiesWithInput) addExistingSignatures(spending, index, sigData);
    const lockTimeChecker = new TransactionChecker(new SpendContext(first, spent), index);
    const context = { store: new KeyStore(), creator: noSignatures, sigData, lockTimeChecker };
    return withScripts(input, solve(context, (spent[index] as TxOutput).script));
  });
  return { ...first, inputs };
}

const withScripts = (input: TxInput, { script, witness }: Pick<TxInput, "script" | "witness">): TxInput => ({
  ...input,
  script,
  witness,
});
