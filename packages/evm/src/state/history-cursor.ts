import { crc32 } from "node:zlib";
import type { Bytes } from "../types.ts";
import type { RowKey, RowReader } from "./rows.ts";
import type { UndoRow } from "./undo-data.ts";
import { type RowStorage, rowAt } from "./versions.ts";

/** Up to 32 MiB. Keys that share a bucket only make a search longer. */
const BUCKETS = 1 << 23;

/**
 * Reads one version after the other, newest first, while nothing is written. Without an archive's index, each read would
 * search the undo data of all later versions. This skips those that it has passed without seeing the key.
 */
export class HistoryCursor implements RowReader {
  readonly #backend: RowStorage;
  readonly #newest: number;
  readonly #lastUnindexed: number;
  /** By the hash of a key: how many versions before `#lastUnindexed` its search begins. */
  readonly #distances = new Uint32Array(BUCKETS);
  #sequence: number;

  constructor(backend: RowStorage) {
    this.#backend = backend;
    this.#newest = backend.versions.at(-1)?.sequence ?? 0;
    this.#lastUnindexed = backend.archive?.indexedAfter ?? this.#newest;
    this.#sequence = this.#newest;
  }

  get(key: RowKey): Bytes | undefined {
    const unchangedUntil = this.#lastUnindexed - (this.#distances[crc32(key) % BUCKETS] as number);
    return rowAt(this.#backend, key, Math.max(this.#sequence, unchangedUntil), this.#newest);
  }

  /** Moves to the previous version, given the undo data of the current one. */
  stepBack(undoData: readonly UndoRow[]): void {
    const distance = this.#lastUnindexed - --this.#sequence;
    if (distance > 0) for (const [key] of undoData) this.#distances[crc32(key) % BUCKETS] = distance;
  }
}
