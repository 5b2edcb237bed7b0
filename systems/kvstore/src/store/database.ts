/** The `Keyspace` of a Redis database other than 0. It keeps no state, so it stays valid through SWAPDB and FLUSHDB. */

import type { Fence } from "./fence.ts";
import type { CurrentOperation, Keyspace, Parts, RangeQuery, Row, Runner } from "./keyspace.ts";
import type { LayeredKeyspace } from "./layered-keyspace.ts";

export class Database implements Keyspace {
  readonly index: number;
  readonly #all: LayeredKeyspace;

  constructor(all: LayeredKeyspace, index: number) {
    this.#all = all;
    this.index = index;
  }

  get now(): number {
    return this.#all.now;
  }

  get size(): number {
    return this.#all.rowsOf(this.index).size;
  }

  get expiring(): number {
    return this.#all.count(this.index).expiring;
  }

  get hasDatabases(): boolean {
    return this.#all.hasDatabases;
  }

  get parts(): Parts {
    return this.#all.parts;
  }

  get fence(): Fence {
    return this.#all.fence;
  }

  get runner(): Runner | undefined {
    return this.#all.runner;
  }

  get doing(): CurrentOperation | undefined {
    return this.#all.doing;
  }

  set doing(doing: CurrentOperation | undefined) {
    this.#all.doing = doing;
  }

  database(index: number): Keyspace {
    return this.#all.database(index);
  }

  get(key: Uint8Array): Buffer | undefined {
    return this.#all.get(key, this.index);
  }

  range(query: RangeQuery): Iterable<Row> {
    return this.#all.range(query, this.index);
  }

  put(key: Uint8Array, stored: Uint8Array, before?: Buffer): void {
    this.#all.put(key, stored, before, this.index);
  }

  remove(key: Uint8Array): boolean {
    return this.#all.remove(key, this.index);
  }

  move(from: Uint8Array, to: Uint8Array, target = this.index): void {
    this.#all.move(from, to, target, this.index);
  }

  flush(): void {
    this.#all.flush(this.index);
  }

  swap(first: number, second: number): void {
    this.#all.swap(first, second);
  }

  clear(): void {
    this.#all.clear();
  }

  reap(limit: number): number {
    return this.#all.reap(limit);
  }
}
