/** Updates, signs and finalizes PSBTs with a store of keys and scripts, as Bitcoin Core's `ProcessPSBT` does. */
import { destinationOf } from "../address/scripts.ts";
import { KeyStore } from "../descriptors/key-store.ts";
import { limits } from "../limits/limits.ts";
import { ByteWriter } from "../primitives/bytes.ts";
import {
  encodeTransaction,
  type OutPoint,
  type Transaction,
  type TxOutput,
  writeOutput,
} from "../primitives/transaction.ts";
import { inputField } from "../psbt/fields.ts";
import { finalMap, finalScripts } from "../psbt/finalize.ts";
import type { FieldMap } from "../psbt/maps.ts";
import { isFinal, type Psbt, spentOutput } from "../psbt/psbt.ts";
import { TransactionChecker } from "../script/checker.ts";
import { sigHash } from "../script/signature-encoding.ts";
import { SpendContext } from "../script/spend-context.ts";
import { inSlices, mapSteps, type Steps, TimeSlicer } from "../time-slices.ts";
import { WalletError } from "../wallet-error.ts";
import type { SignatureCreator } from "./context.ts";
import { isInputValid } from "./existing.ts";
import { readInput, readOutput, withInputSignatureData, withOutputSignatureData } from "./psbt-fields.ts";
import type { SignatureData } from "./signature-data.ts";
import { type InputToSign, noSignatures, signatureCreator } from "./signatures.ts";
import { type Solution, solve } from "./solver.ts";

const unknownOutput: TxOutput = { value: 0, script: Buffer.alloc(0) };

interface PsbtSpendContext {
  readonly spending: SpendContext;
  readonly hasAllSpent: boolean;
}

/** A cache: each input needs the spent outputs of all inputs, and rereading them would take quadratic time. */
const spendings = new WeakMap<Psbt, PsbtSpendContext>();

/** The transaction with the outputs that it spends, as far as the PSBT has them. */
function spendingOf(psbt: Psbt): PsbtSpendContext {
  const cached = spendings.get(psbt);
  if (cached) return cached;
  const spent = psbt.inputs.map((_, index) => spentOutput(psbt, index));
  const spending = new SpendContext(
    psbt.transaction,
    spent.map((output) => output ?? unknownOutput),
  );
  const context = { spending, hasAllSpent: !spent.includes(undefined) };
  spendings.set(psbt, context);
  return context;
}

export interface SolvedInput {
  readonly sigData: SignatureData;
  readonly unlocking: Solution;
  /** Whether the input really unlocks its output. */
  readonly isComplete: boolean;
}

/** Solves one input with what the PSBT and the store know. Undefined if the spent output is not known. */
export function solveInput(
  psbt: Psbt,
  index: number,
  store: KeyStore,
  creatorOf: (spending: SpendContext, hasAllSpent: boolean) => SignatureCreator,
): SolvedInput | undefined {
  const output = spentOutput(psbt, index);
  if (!output) return undefined;
  const { spending, hasAllSpent } = spendingOf(psbt);
  const sigData = readInput(psbt.inputs[index]!);
  const creator = creatorOf(spending, hasAllSpent);
  const lockTimeChecker = creator.lockTimeChecker ?? new TransactionChecker(spending, index);
  const unlocking = solve({ store, creator, sigData, lockTimeChecker }, output.script);
  // Without the previous transaction, only a witness proves which amount is spent.
  const isProven = sigData.isWitness || psbt.inputs[index]!.get(inputField.nonWitnessUtxo) !== undefined;
  return { sigData, unlocking, isComplete: unlocking.isSolved && isProven && isInputValid(spending, index, unlocking) };
}

/** Whether a final input unlocks its output. */
export function isFinalAndValid(psbt: Psbt, index: number): boolean {
  const map = psbt.inputs[index]!;
  if (!isFinal(map) || !spentOutput(psbt, index)) return false;
  return isInputValid(spendingOf(psbt).spending, index, finalScripts(map));
}

export interface SigningOptions extends Pick<InputToSign, "ecdsa"> {
  /** Undefined to add no signatures. */
  readonly hashType?: number | undefined;
  readonly finalize: boolean;
}

/** Looks up the outputs that a PSBT's inputs spend. */
export interface Lookups {
  /** Finds a whole transaction in mempool or chain. */
  readonly transactionOf: (txid: Buffer) => Promise<Transaction | undefined>;
  /** Finds an output whose transaction is not known. */
  readonly outputOf: (outpoint: OutPoint) => TxOutput | undefined;
}

export type ProcessOptions = SigningOptions & Lookups;

export const processPsbt = async (psbt: Psbt, store: KeyStore, options: ProcessOptions): Promise<Psbt> =>
  inSlices(signPsbt(await withSpentOutputs(psbt, store, options), store, options));

