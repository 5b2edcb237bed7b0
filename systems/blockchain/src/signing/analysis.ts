/** Analyses a PSBT for `analyzepsbt`: what is missing, which role comes next, and the expected fee. */
import { isMoney } from "../consensus/limits.ts";
import { KeyStore } from "../descriptors/key-store.ts";
import { virtualSize } from "../mempool/graph/entry.ts";
import type { TxOutput } from "../primitives/transaction.ts";
import { finalScripts } from "../psbt/finalize.ts";
import { type Psbt, previousOf, spentOutput, spentOutputs } from "../psbt/psbt.ts";
import { standardFlags } from "../script/flags.ts";
import { isUnspendable } from "../script/programs.ts";
import { sigOpCost } from "../script/sigops.ts";
import { mapSteps, type Steps } from "../time-slices.ts";
import type { SignatureCreator } from "./context.ts";
import { isFinalAndValid, solveInput } from "./psbt.ts";
import type { SignatureData } from "./signature-data.ts";
import { noSignatures } from "./signatures.ts";

/** The roles of BIP 174, in the order in which they work. */
const ROLES = ["creator", "updater", "signer", "finalizer", "extractor"] as const;
export type Role = (typeof ROLES)[number];

export interface InputAnalysis {
  readonly hasUtxo: boolean;
  readonly isFinal: boolean;
  readonly next: Role;
  readonly missing: SignatureData["missing"] | undefined;
}

export type Analysis =
  | {
      readonly inputs: readonly InputAnalysis[];
      readonly next: Role;
      /** In satoshis. Undefined unless all spent outputs are known. */
      readonly fee: number | undefined;
      /** Of the signed transaction. Undefined if that can't be told yet. */
      readonly vsize: number | undefined;
    }
  | { readonly error: string };

/** Signatures of the usual size, to learn the size of the whole transaction. */
const dummySignatures: SignatureCreator = {
  ecdsa: () => Buffer.alloc(71),
  schnorr: () => Buffer.alloc(64),
  lockTimeChecker: { checkLockTime: () => true, checkSequence: () => true },
};

export function* analyzePsbt(psbt: Psbt): Steps<Analysis> {
  let paid = 0;
  for (const index of psbt.inputs.keys()) {
    const output = spentOutput(psbt, index);
    if (!output && previousOf(psbt.inputs[index]!))
      return { error: `PSBT is not valid. Input ${index} specifies invalid prevout` };
    if (!output) continue;
    paid += output.value;
    if (!isMoney(output.value) || !isMoney(paid))
      return { error: `PSBT is not valid. Input ${index} has invalid value` };
    if (isUnspendable(output.script)) return { error: `PSBT is not valid. Input ${index} spends unspendable output` };
  }
  const inputs = yield* mapSteps(psbt.inputs, (_, index) => analyzeInput(psbt, index));
  const next = ROLES.find((role) => inputs.some((input) => input.next === role)) ?? "extractor";
  const spent = spentOutputs(psbt);
  if (!spent) return { inputs, next, fee: undefined, vsize: undefined };
  const values = psbt.transaction.outputs.map(({ value }) => value);
  const received = values.reduce((sum, value) => sum + value, 0);
  if (!values.every(isMoney) || !isMoney(received)) return { error: "PSBT is not valid. Output amount invalid" };
  return { inputs, next, fee: paid - received, vsize: yield* estimatedSize(psbt, spent) };
}

function analyzeInput(psbt: Psbt, index: number): InputAnalysis {
  if (isFinalAndValid(psbt, index)) return { hasUtxo: true, isFinal: true, next: "extractor", missing: undefined };
  const solved = solveInput(psbt, index, new KeyStore(), () => noSignatures);
  if (!solved) return { hasUtxo: false, isFinal: false, next: "updater", missing: undefined };
  if (solved.isComplete) return { hasUtxo: true, isFinal: false, next: "finalizer", missing: undefined };
  const { missing } = solved.sigData;
  const lacksOnlySignatures =
    missing.signatures.length > 0 && missing.publicKeys.length === 0 && !missing.redeemScript && !missing.witnessScript;
  return { hasUtxo: true, isFinal: false, next: lacksOnlySignatures ? "signer" : "updater", missing };
}

function* estimatedSize(psbt: Psbt, spent: readonly TxOutput[]): Steps<number | undefined> {
  const unlockings = yield* mapSteps(psbt.inputs, (map, index) => {
    if (isFinalAndValid(psbt, index)) return finalScripts(map);
    const solved = solveInput(psbt, index, new KeyStore(), () => dummySignatures);
    return solved?.unlocking.isSolved ? solved.unlocking : undefined;
  });
  const inputs = psbt.transaction.inputs.flatMap((input, index) => {
    const unlocking = unlockings[index];
    return unlocking ? [{ ...input, script: unlocking.script, witness: unlocking.witness }] : [];
  });
  if (inputs.length < psbt.inputs.length) return undefined;
  const tx = { ...psbt.transaction, inputs };
  return virtualSize(
    tx,
    sigOpCost(
      tx,
      spent.map(({ script }) => script),
      standardFlags,
    ),
  );
}
