/** Reading a restored store back. */
import { expect, it } from "vitest";
import { beginComparison } from "../src/backup/restore-compare.ts";
import type { Client } from "../src/client/client.ts";
import type { Row } from "../src/store/keyspace.ts";
import { encodeSnapshot, PAUSE } from "../src/store/snapshot.ts";
import { storedValue } from "../src/store/value.ts";

const ROWS = Array.from({ length: 100 }, (_, at) => ({
  key: Buffer.from(`key:${100 + at}`),
  stored: storedValue(Buffer.from(`value ${at}`)),
}));

/** Each row comes by itself. `leads` has, for each chunk of the store, how many more rows of the backup were read. */
async function compare(inBackup: readonly Row[], inStore: readonly Row[]) {
  const content = { rows: inStore.flatMap((row) => [row, PAUSE]), parts: [] };
  const frames = encodeSnapshot({ epoch: 1, index: 1, timeMs: 0 }, content);
  const leads: number[] = [];
  let readRows = 0;
  const next = async () => {
    leads.push(readRows - leads.length);
    return frames.next().value ?? Buffer.alloc(0);
  };
  async function* backup() {
    for (const row of inBackup) {
      readRows++;
      yield { database: 0, rows: [row] };
    }
  }
  const finish = await beginComparison({ call: async () => {}, next } as unknown as Client, backup, () => 0);
  return { keys: await finish(), leads };
}

it("the store's snapshot does not stay unread while a long backup is read", async () => {
  const { keys, leads } = await compare(ROWS, ROWS);
  expect(keys).toBe(100);
  expect(Math.max(...leads)).toBeLessThan(3);
});

it("a store is refused if it lacks the last keys, has more, or has another value", async () => {
  await expect(compare(ROWS, ROWS.slice(0, 90))).rejects.toThrow("Restored 100 keys, but 90 were read back");
  await expect(compare(ROWS.slice(0, 90), ROWS)).rejects.toThrow("Restored 90 keys, but 100 were read back");
  const changed = ROWS.map((row, at) => (at === 50 ? { ...row, stored: storedValue(Buffer.from("other")) } : row));
  await expect(compare(ROWS, changed)).rejects.toThrow("some differ");
});
