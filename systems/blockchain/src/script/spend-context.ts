/** A transaction with the outputs that it spends, and the hashes that the signatures of all its inputs share. */
import { ByteWriter } from "../primitives/bytes.ts";
import { sha256 } from "../primitives/hash.ts";
import { type Transaction, type TxOutput, writeOutput } from "../primitives/transaction.ts";

/**
 * Computes each shared hash only once, when a signature first needs it. Otherwise a transaction with n inputs would
 * hash n² bytes. Segwit v0 uses three of them, hashed once more.
 */
export class SpendContext {
  readonly tx: Transaction;
  /** The spent outputs, in the order of the inputs. */
  readonly spent: readonly TxOutput[];
  #prevouts: Buffer | undefined;
  #sequences: Buffer | undefined;
  #outputs: Buffer | undefined;
  #amounts: Buffer | undefined;
  #scripts: Buffer | undefined;
  #doubleHashes: DoubleHashes | undefined;

  constructor(tx: Transaction, spent: readonly TxOutput[]) {
    this.tx = tx;
    this.spent = spent;
  }

  /** SHA-256 of all outpoints that the inputs spend. */
  get prevouts(): Buffer {
    this.#prevouts ??= hashOf(this.tx.inputs, 36, (writer, { prevout }) =>
      writer.bytes(prevout.hash).u32(prevout.index),
    );
    return this.#prevouts;
  }

  get sequences(): Buffer {
    this.#sequences ??= hashOf(this.tx.inputs, 4, (writer, { sequence }) => writer.u32(sequence));
    return this.#sequences;
  }

  get outputs(): Buffer {
    this.#outputs ??= hashOf(this.tx.outputs, 43, writeOutput);
    return this.#outputs;
  }

  /** SHA-256 of all spent amounts. */
  get amounts(): Buffer {
    this.#amounts ??= hashOf(this.spent, 8, (writer, { value }) => writer.i64(value));
    return this.#amounts;
  }

  /** SHA-256 of the scripts of all spent outputs. */
  get scripts(): Buffer {
    this.#scripts ??= hashOf(this.spent, 35, (writer, { script }) => writer.varBytes(script));
    return this.#scripts;
  }

  /** The three hashes for segwit v0. Computed together, since mostly all are needed. */
  get doubleHashes(): DoubleHashes {
    this.#doubleHashes ??= {
      prevouts: sha256(this.prevouts),
      sequences: sha256(this.sequences),
      outputs: sha256(this.outputs),
    };
    return this.#doubleHashes;
  }
}

interface DoubleHashes {
  readonly prevouts: Buffer;
  readonly sequences: Buffer;
  readonly outputs: Buffer;
}

function hashOf<T>(all: readonly T[], usualSize: number, write: (writer: ByteWriter, element: T) => void): Buffer {
  const writer = new ByteWriter(usualSize * all.length);
  for (const element of all) write(writer, element);
  return sha256(writer.take());
}
