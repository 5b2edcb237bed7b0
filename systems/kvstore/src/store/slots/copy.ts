/**
 * Copies the rows of migrating hash slots while clients go on writing. It scans the live keys in slices, and marks
 * scanned rows as dirty when they change; their current values are sent again. So no LMDB read transaction stays open,
 * a hot key is tracked once, and after the scan the target is up to date whenever no row is dirty.
 */

import { fromLatin1, latin1 } from "../../buffers.ts";
import type { RowSource } from "../../shards/sender.ts";
import { type SlotRanges, slotOf, slotTable } from "../../shards/slot.ts";
import { uint48Bytes } from "../bytes.ts";
import { collectionIdIn } from "../collections/head.ts";
import { collectionIdOf, ID_BYTES } from "../collections/parts.ts";
import { expectGarbage } from "../garbage.ts";
import { type MetadataKind, versionOf, walkMetadata } from "../metadata.ts";
import type { SlotOwnership } from "../slot-ownership.ts";
import { BatchWriter, ITEMS } from "./batch.ts";

/** A slice of the scan ends after this many rows or bytes, including those of other slots. */
export const SLICE_ROWS = 8192;
export const SLICE_BYTES = 4 * 1024 * 1024;
/** Above this many changed rows, sending them alternates with the scan. */
const MANY_CHANGES = 16_384;
/** Above this many, writers wait. */
const MAX_CHANGES = 131_072;
/** Writes are blocked ("frozen") once at most `FEW_CHANGES` are left, or after `MAX_CATCH_UPS` batches. */
const FEW_CHANGES = 1024;
const MAX_CATCH_UPS = 128;
/** A batch that scans a new large collection counts only this much towards `MAX_CATCH_UPS`, to put off the freeze. */
const SCAN_BATCH_WEIGHT = 1 / 64;
const MAX_COLLECTIONS = 200_000;
/** Users go first, so that they are replaced in one batch. */
const METADATA_ORDER: readonly MetadataKind[] = ["users", "libraries", "scripts"];

/** A large collection whose main row ("head") was sent. Keys are Latin-1 text, which sorts as their bytes do. */
interface Collection {
  readonly name: string;
  readonly id: number;
  /** The last part that was walked; undefined once all were. */
  cursor: string | undefined;
  changed: Set<string> | undefined;
}

export class SlotCopy implements RowSource {
  keys = 0;
  readonly #ownership: SlotOwnership;
  readonly #slots: Uint8Array;
  readonly #writer = new BatchWriter();
  /** The last key that was walked. */
  #cursor: Buffer | undefined;
  #isScanDone = false;
  /** The key at the cursor, while its collection is not sent entirely. */
  #unfinished: string | undefined;
  readonly #dirtyKeys = new Set<string>();
  #dirtyParts = 0;
  #catchUps = 0;
  /** Whether the last batch left no change behind, and whether it ended within the walk of a collection. */
  #last = { hadAll: false, wasWalking: false };
  readonly #byName = new Map<string, Collection>();
  readonly #byId = new Map<number, Collection>();
  /** The versions of the metadata that was sent. Undefined if none is sent, or after the last check at the freeze. */
  #sentVersions: Map<MetadataKind, string | undefined> | undefined;

  /** One copy may run on a store at a time. `withMetadata`: the target gets the users, libraries and scripts too. */
  constructor(ownership: SlotOwnership, slots: SlotRanges, withMetadata: boolean) {
    this.#ownership = ownership;
    this.#slots = slotTable(slots);
    ownership.keys.onWrite = (key) => this.#markKeyDirty(key);
    ownership.space.parts.onWrite = (key) => this.#markPartDirty(key as Buffer);
    this.#sentVersions = withMetadata ? new Map() : undefined;
    this.#sendMetadata();
  }

