import { readdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { tempDir } from "@coracle/testing";
import { afterEach, beforeEach, expect, it } from "vitest";
import { openWal, type Wal } from "../src/index.ts";
import { markDurableEnd } from "./support/durable-end.ts";

const RECORDS = ["a", "b", "c", "d", "e"];
const dir = tempDir(beforeEach, afterEach);
/** One file for each record. */
let files: string[];
let wal: Wal;

const open = (segmentBytes = 20) => openWal({ dir, segmentBytes, scansLazily: true });
const recordAt = async (index: number) => String((await wal.read(index, 0))[0]);

beforeEach(async () => {
  wal = await open();
  for (const record of RECORDS) await wal.append([Buffer.from(record)]);
  await wal.close();
  const names = (await readdir(dir)).filter((name) => name.endsWith(".wal"));
  files = names.sort().map((name) => join(dir, name));
});
afterEach(() => wal.close());

it("a log whose old segments are scanned only on first use returns all its records", async () => {
  wal = await open();
  expect([wal.firstIndex, wal.lastIndex]).toEqual([1, 5]);
  expect(await Promise.all([1, 1, 2, 3, 4, 5].map(recordAt))).toEqual(["a", ...RECORDS]);
});

it("damage to an old segment is found when it is read", async () => {
  await writeFile(files[1], (await readFile(files[1])).fill("x", 36, 37));
  wal = await open();
  await expect(recordAt(2)).rejects.toMatchObject({ code: "corrupt" });
  expect([await recordAt(1), await recordAt(3)]).toEqual(["a", "c"]);
});

it("a missing segment is found when its records are read", async () => {
  await rm(files[1]);
  wal = await open();
  await expect(recordAt(2)).rejects.toThrow(/a segment file is missing/);
});

it.each([
  ["a truncation", 2, async () => {}],
  ["a crash while the next segment was created", 4, () => writeFile(files[4], "").then(() => markDurableEnd(dir, 4))],
])("appends continue in an old segment after %s", async (_, kept, prepare) => {
  await prepare();
  wal = await open(1 << 20);
  await wal.truncateAfter(kept);
  await wal.append([Buffer.from("new")]);
  await wal.close();
  wal = await openWal({ dir });
  expect([wal.lastIndex, await recordAt(kept + 1)]).toEqual([kept + 1, "new"]);
});

it("old segments return records of mixed sizes from their thinned index, before and after a restart", async () => {
  const sizeAt = (index: number) => (index % 97 === 0 ? 600_000 : 3_000 + index);
  const indexes = Array.from({ length: 600 }, (_, index) => index + 6);
  const recordOf = (index: number) => Buffer.alloc(sizeAt(index), index);
  wal = await open(1 << 20);
  for (let at = 0; at < indexes.length; at += 50) await wal.append(indexes.slice(at, at + 50).map(recordOf));
  for (let start = 0; start < 2; start++) {
    for (const index of indexes) expect(recordOf(index).equals((await wal.read(index, 0))[0]), `${index}`).toBe(true);
    await wal.close();
    wal = await open(1 << 20);
  }
});
