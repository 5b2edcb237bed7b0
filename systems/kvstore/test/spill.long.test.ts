/** An entry that is too large for memory is written in parts. After a crash at any of them, it has the same result. */

import { cpSync } from "node:fs";
import { join } from "node:path";
import type { Entry } from "@coracle/lease-log";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { operation, transactionOf } from "../src/store/apply/operations.ts";
import { digestOf } from "../src/store/digest.ts";
import { encodeEntry, type Operation } from "../src/store/encoding/entry.ts";
import { valueIn } from "../src/store/encoding/value.ts";
import { openStore, type Store } from "../src/store/store.ts";
import { WriteBehind } from "../src/store/writer/write-behind.ts";
import { tempDir } from "./support/fixtures.ts";

const SPILL_BYTES = 500_000;
let dir: string;

beforeEach(() => {
  dir = tempDir();
});
afterEach(() => void vi.restoreAllMocks());

const entry = (index: number, ...operations: Operation[]): Entry => ({
  epoch: 1,
  index,
  command: encodeEntry(1000, operations),
});
const count = operation("increment", "n", "1");
const grow = (key: string) => operation("setBit", key, String(8 * SPILL_BYTES), "1");
const FIRST = entry(
  1,
  operation("edit", "rpush", "list", ...Array.from({ length: 12 }, (_, i) => `${i}`.padEnd(200_000))),
);
const LARGE = entry(
  2,
  transactionOf([[Buffer.from("n"), digestOf(Buffer.from("other"))]], [count]),
  transactionOf(
    [[Buffer.from("n"), digestOf(undefined)]],
    [count, grow("a"), count, operation("copy", "list", "copy"), count],
  ),
  grow("b"),
  count,
  operation("edit", "xadd", "stream", "*", "field", "value"),
);

async function contentOf(store: Store): Promise<string> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of (await store.snapshot()).chunks) chunks.push(chunk);
  await store.close();
  return digestOf(Buffer.concat(chunks)).toString("hex");
}

/** Applies both entries. Returns the store, and a folder for each moment at which a part was written. */
async function spilled(first = FIRST, large = LARGE) {
  const store = await openStore({ dir: join(dir, "spilling"), spillBytes: SPILL_BYTES });
  store.apply([first]);
  await store.flush();
  const crashes: string[] = [];
  const { spill } = WriteBehind.prototype;
  const spy = vi.spyOn(WriteBehind.prototype, "spill").mockImplementation(function (this: WriteBehind, state) {
    expect(store.use.pendingBytes).toBeLessThan(4 * SPILL_BYTES);
    spill.call(this, state);
    crashes.push(join(dir, `crash-${crashes.length}`));
    cpSync(store.dir, crashes.at(-1) as string, { recursive: true });
  });
  const [replies] = store.apply([large]);
  spy.mockRestore();
  return { store, crashes, replies };
}

it("a log entry spilled to disk in parts gives the same result as an unspilled one, after a crash at any part", async () => {
  const whole = await openStore({ dir: join(dir, "whole") });
  const wanted = { replies: whole.apply([FIRST, LARGE])[1], content: await contentOf(whole) };
  const { store, crashes, replies } = await spilled();
  expect({ replies, content: await contentOf(store) }).toEqual(wanted);
  expect(crashes.length).toBeGreaterThanOrEqual(4);
  for (const crash of crashes) {
    const again = await openStore({ dir: crash });
    expect([again.applied().index, again.isRestoring]).toEqual([1, true]);
    await expect(again.snapshot()).rejects.toThrow(/not complete/);
    again.apply([LARGE]);
    expect([again.isRestoring, await contentOf(again)]).toEqual([false, wanted.content]);
  }
}, 120_000);

it("a batch of an import is completed after a crash in its middle, and is not applied again", async () => {
  const step = (name: string, ...args: string[]) => operation("import", name, "id", ...args);
  const overdue = operation("expireAt", "n", "5");
  const batch = [step("open", "s", "", "1"), count, overdue, grow("a"), grow("b"), count, step("advance", "s", "1")];
  const { store, crashes } = await spilled(entry(1, step("begin", "source")), entry(2, ...batch));
  await store.close();
  const again = await openStore({ dir: crashes[0] as string });
  again.apply([entry(2, ...batch), entry(3, ...batch)]);
  expect(String(valueIn(again.reader().get(Buffer.from("n")) as Buffer))).toBe("2");
  await again.close();
}, 120_000);

it("a store with a half-applied entry is emptied if a different entry arrives at that index", async () => {
  const { store, crashes } = await spilled();
  await store.close();
  const again = await openStore({ dir: crashes[0] as string });
  expect(() => again.apply([{ ...entry(2, count), epoch: 2 }])).toThrow(/copies the data again/);
  await again.close();
  const empty = await openStore({ dir: crashes[0] as string });
  expect([empty.applied().index, empty.reader().size, empty.isRestoring]).toEqual([0, 0, false]);
  await empty.close();
}, 120_000);

it("a store with a half-applied entry counts as damaged if that entry is skipped, and keeps its data", async () => {
  const { store, crashes } = await spilled();
  await store.close();
  const skipping = await openStore({ dir: crashes[0] as string });
  expect(() => skipping.apply([{ ...LARGE, command: new Uint8Array(0) }])).toThrow(/damaged.*skipped/);
  await skipping.close();
  const again = await openStore({ dir: crashes[0] as string });
  expect(again.applied().index).toBe(1);
  await again.close();
}, 120_000);
