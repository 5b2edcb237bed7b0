/** The `Keyspace` of a Redis database other than 0. It keeps no state, so it stays valid through SWAPDB and FLUSHDB. */

import type {
  CurrentOperation,
  ImportGate,
  Keyspace,
  KeyspaceSavepoint,
  OperationRunner,
  PartsTable,
  RangeQuery,
  Row,
  SplitCause,
} from "../keyspace.ts";
import type { LayeredKeyspace } from "./layered-keyspace.ts";
import type { SlotOwnership } from "./slot-ownership.ts";

export class Database implements Keyspace {
  readonly index: number;
  readonly #root: LayeredKeyspace;

  constructor(root: LayeredKeyspace, index: number) {
    this.#root = root;
    this.index = index;
  }

  get now(): number {
    return this.#root.now;
  }

  get timeMs(): number {
    return this.#root.timeMs;
  }

  get importGate(): ImportGate {
    return this.#root.importGate;
  }

  setImportGate(gate: ImportGate): void {
    this.#root.setImportGate(gate);
  }

  get size(): number {
    return this.#root.rowsOf(this.index).size;
  }

  get expiring(): number {
    return this.#root.count(this.index).expiring;
  }

  get hasDatabases(): boolean {
    return this.#root.hasDatabases;
  }

  get parts(): PartsTable {
    return this.#root.parts;
  }

  get ownership(): SlotOwnership {
    return this.#root.ownership;
  }

  get savepoint(): KeyspaceSavepoint {
    return this.#root.savepoint;
  }

  get runner(): OperationRunner | undefined {
    return this.#root.runner;
  }

  get operation(): CurrentOperation | undefined {
    return this.#root.operation;
  }

  set operation(operation: CurrentOperation | undefined) {
    this.#root.operation = operation;
  }

  database(index: number): Keyspace {
    return this.#root.database(index);
  }

  get(key: Uint8Array): Buffer | undefined {
    return this.#root.get(key, this.index);
  }

  range(query: RangeQuery): Iterable<Row> {
    return this.#root.range(query, this.index);
  }

  getHeader(key: Uint8Array): Buffer | undefined {
    return this.#root.getHeader(key, this.index);
  }

  suggestSplit(key: Uint8Array, sizeBytes: number, cause: SplitCause): void {
    this.#root.suggestSplit(key, sizeBytes, cause, this.index);
  }

  rewrite(key: Uint8Array, stored: Buffer): void {
    this.#root.rewrite(key, stored, this.index);
  }

  checkPut(key: Uint8Array): void {
    this.#root.checkPut(key, this.index);
  }

  put(key: Uint8Array, stored: Uint8Array, before?: Buffer): void {
    this.#root.put(key, stored, before, this.index);
  }

  remove(key: Uint8Array): boolean {
    return this.#root.remove(key, this.index);
  }

  move(from: Uint8Array, to: Uint8Array, target = this.index): void {
    this.#root.move(from, to, target, this.index);
  }

  flush(): void {
    this.#root.flush(this.index);
  }

  swap(first: number, second: number): void {
    this.#root.swap(first, second);
  }

  clear(): void {
    this.#root.clear();
  }

  nextExpiry(): number | undefined {
    return this.#root.nextExpiry();
  }

  reap(limit: number): number {
    return this.#root.reap(limit);
  }
}
