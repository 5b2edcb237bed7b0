/**
 * Stores a batch of a slot migration (batch.ts) on the target shard. Its keys stay hidden from clients until the shard
 * owns their slots, and cause no notifications.
 */

import { KvStoreError, newerVersion } from "../../errors.ts";
import { type SlotRanges, slotOf, slotTable } from "../../shards/slot.ts";
import { collectionIdIn, isSplitString, withPartsId } from "../collections/head.ts";
import { CollectionParts, newCollection } from "../collections/parts.ts";
import { uint48Bytes } from "../encoding/bytes.ts";
import { MAX_HEADER_BYTES } from "../encoding/value.ts";
import { markSplitStrings } from "../format-mark.ts";
import { PIECES, type SlotOwnership } from "../keyspaces/slot-ownership.ts";
import { rowBytes } from "../memtable/size-counter.ts";
import {
  METADATA_EDITS,
  type MetadataChange,
  type MetadataKind,
  metadataArguments,
  versionOf,
  walkMetadata,
} from "../metadata.ts";
import { isStamped } from "../settings.ts";
import { IS_JOINED, ITEMS, itemsIn } from "./batch.ts";

export class SlotImport {
  /** How many more keys there are than before. */
  addedKeys = 0;
  /** How many more bytes of rows there are. The rows of a removed large collection are not subtracted. */
  addedBytes = 0;
  readonly #ownership: SlotOwnership;
  readonly #version: number;
  readonly #movingSlots: Uint8Array | undefined;
  readonly #pieces: CollectionParts;
  /** The key prefix of the large collection whose rows ("parts") come next. */
  #prefix: Buffer | undefined;

  /**
   * `version` is that of the shard's migration state (shards/record.ts). It differs for each batch. `slots` are those
   * that move here; undefined for a batch that removes leftovers.
   */
  constructor(ownership: SlotOwnership, version: number, slots: SlotRanges | undefined) {
    this.#movingSlots = slots && slotTable(slots);
    this.#ownership = ownership;
    this.#version = version;
    this.#pieces = new CollectionParts(ownership.space.parts, 0);
  }

  /** Throws `corrupt` for a batch that does not fit the ones before. */
  run(batch: Uint8Array): void {
    for (const { kind, key, value } of itemsIn(batch))
      this.#store(kind & ~IS_JOINED, key, kind & IS_JOINED ? this.#joinPieces(value) : value);
  }

  #store(kind: number, key: Buffer, value: Buffer): void {
    if (kind === ITEMS.newKey) this.#replace(this.#checkForeign(key), value, undefined);
    else if (kind === ITEMS.key || kind === ITEMS.head)
      this.#replace(key, value, this.#oldRow(key), kind === ITEMS.head);
    else if (kind === ITEMS.removeKey) this.#replace(key, undefined, this.#oldRow(key));
    else if (kind === ITEMS.owner) this.#prefix = uint48Bytes(requireCollectionId(this.#oldRow(key)));
    else if (kind === ITEMS.part) this.#replacePart(key, value);
    else if (kind === ITEMS.removePart) this.#replacePart(key, undefined);
    else if (kind === ITEMS.piece) this.#addPiece(value);
    else if (kind === ITEMS.removeMetadata) this.#removeMetadata(key.toString() as MetadataKind);
    else if (kind === ITEMS.metadata) this.#addMetadata(key.toString("latin1"), value);
    else throw newerVersion(`a moved row of kind ${kind}`);
  }

  #replace(key: Buffer, value: Buffer | undefined, old: Buffer | undefined, hasParts = false): void {
    const { space, rows } = this.#ownership;
    const isLargeCollection = value !== undefined && collectionIdIn(value) !== undefined;
    const id = !isLargeCollection ? undefined : hasParts ? requireCollectionId(old) : newCollection(space.parts).id;
    if (value && isSplitString(value)) markSplitStrings(space.parts);
    this.#prefix = id === undefined ? undefined : uint48Bytes(id);
    // `old` comes from `getHeader`, which truncates long strings to this length. Then look up the real size.
    const mayBeTruncated = old?.length === MAX_HEADER_BYTES;
    this.addedBytes += rowBytes(key, value?.length) - (mayBeTruncated ? rows.bytesOf(key) : rowBytes(key, old?.length));
    if (value || old) space.replaceHidden(key, value && id !== undefined ? withPartsId(value, id) : value, old);
    this.addedKeys += (value ? 1 : 0) - (old ? 1 : 0);
  }

  #oldRow(key: Buffer): Buffer | undefined {
    return this.#ownership.rows.getHeader(this.#checkForeign(key));
  }

  #checkForeign(key: Buffer): Buffer {
    if (!this.#ownership.isForeign(key)) throw badBatch("a key of one of this shard's own slots");
    if (this.#movingSlots?.[slotOf(key)] === 0) throw badBatch("a key of a slot that is not moving");
    return key;
  }

  #replacePart(rest: Buffer, value: Buffer | undefined): void {
    if (!this.#prefix) throw badBatch("a part without its collection");
    const { parts } = this.#ownership.space;
    const key = Buffer.concat([this.#prefix, rest]);
    this.addedBytes += rowBytes(key, value?.length) - parts.bytesOf(key);
    if (value) parts.put(key, value);
    else parts.remove(key);
  }

  #addPiece(piece: Buffer): void {
    this.#pieces.put(PIECES, this.#version, piece);
    this.addedBytes += piece.length;
  }

  #joinPieces(last: Buffer): Buffer {
    const pieces = [...this.#pieces.range(PIECES)];
    const value = Buffer.concat([...pieces.map((piece) => piece.value), last]);
    this.addedBytes -= value.length - last.length;
    for (const { key } of pieces) this.#pieces.remove(PIECES, key);
    return value;
  }

  #removeMetadata(kind: MetadataKind): void {
    const { parts } = this.#ownership.space;
    if (versionOf(parts, kind) === undefined) return;
    const removals = Array.from(walkMetadata(parts, kind), ([name]): MetadataChange => [name, undefined]);
    this.#changeMetadata(kind, removals);
  }

  #addMetadata(key: string, text: Buffer): void {
    const space = key.indexOf(" ");
    this.#changeMetadata(key.slice(0, space) as MetadataKind, [[key.slice(space + 1), text]]);
  }

  /** What has a stamp comes by the exchange of settings, and may be newer than the source's copy. */
  #changeMetadata(kind: MetadataKind, all: readonly MetadataChange[]): void {
    const changes = all.filter(([name]) => !isStamped(this.#ownership.space.parts, kind, name));
    const mark = Buffer.from(`${this.#ownership.record?.incarnation} ${this.#version}`);
    METADATA_EDITS.note(this.#ownership.space, metadataArguments(kind, mark, changes) as readonly Buffer[]);
  }
}

function requireCollectionId(stored: Buffer | undefined): number {
  const id = stored && collectionIdIn(stored);
  if (id === undefined) throw badBatch("changes of a collection that is not here");
  return id;
}

const badBatch = (what: string): KvStoreError => new KvStoreError("corrupt", `A move has sent ${what}.`);
