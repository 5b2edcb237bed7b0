/**
 * Encodes the batches of rows that a slot migration sends to the target shard, which logs them in this form.
 *
 *     batch = (kind (8 bit) | length (varint) | key | length (varint) | value)*
 *
 * A large value is split into pieces, one per batch. The last piece has the row's own kind, plus the flag `IS_JOINED`.
 */

import { allocate, EMPTY } from "../../buffers.ts";
import { ByteReader, sizedLength, writeSized } from "../encoding/bytes.ts";

/** These numbers are stored in logs and must never change. */
export const ITEMS = {
  /** A key and its stored value. For a large collection that is its main row ("head"), and its "parts" follow. */
  key: 1,
  /** The new head of a large collection whose parts the target has. */
  head: 2,
  removeKey: 3,
  /** The key whose collection the next parts belong to, if it has not come in this batch. */
  owner: 4,
  /** Its key is without the collection's id, which differs between shards. */
  part: 5,
  removePart: 6,
  piece: 7,
  /** Removes all metadata (metadata.ts) of the kind that the key names: users, libraries or scripts. */
  removeMetadata: 8,
  /** One user, library or script. The key is the kind, a space, and the name. */
  metadata: 9,
  /** Like `key`, for one that this move has not sent before. A target begins without foreign keys, so it need not look. */
  newKey: 10,
} as const;

export const IS_JOINED = 0x80;

export interface Item {
  readonly kind: number;
  readonly key: Buffer;
  readonly value: Buffer;
}

/** A batch takes the target some milliseconds, and fits into an entry at the lowest MAX_VALUE_MIB. */
const MAX_ITEMS = 2048;
/** A `newKey` item counts this much towards `MAX_ITEMS`, since the target stores it without a lookup. */
const NEW_KEY_WEIGHT = 0.5;
const BATCH_BYTES = 512 * 1024;

export function* itemsIn(batch: Uint8Array): Generator<Item> {
  for (const reader = new ByteReader(batch); !reader.atEnd;)
    yield { kind: reader.byte(), key: reader.sized(), value: reader.sized() };
}

export class BatchWriter {
  readonly #complete: Buffer[] = [];
  #bytes = allocate(BATCH_BYTES);
  #at = 0;
  #items = 0;
  #owner: Uint8Array | undefined;

  get isEmpty(): boolean {
    return this.#complete.length === 0 && this.#items === 0;
  }

  /** How full the next batch is; 1 or more when it is complete. */
  get fill(): number {
    return this.#complete.length + Math.max(this.#at / BATCH_BYTES, this.#items / MAX_ITEMS);
  }

  /** Copies the bytes. For a part, `owner` is the key of its collection. */
  add(kind: number, key: Uint8Array, value: Uint8Array = EMPTY, owner?: Uint8Array): void {
    let rest = value;
    for (; rest.length > BATCH_BYTES; rest = rest.subarray(BATCH_BYTES)) {
      this.#write(ITEMS.piece, EMPTY, rest.subarray(0, BATCH_BYTES));
      this.#endBatch();
    }
    if (owner && owner !== this.#owner) this.#write(ITEMS.owner, owner, EMPTY);
    this.#write(rest === value ? kind : kind | IS_JOINED, key, rest);
    this.#owner = owner ?? key;
    if (this.#at >= BATCH_BYTES || this.#items >= MAX_ITEMS) this.#endBatch();
  }

  /** The next batch, which may be empty. */
  take(): Buffer {
    if (this.#complete.length === 0) this.#endBatch();
    return this.#complete.shift() as Buffer;
  }

  #write(kind: number, key: Uint8Array, value: Uint8Array): void {
    const end = this.#at + 1 + sizedLength(key) + sizedLength(value);
    if (end > this.#bytes.length) this.#bytes = Buffer.concat([this.#bytes], end);
    this.#bytes[this.#at] = kind;
    this.#at = writeSized(this.#bytes, value, writeSized(this.#bytes, key, this.#at + 1));
    this.#items += kind === ITEMS.newKey ? NEW_KEY_WEIGHT : 1;
  }

  #endBatch(): void {
    this.#complete.push(Buffer.from(this.#bytes.subarray(0, this.#at)));
    this.#at = 0;
    this.#items = 0;
    this.#owner = undefined;
  }
}
