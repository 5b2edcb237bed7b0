/**
 * Keeps out of a base backup the values that were deleted, but that `reap` has not removed yet. Members can't leave them
 * out for each other, since they compare all rows.
 *
 * The log must replay to the same keys without them. So the keys of a flushed database stay, with their expiries and
 * without their values: they count against the number of expired keys that one `reap` removes (expiry.ts).
 */
import { PageRow } from "@coracle/base/lmdb";
import { EMPTY } from "../../buffers.ts";
import { collectionIdAt } from "../collections/head.ts";
import { disposedIdIn } from "../collections/parts.ts";
import type { DatabaseDirectory } from "../databases/directory.ts";
import { physicalDbOf } from "../databases/physical-db-rows.ts";
import { uint48At } from "../encoding/bytes.ts";
import { withChecksum } from "../encoding/row-checksum.ts";
import { firstExpiryAt, storedValue } from "../encoding/value.ts";
import { keyOfRow } from "../integrity/row-checks.ts";

/** Give it all keys, and then all parts, in order. It returns the row to keep in each one's place. */
export class DeletedRows {
  readonly #directory: DatabaseDirectory;
  readonly #deletedIds = new Set<number | undefined>();
  /** The collections that a flush may have orphaned (reclaim.ts), but that have a key. */
  readonly #sparedIds = new Set<number>();

  constructor(directory: DatabaseDirectory) {
    this.#directory = directory;
  }

  readonly filterKey = (row: PageRow): PageRow => {
    const id = collectionIdAt(row.bytes, row.start);
    if (id !== undefined && this.#mayBeOrphan(id)) this.#sparedIds.add(id);
    return row;
  };

  readonly filterPart = (row: PageRow): PageRow | undefined => {
    const id = uint48At(row.page, row.keyStart + 1);
    if (id === 0) return this.#filterSystemRow(row);
    return this.#deletedIds.has(id) || (this.#mayBeOrphan(id) && !this.#sparedIds.has(id)) ? undefined : row;
  };

  #filterSystemRow(row: PageRow): PageRow {
    const key = keyOfRow(row);
    const physicalDb = physicalDbOf(key);
    if (physicalDb === undefined) {
      this.#deletedIds.add(disposedIdIn(key));
      return row;
    }
    if (this.#directory.areas.includes(physicalDb)) return this.filterKey(row);
    const id = collectionIdAt(row.bytes, row.start);
    if (id === undefined)
      return PageRow.of(row.key(), withChecksum(key, storedValue(EMPTY, firstExpiryAt(row.bytes, row.start))));
    this.#deletedIds.add(id);
    return row;
  }

  #mayBeOrphan(id: number): boolean {
    const { orphans } = this.#directory;
    return orphans !== undefined && id >= orphans[0] && id <= orphans[1];
  }
}