/** Adds the outputs that the inputs spend. Each input may bring a whole transaction, so their sum has a limit. */
export async function withSpentOutputs(psbt: Psbt, store: KeyStore, lookups: Lookups): Promise<Psbt> {
  const [inputs, slicer] = [[] as FieldMap[], new TimeSlicer()];
  let bytes = 0;
  for (const at of psbt.inputs.keys()) {
    const map = await withUtxo(psbt, at, store, lookups);
    inputs.push(map);
    bytes += map.get(inputField.nonWitnessUtxo)?.length ?? 0;
    if (bytes > limits.psbtBytes)
      throw new WalletError(
        "bad-argument",
        `The transactions that the inputs spend from have more than ${limits.psbtBytes} bytes. Spend fewer coins at once`,
      );
    if (slicer.isOver) await slicer.next();
  }
  return { ...psbt, inputs };
}

/** Adds scripts, the origins of keys, and signatures. */
export function* signPsbt(psbt: Psbt, store: KeyStore, options: SigningOptions): Steps<Psbt> {
  const inputs = yield* mapSteps(psbt.inputs, (map, index) => processInput(psbt, map, index, store, options));
  const outputs = yield* mapSteps(psbt.outputs, (map, index) => {
    const sigData = readOutput(map);
    const { script } = psbt.transaction.outputs[index]!;
    solve({ store, creator: noSignatures, sigData }, script);
    const to = destinationOf(script);
    return withOutputSignatureData(
      map,
      sigData,
      to?.kind === "witness_v1_taproot" ? store.taproot(to.program) : undefined,
    );
  });
  return withoutUnneededPrevious({ ...psbt, inputs, outputs });
}

/** Finalizes every input that can be, without any further keys or scripts. `complete` if all inputs are final. */
export function* finalizePsbt(psbt: Psbt): Steps<{ readonly psbt: Psbt; readonly complete: boolean }> {
  const emptyStore = new KeyStore();
  const inputs = yield* mapSteps(psbt.inputs, (map, index) =>
    processInput(psbt, map, index, emptyStore, { finalize: true }),
  );
  return { psbt: { ...psbt, inputs }, complete: inputs.every(isFinal) };
}

async function withUtxo(psbt: Psbt, index: number, store: KeyStore, options: Lookups): Promise<FieldMap> {
  const map = psbt.inputs[index]!;
  const { prevout } = psbt.transaction.inputs[index]!;
  if (isFinal(map) || map.get(inputField.nonWitnessUtxo)) return map;
  const previous = await options.transactionOf(prevout.hash);
  if (previous) return map.with(inputField.nonWitnessUtxo, encodeTransaction(previous, { witness: false }));
  const output = options.outputOf(prevout);
  return output && isSegwit(output.script, store) ? map.with(inputField.witnessUtxo, outputBytes(output)) : map;
}

function isSegwit(script: Buffer, store: KeyStore): boolean {
  const to = destinationOf(script);
  if (to?.kind !== "scripthash") return to !== undefined && "program" in to;
  const redeem = store.script(to.hash);
  return redeem !== undefined && destinationOf(redeem)?.kind !== "scripthash" && isSegwit(redeem, store);
}

function outputBytes(output: TxOutput): Buffer {
  const writer = new ByteWriter();
  writeOutput(writer, output);
  return writer.take();
}

/** The sighash type that the PSBT asks for. */
export const sighashTypeOf = (map: FieldMap): number | undefined => map.get(inputField.sighashType)?.readUInt32LE();

function processInput(
  psbt: Psbt,
  map: FieldMap,
  index: number,
  store: KeyStore,
  { hashType: requestedHashType, finalize, ecdsa }: SigningOptions,
): FieldMap {
  if (isFinal(map)) return map;
  // SIGHASH_DEFAULT and SIGHASH_ALL both sign everything, but differ in taproot, so follow the PSBT's choice.
  const hashType =
    requestedHashType === sigHash.default && sighashTypeOf(map) === sigHash.all ? sigHash.all : requestedHashType;
  const solved = solveInput(psbt, index, store, (spending, hasAllSpent) =>
    hashType === undefined ? noSignatures : signatureCreator(store, { spending, index, hashType, hasAllSpent, ecdsa }),
  );
  if (!solved || (!solved.sigData.isWitness && !map.get(inputField.nonWitnessUtxo))) return map;
  const { sigData, unlocking, isComplete } = solved;
  const updated = isComplete && finalize ? finalMap(map, unlocking) : withInputSignatureData(map, sigData);
  const output = spentOutput(psbt, index) as TxOutput;
  return sigData.isWitness ? updated.with(inputField.witnessUtxo, outputBytes(output)) : updated;
}

/** If all inputs are taproot, drops the previous transactions: the signatures commit to all spent outputs. */
function withoutUnneededPrevious(psbt: Psbt): Psbt {
  const isTaproot = psbt.inputs.every((map, index) => {
    const output = map.get(inputField.witnessUtxo) && spentOutput(psbt, index);
    const kind = output && destinationOf(output.script)?.kind;
    return kind === "witness_v1_taproot" || kind === "witness_unknown";
  });
  if (!isTaproot) return psbt;
  return { ...psbt, inputs: psbt.inputs.map((map) => map.filter(({ key }) => key[0] !== inputField.nonWitnessUtxo)) };
}
