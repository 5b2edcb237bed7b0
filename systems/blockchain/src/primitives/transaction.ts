/** Transactions and their serialization. Their ids are cached, so never mutate one: spread it into a new object. */

import { BlockchainError } from "../errors.ts";
import { ITEMS_PER_STEP, runToEnd, type Steps } from "../time-slices.ts";
import { type ByteReader, ByteWriter, compactSizeLength, ByteReader as Reader } from "./bytes.ts";
import { sha256d } from "./hash.ts";

/** Identifies an output: the id of its transaction, in internal byte order, and the output's index. */
export interface OutPoint {
  readonly hash: Buffer;
  /** An unsigned 32-bit number. In the input of a coinbase it is 0xffffffff, and the hash is zero. */
  readonly index: number;
}

export interface TxInput {
  readonly prevout: OutPoint;
  /** The scriptSig. */
  readonly script: Buffer;
  readonly sequence: number;
  /** Empty if the input has no witness. */
  readonly witness: readonly Buffer[];
}

export interface TxOutput {
  /** In satoshis. `checkTransaction` checks that it is between 0 and 21 million coins, and so a safe integer. */
  readonly value: number;
  /** The exact amount if `value` is not a safe integer: the txid covers even an invalid amount. */
  readonly wideValue?: bigint;
  /** The scriptPubKey. */
  readonly script: Buffer;
}

export interface Transaction {
  /** Unsigned 32-bit. */
  readonly version: number;
  readonly inputs: readonly TxInput[];
  readonly outputs: readonly TxOutput[];
  readonly lockTime: number;
}

/** Values that are computed only once per transaction object. */
interface Derived {
  txid?: Buffer;
  wtxid?: Buffer;
  baseSize?: number;
  totalSize?: number;
}

const derived = new WeakMap<Transaction, Derived>();

/**
 * A transaction that was read from bytes. It remembers where those are, so its ids, sizes and serialization can be
 * taken from them.
 *
 * It stores its computed values itself: a weak map for all transactions of a block would cost more than computing them.
 * Spreading it gives a plain object without any of this, as is necessary for altered transactions.
 */
class ReadTransaction implements Transaction {
  readonly version: number;
  readonly inputs: readonly TxInput[];
  readonly outputs: readonly TxOutput[];
  readonly lockTime: number;
  readonly #source: Buffer;
  readonly #from: number;
  readonly #to: number;
  /** Where its witnesses begin; 0 if it has none. */
  readonly #witnessFrom: number;
  readonly #derived: Derived = {};

  constructor(parts: Transaction, source: Buffer, from: number, to: number, witnessFrom: number) {
    this.version = parts.version;
    this.inputs = parts.inputs;
    this.outputs = parts.outputs;
    this.lockTime = parts.lockTime;
    this.#source = source;
    this.#from = from;
    this.#to = to;
    this.#witnessFrom = witnessFrom;
  }

  get derived(): Derived {
    return this.#derived;
  }

  get hasWitness(): boolean {
    return this.#witnessFrom > 0;
  }

  get totalSize(): number {
    return this.#to - this.#from;
  }