  get #backlog(): number {
    return this.#dirtyKeys.size + this.#dirtyParts;
  }

  get isCaughtUp(): boolean {
    if (!this.#isScanDone || !this.#writer.isEmpty) return false;
    return (this.#last.hadAll && this.#backlog <= FEW_CHANGES) || this.#catchUps >= MAX_CATCH_UPS;
  }

  get isDrained(): boolean {
    return this.#isScanDone && this.#dirtyKeys.size === 0 && this.#writer.isEmpty;
  }

  get isBehind(): boolean {
    return this.#backlog > MAX_CHANGES;
  }

  get isTooLarge(): boolean {
    return this.#byName.size > MAX_COLLECTIONS;
  }

  next(isFrozen: boolean): Uint8Array {
    if (isFrozen) {
      this.#sendMetadata();
      this.#sentVersions = undefined;
    }
    this.#last.wasWalking = false;
    if (this.#isScanDone) {
      this.#sendChanged(1);
      this.#catchUps += this.#last.wasWalking ? SCAN_BATCH_WEIGHT : 1;
    } else {
      if (this.#backlog > MANY_CHANGES) this.#sendChanged(0.5);
      this.#scanSlice();
    }
    this.#last.hadAll = this.#dirtyKeys.size === 0;
    return this.#writer.take();
  }

  stop(): void {
    this.#ownership.keys.onWrite = undefined;
    this.#ownership.space.parts.onWrite = undefined;
  }

  #markKeyDirty(key: Uint8Array): void {
    if (this.#slots[slotOf(key)] === 0) return;
    if (this.#isScanDone || (this.#cursor && Buffer.compare(key, this.#cursor) <= 0)) this.#dirtyKeys.add(latin1(key));
  }

  /** Not every change of a part changes its head too. */
  #markPartDirty(key: Buffer): void {
    const collection = this.#byId.get(collectionIdOf(key));
    if (!collection) return;
    const text = latin1(key);
    if (collection.cursor !== undefined && text > collection.cursor) return;
    collection.changed ??= new Set();
    if (!collection.changed.has(text)) this.#dirtyParts++;
    collection.changed.add(text);
    this.#dirtyKeys.add(collection.name);
  }

  #scanSlice(): void {
    if (this.#unfinished !== undefined && !this.#sendAgain(this.#unfinished, 1)) return;
    this.#unfinished = undefined;
    if (this.#writer.fill >= 1) return;
    let [rows, sizeBytes] = [0, 0];
    const from = this.#cursor && { start: this.#cursor, afterStart: true };
    for (const { key, stored } of this.#ownership.keys.rows({ ...from, reusesBuffers: true })) {
      if (this.#slots[slotOf(key)] === 1) this.#sendFirst(key, stored);
      sizeBytes += stored.length;
      if (this.#writer.fill >= 1 || ++rows >= SLICE_ROWS || sizeBytes > SLICE_BYTES || this.#unfinished !== undefined) {
        this.#cursor = Buffer.from(key);
        expectGarbage();
        return;
      }
    }
    this.#isScanDone = true;
  }

  #sendFirst(key: Buffer, stored: Buffer): void {
    this.keys++;
    if (collectionIdIn(stored) === undefined) this.#writer.add(ITEMS.newKey, key, stored);
    else if (!this.#send(latin1(key), Buffer.from(key), stored, 1)) this.#unfinished = latin1(key);
  }

  #sendChanged(maxFill: number): void {
    for (const name of this.#dirtyKeys) {
      if (this.#writer.fill >= maxFill) return;
      this.#dirtyKeys.delete(name);
      if (!this.#sendAgain(name, maxFill)) this.#dirtyKeys.add(name);
    }
  }

  #sendAgain(name: string, maxFill: number): boolean {
    if (this.#writer.fill >= maxFill) return false;
    const key = fromLatin1(name);
    return this.#send(name, key, this.#ownership.keys.get(key), maxFill);
  }

  /** Returns whether all that the target lacks of this key has fitted. */
  #send(name: string, key: Buffer, stored: Buffer | undefined, maxFill: number): boolean {
    const id = stored && collectionIdIn(stored);
    const sent = this.#byName.get(name);
    // If the collection was sent under another name meanwhile, the changes since were tracked under that name.
    const isKnown = sent !== undefined && sent.id === id && this.#byId.get(id) === sent;
    if (sent && !isKnown) this.#untrackCollection(sent);
    this.#writer.add(!stored ? ITEMS.removeKey : isKnown ? ITEMS.head : ITEMS.key, key, stored);
    return id === undefined || this.#sendParts(isKnown ? sent : this.#trackCollection(name, id), key, maxFill);
  }

  #trackCollection(name: string, id: number): Collection {
    const collection = { name, id, cursor: latin1(uint48Bytes(id)), changed: undefined };
    this.#byName.set(name, collection);
    this.#byId.set(id, collection);
    return collection;
  }

  #untrackCollection(collection: Collection): void {
    this.#dirtyParts -= collection.changed?.size ?? 0;
    this.#byName.delete(collection.name);
    if (this.#byId.get(collection.id) === collection) this.#byId.delete(collection.id);
  }

  #sendParts(collection: Collection, owner: Buffer, maxFill: number): boolean {
    const { parts } = this.#ownership.space;
    const writer = this.#writer;
    const add = (key: Buffer, stored: Buffer | undefined): void =>
      writer.add(stored ? ITEMS.part : ITEMS.removePart, key.subarray(ID_BYTES), stored, owner);
    // While the walk goes on, changes take at most half of the room, or it might never end.
    const changesFill = collection.cursor === undefined ? maxFill : (writer.fill + maxFill) / 2;
    for (const text of collection.changed ?? []) {
      if (writer.fill >= changesFill) break;
      collection.changed?.delete(text);
      this.#dirtyParts--;
      add(fromLatin1(text), parts.get(fromLatin1(text)));
    }
    if (collection.changed?.size === 0) collection.changed = undefined;
    else if (collection.changed) this.#dirtyKeys.add(collection.name);
    if (collection.cursor === undefined) return true;
    const span = { start: fromLatin1(collection.cursor), afterStart: true, end: uint48Bytes(collection.id + 1) };
    for (const { key, stored } of parts.rows({ ...span, includeEnd: false })) {
      add(key, stored);
      if (writer.fill < maxFill) continue;
      collection.cursor = latin1(key);
      this.#last.wasWalking = true;
      return false;
    }
    collection.cursor = undefined;
    return true;
  }

  #sendMetadata(): void {
    const { parts } = this.#ownership.space;
    for (const kind of METADATA_ORDER) {
      const version = versionOf(parts, kind)?.toString("hex");
      if (!this.#sentVersions || (this.#sentVersions.has(kind) && this.#sentVersions.get(kind) === version)) continue;
      this.#sentVersions.set(kind, version);
      this.#writer.add(ITEMS.removeNotes, fromLatin1(kind));
      for (const [name, text] of walkMetadata(parts, kind))
        this.#writer.add(ITEMS.note, fromLatin1(`${kind} ${name}`), text);
    }
  }
}
