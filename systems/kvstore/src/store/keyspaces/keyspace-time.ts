/** A keyspace's two times (keyspace.ts), and the gate of an import, which sets them apart. */

import type { ImportGate, PartsTable } from "../keyspace.ts";
import { unlessDamaged } from "../lmdb/damage.ts";
import { readGate, writeGate } from "./import-record.ts";

export class KeyspaceTime {
  timeMs = 0;
  /** Not derived on demand: it is read for every key, also in the middle of a walk over rows. */
  now = 0;
  readonly #parts: PartsTable;
  #gate: ImportGate | undefined;

  constructor(parts: PartsTable) {
    this.#parts = parts;
  }

  /** Call this before each entry, and each read. */
  setTime(timeMs: number): this {
    this.timeMs = timeMs;
    this.now = this.isImporting ? 0 : timeMs;
    return this;
  }

  /** Never throws, so that a damaged member still answers INFO. Operations read `importGate`, which does. */
  get isImporting(): boolean {
    return (this.#gate ?? unlessDamaged(() => this.importGate) ?? "none") !== "none";
  }

  get importGate(): ImportGate {
    this.#gate ??= readGate(this.#parts);
    return this.#gate;
  }

  setImportGate(gate: ImportGate): void {
    writeGate(this.#parts, gate);
    this.#gate = gate;
    this.setTime(this.timeMs);
  }

  /** With undefined, its row is read again. */
  protected cacheImportGate(gate: ImportGate | undefined): void {
    this.#gate = gate;
  }
}
