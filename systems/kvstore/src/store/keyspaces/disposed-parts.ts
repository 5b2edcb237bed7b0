/** A keyspace's progress in removing the parts of deleted ("disposed") collections. */
import { hasDisposed, reapDisposed } from "../collections/parts.ts";
import type { PartsTable } from "../keyspace.ts";

export class DisposedParts {
  /** Whether any may be left. Cached, since looking for them sorts all recent changes. */
  mayExist = true;
  /** Whether this keyspace itself has ever disposed of any. */
  hasAdded = false;
  /** The cursor of `reapDisposed`. Reset it whenever its collection id may be reused. */
  lastReaped: Buffer | undefined;
  readonly #parts: PartsTable;

  constructor(parts: PartsTable) {
    this.#parts = parts;
  }

  added(): void {
    this.mayExist = true;
    this.hasAdded = true;
  }

  exist(): boolean {
    if (this.mayExist) this.mayExist = !this.#parts.isUnused && hasDisposed(this.#parts);
    return this.mayExist;
  }

  reap(limit: number): void {
    if (this.exist()) this.lastReaped = reapDisposed(this.#parts, limit, this.lastReaped);
  }
}
