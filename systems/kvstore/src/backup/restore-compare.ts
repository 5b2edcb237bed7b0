/** Reads a restored store back, and compares it with the backup. */
import { createHash } from "node:crypto";
import { type Client, chunksFrom } from "../client/client.ts";
import { KvStoreError } from "../errors.ts";
import type { SnapshotRows } from "../rdb/content.ts";
import { collectionIdIn } from "../store/collections/head.ts";
import { collectionIdOf } from "../store/collections/parts.ts";
import type { Row } from "../store/keyspace.ts";
import { isMetadataKey } from "../store/metadata.ts";
import { firstExpiryIn, hasFieldTimes } from "../store/value.ts";
import { keysIn } from "./snapshot-keys.ts";
import { StringDigests } from "./string-digests.ts";

/** Keys that expire within this time are not compared, since the store's clock may differ. */
const EXPIRY_MARGIN_MS = 60_000;

/** Takes a snapshot, so that later writes don't matter. The returned function compares it, and counts the equal keys. */
export async function beginComparison(
  client: Client,
  content: () => AsyncIterable<SnapshotRows>,
  now: () => number,
): Promise<() => Promise<number>> {
  await client.call("SNAPSHOT");
  const cutoff = now() + EXPIRY_MARGIN_MS;
  return async () => {
    const expiringHashes = new Set<string>();
    const [expected, found] = [new RowDigest(cutoff, expiringHashes), new RowDigest(cutoff, expiringHashes)];
    // Both are read side by side, since the store ends a snapshot that stays unread for minutes.
    const backup = content()[Symbol.asyncIterator]();
    const readBackupPast = async (rowCount: number): Promise<void> => {
      while (expected.rowCount <= rowCount) {
        const next = await backup.next();
        if (next.done) return;
        expected.add(next.value);
      }
    };
    try {
      for await (const part of keysIn(chunksFrom(client))) {
        await readBackupPast(found.rowCount + rowsIn(part).length);
        found.add(part);
      }
      await readBackupPast(Number.POSITIVE_INFINITY);
    } finally {
      await backup.return?.();
    }
    if (expected.sum() === found.sum()) return found.keyCount;
    throw new KvStoreError(
      "refused",
      `Restored ${expected.keyCount} keys, but ${found.keyCount} were read back, or some differ. Is another client writing?`,
    );
  };
}

const rowsIn = (part: SnapshotRows): readonly Row[] => ("rows" in part ? part.rows : "parts" in part ? part.parts : []);

/**
 * Hashes the rows, which always arrive in key order, except those that expire before `cutoff`. The backup's digest must
 * see each key first: it fills `expiringHashes`, so that the store's skips the same hashes even if their field is gone.
 */
class RowDigest {
  /** Neither counts what is left out. */
  keyCount = 0;
  rowCount = 0;
  readonly #cutoff: number;
  readonly #expiringHashes: Set<string>;
  readonly #hash = createHash("sha256");
  readonly #skippedCollectionIds = new Set<number>();
  readonly #strings = new StringDigests();

  constructor(cutoff: number, expiringHashes: Set<string>) {
    this.#cutoff = cutoff;
    this.#expiringHashes = expiringHashes;
  }

  add(part: SnapshotRows): void {
    for (const row of rowsIn(part))
      if ("rows" in part) this.#addKey(part.database, row);
      else this.#addPart(row);
  }

  /** Call this once, at the end. */
  sum(): string {
    return this.#hash.update(String(this.#strings.sum)).digest("hex");
  }

  #addKey(database: number, row: Row): void {
    if (this.#changesSoon(database, row)) {
      this.#skippedCollectionIds.add(collectionIdIn(row.stored) ?? -1);
      return;
    }
    this.keyCount++;
    this.rowCount++;
    if (!this.#strings.addKey(database, row)) this.#update(String(database), row);
  }

  #addPart(row: Row): void {
    // Users and function libraries may be those from before the restore.
    if (this.#skippedCollectionIds.has(collectionIdOf(row.key)) || isMetadataKey(row.key)) return;
    this.rowCount++;
    if (!this.#strings.addPart(row)) this.#update("", row);
  }

  #update(database: string, { key, stored }: Row): void {
    this.#hash.update(`${database}:${key.length}:${stored.length}:`).update(key).update(stored);
  }

  #changesSoon(database: number, { key, stored }: Row): boolean {
    const isDue = (firstExpiryIn(stored) ?? Number.POSITIVE_INFINITY) <= this.#cutoff;
    const id = (): string => `${database}:${key.toString("latin1")}`;
    if (isDue && hasFieldTimes(stored)) this.#expiringHashes.add(id());
    return isDue || (this.#expiringHashes.size > 0 && this.#expiringHashes.has(id()));
  }
}
