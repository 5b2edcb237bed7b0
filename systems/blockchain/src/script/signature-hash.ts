/** The hashes that ECDSA signatures sign: those before segwit and those of BIP 143. */
import { ByteWriter } from "../primitives/bytes.ts";
import { sha256d, zeroHash } from "../primitives/hash.ts";
import { type Transaction, type TxInput, writeOutput } from "../primitives/transaction.ts";
import { op } from "./opcodes.ts";
import { ScriptCursor } from "./parse.ts";
import { sigHash } from "./signature-encoding.ts";
import type { SpendContext } from "./spend-context.ts";

/**
 * The number one in little-endian. SIGHASH_SINGLE signs this if no output has the input's index. This bug of the first
 * release is part of the rules.
 */
const HASH_ONE: Buffer = Buffer.from([1, ...Buffer.alloc(31)]);

const baseType = (hashType: number): number => hashType & 0x1f;

/** Removes all OP_CODESEPARATORs from a script. Returns the same object if there are none. */
function withoutSeparators(script: Buffer): Buffer {
  if (!script.includes(op.OP_CODESEPARATOR)) return script;
  const kept: Buffer[] = [];
  const cursor = new ScriptCursor(script);
  let from = 0;
  while (!cursor.atEnd && cursor.skip()) {
    if (cursor.code !== op.OP_CODESEPARATOR) continue;
    kept.push(script.subarray(from, cursor.offset - 1));
    from = cursor.offset;
  }
  kept.push(script.subarray(from));
  return Buffer.concat(kept);
}

/**
 * The hash that signatures before segwit sign. It covers the whole transaction, with `scriptCode` as this input's
 * script and empty scripts for the others.
 *
 * `hashType` is a signed 32-bit number, which is appended to the transaction. A real signature contains only its last
 * byte.
 */
export function legacySignatureHash(tx: Transaction, index: number, scriptCode: Buffer, hashType: number): Buffer {
  const base = baseType(hashType);
  if (base === sigHash.single && index >= tx.outputs.length) return HASH_ONE;
  const script = withoutSeparators(scriptCode);
  const writer = new ByteWriter(64 + script.length + 41 * tx.inputs.length + 34 * tx.outputs.length);
  writer.u32(tx.version);
  writeInputs(writer, { tx, index, script, hashType });
  writeOutputs(writer, tx, index, base);
  return sha256d(writer.u32(tx.lockTime).i32(hashType).take());
}

interface LegacyInputs {
  readonly tx: Transaction;
  readonly index: number;
  readonly script: Buffer;
  readonly hashType: number;
}

function writeInputs(writer: ByteWriter, { tx, index, script, hashType }: LegacyInputs): void {
  const base = baseType(hashType);
  const signsOtherSequences = base !== sigHash.single && base !== sigHash.none;
  const own = tx.inputs[index] as TxInput;
  if (hashType & sigHash.anyoneCanPay) {
    writeInput(writer.compactSize(1), own, script, own.sequence);
    return;
  }
  writer.compactSize(tx.inputs.length);
  tx.inputs.forEach((input, i) => {
    if (i === index) writeInput(writer, input, script, input.sequence);
    else writeInput(writer, input, empty, signsOtherSequences ? input.sequence : 0);
  });
}

const empty = Buffer.alloc(0);

function writeInput(writer: ByteWriter, { prevout }: TxInput, script: Buffer, sequence: number): void {
  writer.bytes(prevout.hash).u32(prevout.index).varBytes(script).u32(sequence);
}

/** Writes all outputs, none, or (for SIGHASH_SINGLE) those up to the input's index with all but the last blanked. */
function writeOutputs(writer: ByteWriter, tx: Transaction, index: number, base: number): void {
  const count = base === sigHash.none ? 0 : base === sigHash.single ? index + 1 : tx.outputs.length;
  writer.compactSize(count);
  for (let i = 0; i < count; i++) {
    const output = tx.outputs[i] as Transaction["outputs"][number];
    writeOutput(writer, base === sigHash.single && i !== index ? { value: -1, script: empty } : output);
  }
}

function outputsHash(spending: SpendContext, index: number, base: number): Buffer {
  if (base !== sigHash.single && base !== sigHash.none) return spending.doubleHashes.outputs;
  const output = base === sigHash.single ? spending.tx.outputs[index] : undefined;
  if (output === undefined) return zeroHash;
  const writer = new ByteWriter();
  writeOutput(writer, output);
  return sha256d(writer.take());
}

/** The hash that signatures of segwit v0 inputs sign (BIP 143). */
export function segwitSignatureHash(
  spending: SpendContext,
  index: number,
  scriptCode: Buffer,
  hashType: number,
): Buffer {
  const { tx, spent } = spending;
  const base = baseType(hashType);
  const input = tx.inputs[index] as TxInput;
  const anyoneCanPay = (hashType & sigHash.anyoneCanPay) !== 0;
  const signsOtherSequences = !anyoneCanPay && base !== sigHash.single && base !== sigHash.none;
  const writer = new ByteWriter(170 + scriptCode.length);
  writer.u32(tx.version);
  writer.bytes(anyoneCanPay ? zeroHash : spending.doubleHashes.prevouts);
  writer.bytes(signsOtherSequences ? spending.doubleHashes.sequences : zeroHash);
  writer.bytes(input.prevout.hash).u32(input.prevout.index).varBytes(scriptCode);
  writer.i64((spent[index] as { value: number }).value).u32(input.sequence);
  writer
    .bytes(outputsHash(spending, index, base))
    .u32(tx.lockTime)
    .i32(hashType);
  return sha256d(writer.take());
}
