/** Checks a snapshot as a restore does, and digests its logical content. */
import { createHash, type Hash } from "node:crypto";
import { keysFilter } from "../backup/snapshot-keys.ts";
import type { SnapshotRows } from "../rdb/content.ts";
import { type SlotRanges, slotOf, slotTable } from "../shards/slot.ts";
import type { Row } from "../store/keyspace.ts";
import { decodeSnapshot } from "../store/snapshot.ts";

/** The only file of a base backup: a snapshot as a replica gets it. */
export const BASE_FILE = "data.kvsnapshot";

export const describeKeys = (count: number): string =>
  `${count.toLocaleString("en-US")} ${count === 1 ? "key" : "keys"}`;

export class ContentDigest {
  keys = 0;
  storeTimeMs = 0;
  // Two hashes, because the frames' sizes decide how keys and parts alternate.
  readonly #keysHash = createHash("sha256");
  readonly #partsHash = createHash("sha256");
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

function addRows(hash: Hash, database: number, rows: readonly Row[]): void {
  const prefix = Buffer.alloc(9, database);
  for (const { key, stored } of rows) {
    prefix.writeUInt32BE(stored.length, prefix.writeUInt32BE(key.length, 1));
    hash.update(prefix).update(key).update(stored);
  }
}
