/**
 * Parses Bitcoin's blocks and transactions, as far as this program needs them. The bridge reads every input of every
 * block on the thread that makes the rollup's blocks, so this copies nothing and can stop after each transaction.
 */
import { createHash } from "node:crypto";
import type { Bytes } from "@coracle/evm";
import { MojaveError } from "../errors.ts";

/** An output of a transaction. Ids and hashes are in the form that nodes show. */
export interface Outpoint {
  readonly txid: string;
  readonly index: number;
}

/** The input sequence that signals replace-by-fee (BIP 125). */
export const REPLACEABLE = 0xfffffffd;

export interface BitcoinInput extends Outpoint {
  readonly sequence: number;
  readonly witness: readonly Bytes[];
}

export interface BitcoinOutput {
  /** In satoshis. */
  readonly value: bigint;
  readonly script: Bytes;
}

export interface BitcoinTransaction {
  readonly id: string;
  readonly inputs: readonly BitcoinInput[];
  readonly outputs: readonly BitcoinOutput[];
  readonly lockTime: number;
  /** The serialized transaction. */
  readonly bytes: Bytes;
}

export interface BitcoinBlock {
  readonly height: number;
  readonly hash: string;
  readonly previous: string;
  /** The serialized block. */
  readonly bytes: Buffer;
}

const HEADER_BYTES = 80;
const doubleHash = (bytes: Bytes): Buffer =>
  createHash("sha256").update(createHash("sha256").update(bytes).digest()).digest();
/** Hashes are shown with their bytes reversed. */
const displayHex = (hash: Bytes): string => Buffer.from(hash).reverse().toString("hex");

/** Throws `invalid`. */
export function readBlock(bytes: Buffer, height: number): BitcoinBlock {
  if (bytes.length <= HEADER_BYTES) throw new MojaveError("invalid", "This is not a Bitcoin block: it is too short.");
  const hash = displayHex(doubleHash(bytes.subarray(0, HEADER_BYTES)));
  return { height, hash, previous: displayHex(bytes.subarray(4, 36)), bytes };
}

/** A cheap filter on the serialized block, so that most blocks need no parsing. */
export const containsBytes = ({ bytes }: BitcoinBlock, part: Bytes): boolean => bytes.indexOf(part) >= 0;

/** The txid in wire order: the bytes that any transaction spending one of its outputs contains. */
export const wireTxid = (txid: string): Bytes => Buffer.from(txid, "hex").reverse();

/** When the block was mined, in seconds since 1970. */
export const timeOf = ({ bytes }: BitcoinBlock): number => bytes.readUInt32LE(68);

/** Names an output as `ID:INDEX`. */
export const outpointOf = ({ txid, index }: Outpoint): string => `${txid}:${index}`;

export function parseOutpoint(outpoint: string): Outpoint {
  const [txid = "", index] = outpoint.split(":");
  return { txid, index: Number(index) };
}

/** The transactions of a block. The first one is the coinbase. Throws `invalid`. */
export const transactionsOf = (block: BitcoinBlock): readonly BitcoinTransaction[] => [...eachTransaction(block)];

/** The same, parsed one by one. */
export function* eachTransaction({ bytes }: BitcoinBlock): Generator<BitcoinTransaction> {
  const parser = new Parser(bytes.subarray(HEADER_BYTES));
  for (let left = parser.count(); left > 0; left--) yield parser.transaction();
  parser.end();
}

/** Throws `invalid`. */
export function readTransaction(bytes: Bytes): BitcoinTransaction {
  const parser = new Parser(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length));
  const transaction = parser.transaction();
  parser.end();
  return transaction;
}

const malformed = () => new MojaveError("invalid", "These bytes are not Bitcoin transactions.");

/** Reads the format of BIP 144. */
class Parser {
  readonly #bytes: Buffer;
  #offset = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  transaction(): BitcoinTransaction {
    const start = this.#offset;
    const version = this.#take(4);
    const hasWitnesses = this.#bytes[this.#offset] === 0;
    if (hasWitnesses) this.#take(2);
    const bodyStart = this.#offset;
    const inputs = this.#list(() => {
      const [txid, index] = [displayHex(this.#take(32)), this.#uint32()];
      this.#lengthPrefixed();
      return { txid, index, sequence: this.#uint32(), witness: [] as Bytes[] };
    });
    const outputs = this.#list(() => ({ value: this.#take(8).readBigUInt64LE(), script: this.#lengthPrefixed() }));
    const body = this.#bytes.subarray(bodyStart, this.#offset);
    if (hasWitnesses) for (const input of inputs) input.witness = this.#list(() => this.#lengthPrefixed());
    const lockTime = this.#take(4);
    const id = displayHex(doubleHash(Buffer.concat([version, body, lockTime])));
    return { id, inputs, outputs, lockTime: lockTime.readUInt32LE(), bytes: this.#bytes.subarray(start, this.#offset) };
  }

  /** A CompactSize. None in a block needs eight bytes. */
  count(): number {
    const first = this.#take(1).readUInt8();
    if (first === 0xff) throw malformed();
    return first < 0xfd ? first : first === 0xfd ? this.#take(2).readUInt16LE() : this.#uint32();
  }

  end(): void {
    if (this.#offset !== this.#bytes.length) throw malformed();
  }

  #list<Item>(read: () => Item): Item[] {
    const items: Item[] = [];
    for (let left = this.count(); left > 0; left--) items.push(read());
    return items;
  }

  #lengthPrefixed(): Buffer {
    return this.#take(this.count());
  }

  #uint32(): number {
    return this.#take(4).readUInt32LE();
  }

  #take(length: number): Buffer {
    if (this.#offset + length > this.#bytes.length) throw malformed();
    this.#offset += length;
    return this.#bytes.subarray(this.#offset - length, this.#offset);
  }
}