  get baseSize(): number {
    return this.hasWitness
      ? this.totalSize - WITNESS_PREFIX - (this.#to - LOCK_TIME_SIZE - this.#witnessFrom)
      : this.totalSize;
  }

  /** Its original bytes. Undefined if they contain witnesses and `withWitness` is false. */
  whole(withWitness: boolean): Buffer | undefined {
    return withWitness || !this.hasWitness ? this.#source.subarray(this.#from, this.#to) : undefined;
  }

  /** Writes its original bytes, with or without the witnesses. */
  write(writer: ByteWriter, withWitness: boolean): void {
    if (withWitness || !this.hasWitness) {
      writer.copy(this.#source, this.#from, this.#to);
      return;
    }
    const body = this.#from + VERSION_SIZE;
    writer.copy(this.#source, this.#from, body);
    writer.copy(this.#source, body + WITNESS_PREFIX, this.#witnessFrom);
    writer.copy(this.#source, this.#to - LOCK_TIME_SIZE, this.#to);
  }
}

const VERSION_SIZE = 4;
const LOCK_TIME_SIZE = 4;
/** The length of marker and flag. */
const WITNESS_PREFIX = 2;

function derivedOf(tx: Transaction): Derived {
  if (tx instanceof ReadTransaction) return tx.derived;
  let known = derived.get(tx);
  if (known === undefined) {
    known = {};
    derived.set(tx, known);
  }
  return known;
}

const noWitness: readonly Buffer[] = [];
const WITNESS_MARKER = 0;
const WITNESS_FLAG = 1;
const MIN_INPUT_BYTES = 41;
const MIN_OUTPUT_BYTES = 9;

type Mutable<T> = { -readonly [K in keyof T]: T[K] };

const readInput = (reader: ByteReader): Mutable<TxInput> => ({
  prevout: { hash: reader.hash(), index: reader.u32() },
  script: reader.varBytes(),
  sequence: reader.u32(),
  witness: noWitness,
});

export function readOutput(reader: ByteReader): TxOutput {
  const value = reader.wideI64();
  const script = reader.varBytes();
  return typeof value === "number" ? { value, script } : { value: Number(value), wideValue: value, script };
}

export const readOutputs = (reader: ByteReader): TxOutput[] => reader.list(MIN_OUTPUT_BYTES, () => readOutput(reader));

/** A witness may have millions of empty items, and each buffer of its own would take a hundred bytes. */
const EMPTY_ITEM = Buffer.alloc(0);

function readWitnessItem(reader: ByteReader): Buffer {
  const size = reader.count(1);
  return size === 0 ? EMPTY_ITEM : reader.bytes(size);
}

export interface ReadOptions {
  readonly witness?: boolean;
}

/**
 * Reads a transaction with or without witness. As in Bitcoin Core, an empty list of inputs followed by a flag means
 * that there are witnesses. A transaction without inputs can therefore be read only with `witness: false`.
 *
 * The lists are read here and not by steps of their own, which would slow down the many small transactions of a block.
 */
export function* transactionSteps(reader: ByteReader, options: ReadOptions = {}): Steps<Transaction> {
  const from = reader.offset;
  const version = reader.u32();
  const inputs: Mutable<TxInput>[] = [];
  const outputs: TxOutput[] = [];
  let count = reader.count(MIN_INPUT_BYTES);
  let flags = 0;
  if (count === 0 && options.witness !== false) {
    flags = reader.u8();
    if (flags === 0) return { version, inputs, outputs, lockTime: reader.u32() };
    count = reader.count(MIN_INPUT_BYTES);
  }
  while (inputs.length < count) if (inputs.push(readInput(reader)) % ITEMS_PER_STEP === 0) yield;
  count = reader.count(MIN_OUTPUT_BYTES);
  while (outputs.length < count) if (outputs.push(readOutput(reader)) % ITEMS_PER_STEP === 0) yield;
  const witnessFrom = flags === 0 ? 0 : reader.offset;
  if ((flags & WITNESS_FLAG) !== 0) {
    let items = 0;
    for (const input of inputs) {
      const witness: Buffer[] = [];
      for (count = reader.count(1); count > 0; count--) {
        witness.push(readWitnessItem(reader));
        if (++items % ITEMS_PER_STEP === 0) yield;
      }
      input.witness = witness;
    }
    if (items === 0) throw new BlockchainError("malformed", "superfluous witness record");
  }
  if ((flags & ~WITNESS_FLAG) !== 0) throw new BlockchainError("malformed", "unknown transaction flag");
  const parts = { version, inputs, outputs, lockTime: reader.u32() };
  return new ReadTransaction(parts, reader.source, from, reader.offset, witnessFrom);
}

export const readTransaction = (reader: ByteReader, options?: ReadOptions): Transaction =>
  runToEnd(transactionSteps(reader, options));

/** Throws `malformed` unless the bytes are exactly one transaction. */
export function* decodeTransactionSteps(bytes: Uint8Array, options?: ReadOptions): Steps<Transaction> {
  const reader = new Reader(bytes);
  const tx = yield* transactionSteps(reader, options);
  reader.finish();
  return tx;
}

export const decodeTransaction = (bytes: Uint8Array, options?: ReadOptions): Transaction =>
  runToEnd(decodeTransactionSteps(bytes, options));

export const hasWitness = (tx: Transaction): boolean =>
  tx instanceof ReadTransaction ? tx.hasWitness : tx.inputs.some((input) => input.witness.length > 0);

function writeInput(writer: ByteWriter, input: TxInput): void {
  writer.bytes(input.prevout.hash).u32(input.prevout.index).varBytes(input.script).u32(input.sequence);
}

export function writeOutput(writer: ByteWriter, output: TxOutput): void {
  if (output.wideValue === undefined) writer.i64(output.value);
  else writer.u64(BigInt.asUintN(64, output.wideValue));
  writer.varBytes(output.script);
}

/** Writes the witnesses too if there are any, unless `witness` is false. */
export function writeTransaction(
  writer: ByteWriter,
  tx: Transaction,
  options: { readonly witness?: boolean } = {},
): void {
  if (tx instanceof ReadTransaction) {
    tx.write(writer, options.witness !== false);
    return;
  }
  const extended = options.witness !== false && hasWitness(tx);
  writer.u32(tx.version);
  if (extended) writer.u8(WITNESS_MARKER).u8(WITNESS_FLAG);
  writer.list(tx.inputs, (input) => writeInput(writer, input));
  writer.list(tx.outputs, (output) => writeOutput(writer, output));
  if (extended) for (const input of tx.inputs) writer.list(input.witness, (item) => writer.varBytes(item));
  writer.u32(tx.lockTime);
}

export function encodeTransaction(tx: Transaction, options: { readonly witness?: boolean } = {}): Buffer {
  const writer = new ByteWriter(options.witness === false ? baseSize(tx) : totalSize(tx));
  writeTransaction(writer, tx, options);
  return writer.take();
}

/** Hashes the bytes where they are, if possible. */
const hashOf = (tx: Transaction, witness: boolean): Buffer =>
  sha256d((tx instanceof ReadTransaction ? tx.whole(witness) : undefined) ?? encodeTransaction(tx, { witness }));

/** The transaction's id: the hash of everything except the witnesses, in internal byte order. Computed once. */
export function txid(tx: Transaction): Buffer {
  const known = derivedOf(tx);
  known.txid ??= hashOf(tx, false);
  return known.txid;
}

/** The hash of everything, witnesses included (BIP 141). Computed once. */
export function wtxid(tx: Transaction): Buffer {
  const known = derivedOf(tx);
  known.wtxid ??= hasWitness(tx) ? hashOf(tx, true) : txid(tx);
  return known.wtxid;
}

const varBytesSize = (bytes: Uint8Array): number => compactSizeLength(bytes.length) + bytes.length;

/** The size without witnesses, in bytes. */
export function baseSize(tx: Transaction): number {
  if (tx instanceof ReadTransaction) return tx.baseSize;
  const known = derivedOf(tx);
  if (known.baseSize === undefined) {
    let size = 8 + compactSizeLength(tx.inputs.length) + compactSizeLength(tx.outputs.length);
    for (const input of tx.inputs) size += 40 + varBytesSize(input.script);
    for (const output of tx.outputs) size += 8 + varBytesSize(output.script);
    known.baseSize = size;
  }
  return known.baseSize;
}

const witnessSize = (witness: readonly Buffer[]): number =>
  witness.reduce((size, item) => size + varBytesSize(item), compactSizeLength(witness.length));

/** The size with witnesses, in bytes. */
export function totalSize(tx: Transaction): number {
  if (tx instanceof ReadTransaction) return tx.totalSize;
  const known = derivedOf(tx);
  if (known.totalSize === undefined) {
    let size = baseSize(tx);
    if (hasWitness(tx)) for (const input of tx.inputs) size += witnessSize(input.witness);
    known.totalSize = hasWitness(tx) ? size + 2 : size;
  }
  return known.totalSize;
}

/** BIP 141: bytes outside the witnesses count four times, those of the witnesses once. */
export const txWeight = (tx: Transaction): number => baseSize(tx) * 3 + totalSize(tx);

/** Virtual bytes, on which fees are based: a quarter of the weight, rounded up. */
export const txVsize = (tx: Transaction): number => Math.ceil(txWeight(tx) / 4);

export const totalValue = (outputs: readonly { readonly value: number }[]): number =>
  outputs.reduce((sum, { value }) => sum + value, 0);

/** Whether an input refers to no output, as only the input of a coinbase does. */
export const isNullOutPoint = (point: OutPoint): boolean =>
  point.index === 0xffffffff && point.hash.every((byte) => byte === 0);

export const isCoinbase = (tx: Transaction): boolean =>
  tx.inputs.length === 1 && isNullOutPoint((tx.inputs[0] as TxInput).prevout);

const keyBytes = Buffer.alloc(36);

/** An outpoint as a key for maps: one character for each byte of its hash and of its index, which is little-endian. */
export function outPointKey({ hash, index }: OutPoint): string {
  keyBytes.set(hash);
  keyBytes.writeUInt32LE(index, 32);
  return keyBytes.toString("latin1");
}
