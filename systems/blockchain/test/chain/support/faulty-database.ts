/** A database that fails when told to. */
import type { Pace } from "@coracle/base/integrity";
import type { Database, Operation } from "../../../src/chain/store/database.ts";

export class FaultyDatabase implements Database {
  readonly #inner: Database;
  /** If set, writes fail with this error. */
  failWrites: Error | undefined;
  /** If set, the disk reports this much free space. */
  free: number | undefined;
  /** The number of writes that still succeed before `failWrites` applies. */
  writesBefore = 0;
  /** Whether a write that failed is there once the database is opened again, as when only its sync failed. */
  isLate = false;
  readonly #late: (readonly Operation[])[] = [];
  reopened = 0;

  constructor(inner: Database) {
    this.#inner = inner;
  }

  get dir(): string {
    return this.#inner.dir;
  }

  get(key: Buffer) {
    return this.#inner.get(key);
  }

  getSync(key: Buffer) {
    return this.#inner.getSync(key);
  }

  getMany(keys: readonly Buffer[]) {
    return this.#inner.getMany(keys);
  }

  scan(range: Parameters<Database["scan"]>[0]) {
    return this.#inner.scan(range);
  }

  async write(operations: readonly Operation[], options: { readonly durable: boolean }): Promise<void> {
    if (this.failWrites && this.writesBefore-- <= 0) {
      if (this.isLate) this.#late.push(operations);
      throw this.failWrites;
    }
    await this.#inner.write(operations, options);
  }

  sizeOf(range: Parameters<Database["sizeOf"]>[0]) {
    return this.#inner.sizeOf(range);
  }

  compact(range: Parameters<Database["compact"]>[0]) {
    return this.#inner.compact(range);
  }

  async freeBytes(): Promise<number> {
    return this.free ?? (await this.#inner.freeBytes());
  }

  scrub(pace: Pace): Promise<void> {
    return this.#inner.scrub(pace);
  }

  reportDamage(problem: string) {
    return this.#inner.reportDamage(problem);
  }

  async reopen(): Promise<void> {
    this.reopened++;
    await this.#inner.reopen();
    for (const operations of this.#late.splice(0)) await this.#inner.write(operations, { durable: true });
  }

  close(): Promise<void> {
    return this.#inner.close();
  }
}
