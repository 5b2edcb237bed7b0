/**
 * @format mezo and mojave: An empty block, in the table `header` of `blocks/`
 * An idle chain makes only blocks with an empty body. Each such block is stored as just its header, shortened to a
 * quarter of the normal size. The block's other parts are derived from the header. The row is a marker byte that no
 * header begins with, then the header's fields in RLP. An empty list, which is never a valid field, stands for a
 * field's usual value.
 * @since 0.3.0: this form. The first start converts the genesis block, and leaves other old blocks as they are. Older
 * releases then fail to start, with an error about RLP. Backups and snapshots keep their format.
 */
import { createHash } from "node:crypto";
import { ommersHashOf } from "../block/block.ts";
import { areEqual, concat, EMPTY } from "../bytes/bytes.ts";
import { splitRlp, splitRlpList } from "../rlp/decode.ts";
import { encodeRlp, encodeRlpList } from "../rlp/encode.ts";
import { EMPTY_ROOT } from "../trie/node.ts";
import type { Bytes } from "../types.ts";

export interface BlockParts {
  readonly header: Bytes;
  /** The whole block as RLP. */
  readonly block: Bytes;
  /** 20 bytes for each transaction. Recovering senders again would take up most of the time for reading a block. */
  readonly senders: Bytes;
  readonly receipts: Bytes;
}

const FORMAT = 1;
const EMPTY_LIST = Uint8Array.of(0xc0);
/** The position of `withdrawalsRoot`. A block whose header has it has a list of withdrawals. */
const WITHDRAWALS_ROOT = 16;

const zeros = (length: number): Bytes => encodeRlp(new Uint8Array(length));

/** Encoded, by their position in the header. Stored rows depend on these values. */
const USUAL_FIELDS: Readonly<Record<number, Bytes>> = {
  1: encodeRlp(ommersHashOf([])),
  2: zeros(20), // coinbase
  4: encodeRlp(EMPTY_ROOT), // transactionsRoot
  5: encodeRlp(EMPTY_ROOT), // receiptsRoot
  6: zeros(256), // logsBloom
  13: zeros(32), // mixHash
  14: zeros(8), // nonce
  [WITHDRAWALS_ROOT]: encodeRlp(EMPTY_ROOT),
  19: zeros(32), // parentBeaconBlockRoot
  20: encodeRlp(createHash("sha256").digest()), // requestsHash
};

export const isEmptyBlockRow = (row: Bytes): boolean => row[0] === FORMAT;

/** Undefined unless `emptyBlockPart` would give back exactly these parts. */
export function emptyBlockRow({ header, block, senders, receipts }: BlockParts): Bytes | undefined {
  if (senders.length > 0 || !areEqual(receipts, EMPTY_LIST)) return undefined;
  const fields = splitRlpList(header);
  if (!areEqual(block, blockOf(fields))) return undefined;
  const short = fields.map((field, position) =>
    areEqual(field, USUAL_FIELDS[position] ?? EMPTY) ? EMPTY_LIST : field,
  );
  return concat(Uint8Array.of(FORMAT), ...short);
}

export function emptyBlockPart(row: Bytes, part: keyof BlockParts): Bytes {
  if (part === "senders") return EMPTY;
  if (part === "receipts") return EMPTY_LIST.slice();
  const fields = Array.from(splitRlp(row.subarray(1)), (field, position) =>
    field[0] === EMPTY_LIST[0] ? (USUAL_FIELDS[position] as Bytes) : field,
  );
  return part === "header" ? encodeRlpList(fields) : blockOf(fields);
}

/** The header, and empty lists of transactions, ommers and withdrawals. */
const blockOf = (fields: readonly Bytes[]): Bytes =>
  encodeRlpList([
    encodeRlpList(fields),
    EMPTY_LIST,
    EMPTY_LIST,
    ...(fields.length > WITHDRAWALS_ROOT ? [EMPTY_LIST] : []),
  ]);
