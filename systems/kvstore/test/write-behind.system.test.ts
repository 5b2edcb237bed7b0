import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setImmediate, setTimeout } from "node:timers/promises";
import { expect, it, onTestFinished, vi } from "vitest";
import { operation } from "../src/store/apply/operations.ts";
import { encodeEntry } from "../src/store/encoding/entry.ts";
import { LmdbTable } from "../src/store/lmdb/lmdb-table.ts";
import { openStore } from "../src/store/store.ts";
import { tempDir } from "./support/fixtures.ts";

it("a store that has flushed several entries together opens at the last of them", async () => {
  const options = { dir: tempDir(), writeDelayMs: 1e9 };
  const store = await openStore(options);
  const command = encodeEntry(Date.now(), [operation("increment", "n", "1")]);
  for (const index of [1, 2, 3]) store.apply([{ epoch: 1, index, command }]);
  await store.close();
  const reopened = await openStore(options);
  onTestFinished(() => reopened.close());
  expect(reopened.applied()).toEqual({ epoch: 1, index: 3 });
});

it("a store writes nothing after its close, although entries were applied meanwhile", async () => {
  const dir = join(tempDir(), "store");
  const store = await openStore({ dir, writeDelayMs: 20 });
  const command = encodeEntry(Date.now(), [operation("increment", "n", "1")]);
  const apply = () => store.apply([{ epoch: 1, index: store.applied().index + 1, command }]);
  apply();
  await store.flush();
  const closing = store.close();
  // Its writer's thread is ending by now.
  await setImmediate();
  apply();
  await closing;
  rmSync(dir, { recursive: true });
  await setTimeout(500);
  expect(existsSync(dir)).toBe(false);
});

it.each([
  { usedMib: 100, lookups: 1000 },
  { usedMib: 1000, lookups: 0 },
])("a report looks up 1,000 changed keys only in a small file ($usedMib MiB)", async ({ usedMib, lookups }) => {
  const store = await openStore({ dir: tempDir(), writeDelayMs: 1e9 });
  onTestFinished(() => store.close());
  const operations = Array.from({ length: 1000 }, (_, i) => operation("put", `${i}`, Buffer.of(0)));
  store.apply([{ epoch: 1, index: 1, command: encodeEntry(Date.now(), [operation("increment", "n", "1")]) }]);
  await store.flush();
  store.apply([{ epoch: 1, index: 2, command: encodeEntry(Date.now(), operations) }]);
  const use = { sizeBytes: usedMib * 2 ** 20, reusableBytes: 0 };
  using _ = vi.spyOn(LmdbTable.prototype, "use", "get").mockReturnValue(use);
  using _size = vi.spyOn(LmdbTable.prototype, "size", "get").mockReturnValue(20_000);
  using peek = vi.spyOn(LmdbTable.prototype, "peek");
  expect(store.count().size).toBe(20_000 + lookups);
  expect(peek).toHaveBeenCalledTimes(lookups);
});
