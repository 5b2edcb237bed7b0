/**
 * mojave publishes its transactions, and not differences of the state. Those are smaller, but give neither the same
 * hashes nor receipts, and without a validity proof nobody could check them.
 *
 * @format mojave: The blocks' data on Bitcoin
 * For data availability, Bitcoin gets only what executing the blocks can't reproduce. That means each block's time,
 * epoch and transactions, and the bridge's mints.
 *
 *     payload = version | Brotli of the RLP list of the columns
 *
 * Similar values are grouped in columns. So the data compresses well, even though the signature makes up two thirds of
 * a transfer:
 *
 * - Column 0 has an RLP list for each block: [seconds since the block before, extra data, transactions, mints]. Here,
 *   "transactions" is only a count. A mint is [number, kind, recipient, gwei, the deposit or withdrawal it is for].
 * - Column 1 has two bytes for each transaction: its type, and the number of its fields.
 * - Columns 2 + 2n and 3 + 2n contain each transaction's nth field from the end, in RLP. The former has the field's
 *   first byte, and the latter its remaining bytes.
 * @since 0.2.0: version 2, if one of the blocks changes the rules. Older releases stop before executing any block of
 * that payload.
 */

import { promisify } from "node:util";
import { brotliCompress, brotliDecompress, constants } from "node:zlib";
import {
  type Bytes,
  concat,
  decodeRlp,
  decodeRuleChange,
  EMPTY,
  encodeRlp,
  encodeRlpList,
  type Rlp,
  splitRlp,
  splitRlpList,
  toInteger,
} from "@coracle/evm";
import { MojaveError, messageOf } from "../errors.ts";
import type { Mint } from "../records/mints.ts";
import { rlpReaders } from "../rlp.ts";
import { ON_CHAIN_RULES } from "../rules/rules.ts";

export interface BlockData {
  /** In seconds since 1970. */
  readonly timestamp: bigint;
  readonly extraData: Bytes;
  /** Encoded as they are in the block. */
  readonly transactions: readonly Bytes[];
  readonly mints: readonly NumberedMint[];
}

export interface NumberedMint extends Mint {
  readonly number: bigint;
}

/** The decoder's limits. The committer stays below them, even if it adds the largest batch to a nearly full payload. */
export const MAX_PAYLOAD_BYTES = 16 << 20;
const MAX_BLOCKS = 1 << 15;
const MAX_TRANSACTIONS = 1 << 17;
const MAX_MINTS = 1 << 15;

const VERSION = 1;
/**
 * The same encoding, for blocks of which one changes the rules. Release 0.1.0 must stop before it executes any of them:
 * it compares only the last one's hash, and would have stored wrong blocks by then.
 */
const RULE_CHANGE_VERSION = 2;
/** No type of transaction has more. */
const MAX_FIELDS = 14;
const COLUMNS = 2 + 2 * MAX_FIELDS;
/** RLP's prefixes for strings and lists, and the maximum length that fits in the prefix byte. */
const [RLP_STRING, RLP_LIST, RLP_MAX_SHORT_LENGTH] = [0x80, 0xc0, 55];
/** Higher levels take ten times as long, and gain less than a byte for a transfer. */
const BROTLI_QUALITY = 9;

export class PayloadWriter {
  readonly #columns = Array.from({ length: COLUMNS }, () => new Column());
  #timestamp = 0n;
  #version = VERSION;

  /** Before compression. */
  get sizeBytes(): number {
    return this.#columns.reduce((sum, { length }) => sum + length, 0);
  }

  add({ timestamp, extraData, transactions, mints }: BlockData): void {
    const rows = mints.map(({ number, origin, to, gwei, source }) => [number, origin, to, gwei, Buffer.from(source)]);
    this.#put(0, encodeRlp([timestamp - this.#timestamp, extraData, transactions.length, rows]));
    this.#timestamp = timestamp;
    if (decodeRuleChange(extraData, ON_CHAIN_RULES.extraDataOffset)) this.#version = RULE_CHANGE_VERSION;
    for (const encoded of transactions) this.#addTransaction(encoded);
  }

  /** Compresses on another thread. */
  async finish(): Promise<Bytes> {
    const columns = encodeRlp(this.#columns.map(({ bytes }) => bytes));
    const params = {
      [constants.BROTLI_PARAM_QUALITY]: BROTLI_QUALITY,
      [constants.BROTLI_PARAM_SIZE_HINT]: columns.length,
    };
    return concat(Uint8Array.of(this.#version), await promisify(brotliCompress)(columns, { params }));
  }

  #addTransaction(encoded: Bytes): void {
    const type = (encoded[0] as number) < RLP_LIST ? (encoded[0] as number) : 0;
    const fields = splitRlpList(type === 0 ? encoded : encoded.subarray(1), MAX_FIELDS);
    this.#put(1, Uint8Array.of(type, fields.length));
    for (const [fromEnd, field] of fields.reverse().entries()) {
      this.#put(2 + 2 * fromEnd, field.subarray(0, 1));
      this.#put(3 + 2 * fromEnd, field.subarray(1));
    }
  }

  #put(column: number, bytes: Bytes): void {
    this.#columns[column]?.add(bytes);
  }
}

class Column {
  #buffer = new Uint8Array(256);
  length = 0;

