/**
 * The rows of a backup for which there is no memory beside the present keys. They stay encoded until the restore takes
 * effect, and are loaded once those keys are freed. Encoded, they take no heap, and share their bytes with Raft's log.
 *
 * Each member decides this by its own memory. It shows in no result, digest or snapshot.
 */
import { addRow, emptySize } from "./footprint.ts";
import type { VersionRow } from "./records.ts";

export class DeferredRows {
  /** What they will take once they are loaded, or a little less: a key counts only at its first version. */
  readonly size = emptySize();
  encodedBytes = 0;
  last: VersionRow | undefined;
  readonly #parts: Uint8Array[] = [];

  get isEmpty(): boolean {
    return this.#parts.length === 0;
  }

  /** `part` is an encoded `backupPart` with these versions. It is not copied. */
  add(part: Uint8Array, versions: readonly VersionRow[]): void {
    this.#parts.push(part);
    this.encodedBytes += part.length;
    this.last = versions.at(-1) ?? this.last;
    for (const row of versions) addRow(this.size, row, row.version === 1);
  }

  capture(): readonly Uint8Array[] {
    return this.#parts.slice();
  }

  /** Yields the parts in order, and lets go of each. */
  *drain(): Generator<Uint8Array, void, void> {
    this.#parts.reverse();
    for (let part = this.#parts.pop(); part !== undefined; part = this.#parts.pop()) {
      this.encodedBytes -= part.length;
      yield part;
    }
  }
}
