/** Keeps parts in memory, for tests of collections without a store. */
import { type Span, spanOf } from "../../src/store/encoding/bytes.ts";
import type { PartsTable, RangeQuery, Row } from "../../src/store/keyspace.ts";

export class MemoryParts implements PartsTable {
  readonly rows = new Map<string, Buffer>();

  value(key: Uint8Array): Buffer | undefined {
    return this.rows.get(idOf(key))?.subarray(1);
  }

  allocate(key: Uint8Array, length: number): Buffer {
    const stored = Buffer.alloc(1 + length);
    this.rows.set(idOf(key), stored);
    return stored.subarray(1);
  }

  find(key: Uint8Array): Span | undefined {
    const value = this.value(key);
    return value && spanOf(value);
  }

  findWritable(key: Uint8Array): Span | undefined {
    return this.find(key);
  }

  splice(key: Uint8Array, from: number, to: number, length: number): Span {
    const before = this.value(key) ?? Buffer.alloc(0);
    const changed = this.allocate(key, before.length - (to - from) + length);
    before.copy(changed, 0, 0, from);
    before.copy(changed, from + length, to);
    return spanOf(changed);
  }

  remove(key: Uint8Array): void {
    this.rows.delete(idOf(key));
  }

  *range({ start, end }: RangeQuery): Generator<Row> {
    const [first, last] = [start ? idOf(start) : "", end ? idOf(end) : undefined];
    for (const id of [...this.rows.keys()].sort())
      if (id >= first && (last === undefined || id < last))
        yield { key: Buffer.from(id, "latin1"), stored: this.rows.get(id) as Buffer };
  }
}

const idOf = (key: Uint8Array): string => Buffer.from(key).toString("latin1");