  get bytes(): Bytes {
    return this.#buffer.subarray(0, this.length);
  }

  add(bytes: Bytes): void {
    if (this.length + bytes.length > this.#buffer.length) {
      const larger = new Uint8Array(2 * (this.length + bytes.length));
      larger.set(this.bytes);
      this.#buffer = larger;
    }
    this.#buffer.set(bytes, this.length);
    this.length += bytes.length;
  }
}

/** Rejects with `invalid`. Whether the transactions are valid shows when they are executed. */
export async function decodePayload(payload: Bytes): Promise<readonly BlockData[]> {
  try {
    if (payload[0] !== VERSION && payload[0] !== RULE_CHANGE_VERSION) throw malformed("it is of a newer version");
    const raw = await promisify(brotliDecompress)(payload.subarray(1), { maxOutputLength: MAX_PAYLOAD_BYTES });
    const columns = listOf(decodeRlp(new Uint8Array(raw), { maxDepth: 1, maxItems: COLUMNS + 1 }), COLUMNS);
    return readBlocks(columns.map(bytesOf));
  } catch (cause) {
    throw new MojaveError("invalid", `The blocks' data can't be read: ${messageOf(cause)}`, { cause });
  }
}

function readBlocks([rows = EMPTY, ...columns]: readonly Bytes[]): readonly BlockData[] {
  const cursors = columns.map((bytes) => new Cursor(bytes));
  const remaining = { transactions: MAX_TRANSACTIONS, mints: MAX_MINTS };
  const blocks: BlockData[] = [];
  let timestamp = 0n;
  for (const row of splitRlp(rows)) {
    const [seconds, extraData, count, encodedMints] = listOf(decodeRlp(row, { maxDepth: 3, maxItems: 1024 }), 4);
    const [length, mints] = [Number(integerOf(count)), listOf(encodedMints).map(mintOf)];
    remaining.transactions -= length;
    remaining.mints -= mints.length;
    if (blocks.length === MAX_BLOCKS || remaining.transactions < 0 || remaining.mints < 0)
      throw malformed("it has too much");
    timestamp += integerOf(seconds);
    const transactions = Array.from({ length }, () => readTransaction(cursors));
    blocks.push({ timestamp, extraData: bytesOf(extraData), transactions, mints });
  }
  if (cursors.some(({ isAtEnd }) => !isAtEnd)) throw malformed("a column has bytes that belong to no block");
  return blocks;
}

function mintOf(item: Rlp): NumberedMint {
  const [number, origin, to, gwei, source] = listOf(item, 5);
  if (bytesOf(to).length !== 20) throw malformed("a credit names no account");
  return {
    number: integerOf(number),
    origin: integerOf(origin),
    to: bytesOf(to),
    gwei: integerOf(gwei),
    source: Buffer.from(bytesOf(source)).toString(),
  };
}

function readTransaction([shapes, ...cursors]: readonly Cursor[]): Bytes {
  const [type = 0, length = 0] = (shapes as Cursor).take(2);
  if (length > MAX_FIELDS) throw malformed("a transaction has too many fields");
  const fields = Array.from({ length }, (_, fromEnd) =>
    readField(cursors[2 * fromEnd] as Cursor, cursors[2 * fromEnd + 1] as Cursor),
  );
  const list = encodeRlpList(fields.reverse());
  return type === 0 ? list : concat(Uint8Array.of(type), list);
}

/** Puts an RLP item together from the column of first bytes (`heads`) and that of the rest (`tails`). */
function readField(heads: Cursor, tails: Cursor): Bytes {
  const head = heads.take(1);
  const first = head[0] as number;
  if (first < RLP_STRING) return head;
  const size = first - (first < RLP_LIST ? RLP_STRING : RLP_LIST);
  if (size <= RLP_MAX_SHORT_LENGTH) return concat(head, tails.take(size));
  const length = tails.take(size - RLP_MAX_SHORT_LENGTH);
  return concat(head, length, tails.take(Number(toInteger(length))));
}

class Cursor {
  readonly #bytes: Bytes;
  #offset = 0;

  constructor(bytes: Bytes) {
    this.#bytes = bytes;
  }

  get isAtEnd(): boolean {
    return this.#offset === this.#bytes.length;
  }

  take(length: number): Bytes {
    if (length > this.#bytes.length - this.#offset) throw malformed("a column is cut short");
    this.#offset += length;
    return this.#bytes.subarray(this.#offset - length, this.#offset);
  }
}

const malformed = (why: string): MojaveError => new MojaveError("invalid", `${why}.`);

const { bytesOf, listOf, integerOf } = rlpReaders(malformed);
