import type { PageRow } from "@coracle/base/lmdb";
import { keyOfRow } from "../integrity/row-checks.ts";
import type { ReadableTable } from "../lmdb/lmdb-file.ts";

/** Far more than meta-table.ts writes. */
const MAX_BYTES = 1024 * 1024;

/** The store's metadata, as it is read from pages. */
export class MetaRows implements ReadableTable {
  readonly #rows = new Map<string, Buffer>();
  #sizeBytes = 0;

  /** Returns what is wrong. */
  add(row: PageRow): string | undefined {
    const [key, value] = [keyOfRow(row), row.value()];
    this.#sizeBytes += key.length + value.length;
    if (this.#sizeBytes > MAX_BYTES) return "its metadata is too long";
    this.#rows.set(key.toString("latin1"), Buffer.from(value));
    return undefined;
  }

  getBinary(key: Buffer): Buffer | undefined {
    return this.#rows.get(key.toString("latin1"));
  }
}
