import { expect, it, vi } from "vitest";
import type { RangeQuery, Row } from "../src/store/keyspace.ts";
import { ScanCache } from "../src/store/lmdb/scan-cache.ts";
import { Overlay } from "../src/store/memtable/overlay.ts";
import { seededRandom } from "./support/seeded-random.ts";

const keyOf = (group: number, ...rest: number[]): Buffer => Buffer.of(0, 0, 0, 0, 0, 1, group, ...rest);
const textOf = (rows: Iterable<Row>): string =>
  Array.from(rows, ({ key, stored }) => `${key.toString("hex")}=${stored[1]}`).join();

it.each([
  ["all groups fit", 1_000_000, true],
  ["groups are evicted", 110_000, false],
  ["no group fits", 10_000, false],
])("cached scans equal those of the table when %s", (_, maxBytes, isMostlyCached) => {
  const random = seededRandom(maxBytes);
  const table = new Overlay();
  const scan = vi.fn((query: RangeQuery) => table.within(query) as Iterable<Row>);
  const cache = new ScanCache(scan, maxBytes);
  const anyKey = (group = random(4)): Buffer => (random(9) === 0 ? keyOf(group) : keyOf(group, random(100)));
  const change = (key: Buffer): void => {
    table.set(key, Buffer.of(0, random(256)));
    cache.drop(key);
  };
  for (let i = 0; i < 400; i++) change(anyKey());
  for (let round = 0; round < 600; round++) {
    if (round % 50 === 0) change(anyKey());
    const group = random(4);
    const [afterStart, includeEnd, isReverse] = [random(2) > 0, random(2) > 0, random(2) > 0];
    const query = { start: anyKey(group), end: anyKey(group), afterStart, includeEnd, isReverse, isInOneGroup: true };
    expect(textOf(cache.rows(query))).toBe(textOf(table.within(query) as Iterable<Row>));
  }
  expect(scan.mock.calls.length < 200).toBe(isMostlyCached);
});
