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
    const expected = await digest(content(), cutoff, expiringHashes);
    const found = await digest(keysIn(chunksFrom(client)), cutoff, expiringHashes);
    if (expected.sum === found.sum) return found.count;
    throw new KvStoreError(
      "refused",
      `Restored ${expected.count} keys, but ${found.count} were read back, or some differ. Is another client writing?`,
    );
  };
}

/**
 * Hashes the rows, which always arrive in key order, except those that expire before `cutoff`. The call for the backup
 * fills `expiringHashes`, so that the call for the live data skips the same hashes even if their field is gone by then.
 */
async function digest(
  content: AsyncIterable<SnapshotRows>,
  cutoff: number,
  expiringHashes: Set<string>,
): Promise<{ sum: string; count: number }> {
  const changesSoon = (database: number, { key, stored }: Row): boolean => {
    const isDue = (firstExpiryIn(stored) ?? Number.POSITIVE_INFINITY) <= cutoff;
    const id = (): string => `${database}:${key.toString("latin1")}`;
    if (isDue && hasFieldTimes(stored)) expiringHashes.add(id());
    return isDue || (expiringHashes.size > 0 && expiringHashes.has(id()));
  };
  const hash = createHash("sha256");
  const skippedCollectionIds = new Set<number>();
  const strings = new StringDigests();
  let count = 0;
  for await (const part of content) {
    if ("header" in part) continue;
    const isKeys = "rows" in part;
    for (const { key, stored } of isKeys ? part.rows : part.parts) {
      // Leave out users and function libraries, which may be those from before the restore.
      const isLeftOut = isKeys
        ? changesSoon(part.database, { key, stored })
        : skippedCollectionIds.has(collectionIdOf(key)) || isMetadataKey(key);
      if (isLeftOut) skippedCollectionIds.add(collectionIdIn(stored) ?? -1);
      else if (!(isKeys ? strings.addKey(part.database, { key, stored }) : strings.addPart({ key, stored })))
        hash
          .update(`${isKeys ? part.database : ""}:${key.length}:${stored.length}:`)
          .update(key)
          .update(stored);
      if (isKeys && !isLeftOut) count++;
    }
  }
  return { sum: hash.update(String(strings.sum)).digest("hex"), count };
}
