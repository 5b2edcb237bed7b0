/** Checks a snapshot as a restore does, and digests its logical content. */
import type { PageRow } from "@coracle/base/lmdb";
import type { Position } from "@coracle/lease-log";
import { keysFilter } from "../backup/snapshot-keys.ts";
import type { SnapshotRows } from "../rdb/content.ts";
import { type SlotRanges, slotOf, slotTable } from "../shards/slot.ts";
import { collectionIdAt } from "../store/collections/head.ts";
import { MAIN_DB } from "../store/databases/directory.ts";
import { DB_PREFIX_BYTES, physicalDbOf } from "../store/databases/physical-db-rows.ts";
import { uint48At } from "../store/encoding/bytes.ts";
import { firstExpiryAt, isExpired } from "../store/encoding/value.ts";
import { keyOfRow } from "../store/integrity/row-checks.ts";
import { RowHash } from "../store/integrity/row-hash.ts";
import type { Row } from "../store/keyspace.ts";
import { partsOf, TABLE_NAMES } from "../store/lmdb/table-names.ts";
import { isMetadataKey } from "../store/metadata.ts";
import { CopyScrub, type CopyVisitor } from "../store/page-copy/copy-scrub.ts";
import { decodeSnapshot } from "../store/snapshot.ts";

/** A base backup has one file: a page copy, or a snapshot of rows if a member or the agent was older than 0.4.0. */
export const PAGES_FILE = "data.kvpages";
export const BASE_FILE = "data.kvsnapshot";

export const baseFileOf = (files: readonly string[]): string => (files.includes(PAGES_FILE) ? PAGES_FILE : BASE_FILE);

export const describeKeys = (count: number): string =>
  `${count.toLocaleString("en-US")} ${count === 1 ? "key" : "keys"}`;

export class ContentDigest {
  keys = 0;
  /** How many of the keys of a page copy have expired by now. */
  expired = 0;
  storeTimeMs = 0;
  // Two hashes, because the frames' sizes decide how keys and parts alternate.
  readonly #keysHash = new RowHash();
  readonly #partsHash = new RowHash();
  readonly #counted: Uint8Array | undefined;

  /** Counts only the keys in `slots`, if they are given. */
  constructor(slots?: SlotRanges) {
    this.#counted = slots && slotTable(slots);
  }

  /** Of all keys, their expiries, users, functions and scripts. Archives store it, so it must never change. */
  get digest(): string {
    return this.#keysHash.copy().update(this.#partsHash.copy().digest()).digest("hex");
  }

  /** Passes the chunks on. Throws `bad-snapshot` before their end, so that a bad copy is never stored. */
  async *check(snapshot: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    const read: Uint8Array[] = [];
    const tee = async function* (): AsyncGenerator<Uint8Array> {
      for await (const chunk of snapshot) {
        read.push(chunk);
        yield chunk;
      }
    };
    const keysOf = keysFilter();
    for await (const frame of decodeSnapshot(tee())) {
      for (const part of keysOf(frame)) this.add(part);
      yield* read.splice(0);
    }
    yield* read;
  }

  /** Like `check`, for a page copy. */
  async *checkPages(at: Position, copy: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    const scrub = new CopyScrub(at, this.visitCopy);
    for await (const chunk of copy) {
      for (const _ of scrub.read(chunk));
      yield chunk;
    }
    scrub.end();
  }

  /** Adds the rows of a page copy that `keysFilter` would choose from a snapshot. */
  readonly visitCopy: CopyVisitor = ({ timeMs, live, areas }) => {
    this.storeTimeMs = timeMs;
    const nowMs = Date.now();
    const owners = new Set<number>();
    const addKey = (row: PageRow, database: number, prefixBytes: number): undefined => {
      if (database < 0) return;
      const id = collectionIdAt(row.bytes, row.start);
      if (id !== undefined) owners.add(id);
      this.#keysHash.addByte(database).addInPlace(row, prefixBytes);
      if (this.#counted && this.#counted[slotOf(row.key(1 + prefixBytes))] !== 1) return;
      this.keys++;
      const isDue = (firstExpiryAt(row.bytes, row.start) ?? Infinity) <= nowMs;
      if (isDue && isExpired(row.bytes.subarray(row.start), nowMs)) this.expired++;
    };
    const addPart = (row: PageRow): undefined => {
      const id = uint48At(row.page, row.keyStart + 1);
      const physicalDb = id === 0 ? physicalDbOf(keyOfRow(row)) : undefined;
      if (physicalDb !== undefined) addKey(row, areas.indexOf(physicalDb), DB_PREFIX_BYTES);
      else if (id === 0 ? isMetadataKey(keyOfRow(row)) : owners.has(id)) this.#partsHash.addByte(0).addInPlace(row);
    };
    const main = areas.indexOf(MAIN_DB);
    return { [TABLE_NAMES.data[live]]: (row) => addKey(row, main, 0), [TABLE_NAMES.data[partsOf(live)]]: addPart };
  };

  add(part: SnapshotRows): void {
    const counted = this.#counted;
    if ("header" in part) this.storeTimeMs = part.header.timeMs;
    else if ("parts" in part) addRows(this.#partsHash, 0, part.parts);
    else {
      addRows(this.#keysHash, part.database, part.rows);
      this.keys += counted ? part.rows.filter(({ key }) => counted[slotOf(key)] === 1).length : part.rows.length;
    }
  }
}

function addRows(hash: RowHash, database: number, rows: readonly Row[]): void {
  for (const { key, stored } of rows) hash.addByte(database).add(key, stored);
}
