/** The hashes of taproot (BIP 341, 342): what signatures sign, leaves, branches, and the tweak of the output key. */
import { ByteWriter } from "../primitives/bytes.ts";
import { sha256, taggedHash } from "../primitives/hash.ts";
import { type TxInput, type TxOutput, writeOutput } from "../primitives/transaction.ts";
import { sigHash } from "./signature-encoding.ts";
import type { SpendContext } from "./spend-context.ts";

/** The first byte of an annex. A witness can have one as its last element. */
export const ANNEX_TAG = 0x50;
export const TAPSCRIPT_LEAF_VERSION = 0xc0;
const CONTROL_BASE = 33;
const MAX_BRANCHES = 128;

/** What the signature in a tapscript covers besides the transaction. */
export interface TapscriptContext {
  readonly leafHash: Buffer;
  /** The position of the last executed OP_CODESEPARATOR, counted in opcodes; 0xffffffff if there was none. */
  readonly separator: number;
}

export interface TaprootSighashInput {
  readonly index: number;
  readonly hashType: number;
  /** The annex, including its first byte. */
  readonly annex?: Buffer | undefined;
  /** Undefined for a signature of the key path. */
  readonly tapscript?: TapscriptContext | undefined;
}

const isTaprootHashType = (type: number): boolean => type <= 3 || (type >= 0x81 && type <= 0x83);

/**
 * The hash that a taproot input signs. Undefined if the hash type does not exist, or if it needs an output at the
 * input's index and there is none.
 */
export function taprootSignatureHash(spending: SpendContext, signed: TaprootSighashInput): Buffer | undefined {
  const { tx } = spending;
  const { index, hashType, annex, tapscript } = signed;
  const outputType = hashType === sigHash.default ? sigHash.all : hashType & 3;
  if (!isTaprootHashType(hashType)) return undefined;
  if (outputType === sigHash.single && index >= tx.outputs.length) return undefined;
  const writer = new ByteWriter(224);
  // The fields of BIP 341's SigMsg in their order, after the epoch, which is 0.
  writer.u8(0).u8(hashType).u32(tx.version).u32(tx.lockTime);
  if (!(hashType & sigHash.anyoneCanPay)) writeShared(writer, spending);
  if (outputType === sigHash.all) writer.bytes(spending.outputs);
  writer.u8((tapscript === undefined ? 0 : 2) + (annex === undefined ? 0 : 1));
  if (hashType & sigHash.anyoneCanPay) writeOwnInput(writer, spending, index);
  else writer.u32(index);
  if (annex !== undefined) writer.bytes(sha256(new ByteWriter(annex.length + 9).varBytes(annex).take()));
  if (outputType === sigHash.single) writer.bytes(outputHash(tx.outputs[index] as TxOutput));
  if (tapscript !== undefined) writer.bytes(tapscript.leafHash).u8(0).u32(tapscript.separator);
  return taggedHash("TapSighash", writer.take());
}

function writeShared(writer: ByteWriter, spending: SpendContext): void {
  writer.bytes(spending.prevouts).bytes(spending.amounts);
  writer.bytes(spending.scripts).bytes(spending.sequences);
}

function writeOwnInput(writer: ByteWriter, { tx, spent }: SpendContext, index: number): void {
  const { prevout, sequence } = tx.inputs[index] as TxInput;
  writer.bytes(prevout.hash).u32(prevout.index);
  writeOutput(writer, spent[index] as TxOutput);
  writer.u32(sequence);
}

function outputHash(output: TxOutput): Buffer {
  const writer = new ByteWriter();
  writeOutput(writer, output);
  return sha256(writer.take());
}

export const tapLeafHash = (version: number, script: Buffer): Buffer =>
  taggedHash("TapLeaf", new ByteWriter(script.length + 10).u8(version).varBytes(script).take());

/** The parent of two nodes. Their order does not matter. */
export const tapBranchHash = (a: Buffer, b: Buffer): Buffer =>
  a.compare(b) < 0 ? taggedHash("TapBranch", a, b) : taggedHash("TapBranch", b, a);

/** The tweak of the internal key: with the root of the tree of scripts, or without one. */
export const tapTweakHash = (internalKey: Buffer, root: Buffer = Buffer.alloc(0)): Buffer =>
  taggedHash("TapTweak", internalKey, root);

export const isControlBlockSize = (size: number): boolean =>
  size >= CONTROL_BASE && size <= CONTROL_BASE + 32 * MAX_BRANCHES && (size - CONTROL_BASE) % 32 === 0;

/** The root of the script tree, calculated from a leaf and its control block. */
export function tapRoot(control: Buffer, leafHash: Buffer): Buffer {
  let node = leafHash;
  for (let at = CONTROL_BASE; at < control.length; at += 32) node = tapBranchHash(node, control.subarray(at, at + 32));
  return node;
}

/** Splits a control block. Its size must have been checked. */
export const readControl = (control: Buffer): { leafVersion: number; parity: number; internalKey: Buffer } => ({
  leafVersion: (control[0] as number) & 0xfe,
  parity: (control[0] as number) & 1,
  internalKey: control.subarray(1, CONTROL_BASE),
});
