/** Encodes batches of transaction inputs, to send them to a worker thread for script verification. */
import { ByteReader, ByteWriter } from "../primitives/bytes.ts";
import {
  readOutputs,
  readTransaction,
  type Transaction,
  type TxInput,
  type TxOutput,
  totalSize,
  writeOutput,
  writeTransaction,
} from "../primitives/transaction.ts";
import { TransactionChecker } from "../script/checker.ts";
import { verifyScript } from "../script/interpreter.ts";
import type { ScriptError } from "../script/script-error.ts";
import { SpendContext } from "../script/spend-context.ts";

/** Some of a transaction's inputs. */
export interface ScriptJob {
  readonly tx: Transaction;
  /** The outputs that all inputs of the transaction spend, in the order of the inputs. */
  readonly spent: readonly TxOutput[];
  /** The transaction's index among those checked together. It identifies a failed input. */
  readonly txIndex: number;
  readonly fromInput: number;
  readonly toInput: number;
}

export interface FailedInput {
  readonly txIndex: number;
  readonly input: number;
  readonly error: ScriptError;
}

/** Checks the inputs one after the other and stops at the first that fails. */
function checkJob({ tx, spent, txIndex, fromInput, toInput }: ScriptJob, flags: number): FailedInput | undefined {
  const spending = new SpendContext(tx, spent);
  for (let i = fromInput; i < toInput; i++) {
    const { script, witness } = tx.inputs[i] as TxInput;
    const checked = { script, witness, spent: (spent[i] as TxOutput).script };
    const error = verifyScript(checked, flags, new TransactionChecker(spending, i));
    if (error !== undefined) return { txIndex, input: i, error };
  }
  return undefined;
}

export function checkJobs(jobs: Iterable<ScriptJob>, flags: number): FailedInput | undefined {
  for (const job of jobs) {
    const failed = checkJob(job, flags);
    if (failed !== undefined) return failed;
  }
  return undefined;
}

/**
 * The most bytes that a job takes. Besides the transaction, these are 12 for three numbers and up to 9 for the number
 * of outputs. Each output takes up to 13 besides its script.
 */
const sizeOf = ({ tx, spent }: ScriptJob): number =>
  spent.reduce((size, { script }) => size + script.length + 13, totalSize(tx) + 21);

/** Encodes the jobs into an ArrayBuffer of their own, which can be transferred to another thread. */
export function encodeBatch(jobs: readonly ScriptJob[], flags: number): ArrayBuffer {
  const memory = new ArrayBuffer(jobs.reduce((size, job) => size + sizeOf(job), 8));
  const writer = new ByteWriter(Buffer.from(memory));
  writer.u32(flags).u32(jobs.length);
  for (const { tx, spent, txIndex, fromInput, toInput } of jobs) {
    writer.u32(txIndex).u32(fromInput).u32(toInput);
    writeTransaction(writer, tx);
    writer.list(spent, (output) => writeOutput(writer, output));
  }
  return memory;
}

const readJob = (reader: ByteReader): ScriptJob => ({
  txIndex: reader.u32(),
  fromInput: reader.u32(),
  toInput: reader.u32(),
  tx: readTransaction(reader),
  spent: readOutputs(reader),
});

/** Decodes and checks a batch on the other thread. */
export function checkBatch(batch: ArrayBuffer): FailedInput | undefined {
  const reader = new ByteReader(Buffer.from(batch));
  const flags = reader.u32();
  const count = reader.u32();
  for (let i = 0; i < count; i++) {
    const failed = checkJob(readJob(reader), flags);
    if (failed !== undefined) return failed;
  }
  return undefined;
}
