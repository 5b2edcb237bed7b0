import { rmSync } from "node:fs";
import { join } from "node:path";
import { unpaced } from "@coracle/base/integrity";
import { open } from "lmdb";
import { describe, expect, it } from "vitest";
import { Checkpoints } from "../src/records/checkpoints.ts";
import { recordNames } from "../src/records/names.ts";
import { openRecords } from "../src/records/store.ts";
import { flip } from "./support/flip.ts";
import { memoryRecords } from "./support/records.ts";
import { tempDir } from "./support/temporary.ts";

const value = (text: string) => Uint8Array.from(Buffer.from(text));

const dir = tempDir();

describe.each([
  ["on disk", () => openRecords(join(dir, "records"))],
  ["in memory", memoryRecords],
])("key-value records %s", (_, openStore) => {
  it("are listed in numeric order, ascending or descending", async () => {
    const records = openStore();
    const names = [2n, 10n, 1n].map(recordNames.batch);
    records.write([...names.map((name) => [name, value(name)]), [recordNames.proof(1n), value("another kind")]]);
    const listed = (options) => [...records.list("batch/", options)].map(([name]) => name);
    const [two, ten, one] = names;
    expect(listed()).toEqual([one, two, ten]);
    expect(listed({ isReversed: true, limit: 1 })).toEqual([ten]);
    expect(listed({ after: one })).toEqual([two, ten]);
    expect(listed({ after: ten, isReversed: true })).toEqual([two, one]);
    records.write([[two, undefined]]);
    expect(listed()).toEqual([one, ten]);
    records.replace([[two, value("new")]]);
    expect([...records.list("")]).toEqual([[two, value("new")]]);
    await records.close();
  });
});

const COINS = Array.from({ length: 300 }, (_, index) => [`coin/${1000 + index}`, value(`amount ${1000 + index}`)]);

async function stored(name: string): Promise<string> {
  const records = openRecords(join(dir, name), { isTemporary: true });
  records.write(COINS);
  await records.close();
  return join(dir, name);
}

it.each([
  ["its value", "amount 1150", 1],
  ["its name, which then sorts earlier", "coin/1150", 0x40],
  ["its name, which then sorts later", "coin/1150", 0x10],
])("a record is neither returned nor called absent after a bit has flipped in %s", async (name, bytes, mask) => {
  const path = await stored(name);
  flip(join(path, "data.mdb"), bytes, 0, mask);
  const records = openRecords(path);
  expect(() => records.get("coin/1150")).toThrow("is damaged");
  for (const isReversed of [false, true])
    expect(() => [...records.list("coin/115", { isReversed })]).toThrow("is damaged");
  expect(() => [...records.copy()]).toThrow("is damaged");
  await expect(records.scrub(unpaced)).rejects.toThrow("is damaged");
  await records.close();
});

it("records that have lost the mark of their format are not taken for an earlier version's", async () => {
  const path = await stored("unmarked");
  flip(join(path, "data.mdb"), " checksums", 1);
  expect(() => openRecords(path)).toThrow("is damaged");
});

it("an earlier version's records are read as they are, and get their checksums once", async () => {
  const path = join(dir, "earlier");
  const rows = [...COINS, ["empty", value("")]];
  const db = open({ path, encoding: "binary" });
  db.transactionSync(() => rows.map(([name, bytes]) => db.putSync(name, Buffer.from(bytes))));
  await db.close();
  for (const isReadOnly of [true, false, false]) {
    const records = openRecords(path, { isReadOnly });
    expect([...records.list("")]).toEqual(rows);
    if (!isReadOnly) await records.scrub(unpaced);
    await records.close();
  }
});

it.each([
  ["damaged", (file) => flip(file, "state")],
  ["deleted", rmSync],
])("a checkpoint that was %s is noticed after a restart, and not copied", async (name, damage) => {
  const chainDir = join(dir, name, "chain");
  const before = new Checkpoints(chainDir);
  await before.appendPiece(["checkpoint/5", value("a state")]);
  await before.scrub(unpaced);
  damage(before.fileOf(5n));
  const after = new Checkpoints(chainDir);
  await expect(after.scrub(unpaced)).rejects.toThrow("is damaged");
  let copy: ReturnType<Checkpoints["copy"]> | undefined;
  expect(() => {
    copy = after.copy();
    return [...copy.pieces];
  }).toThrow("is damaged");
  copy?.close();
});

it("an earlier version's large records get their checksums in several transactions", async () => {
  const path = join(dir, "large");
  const sizes = Array(3).fill(8 << 20);
  const db = open({ path, encoding: "binary", noSync: true });
  db.transactionSync(() => sizes.map((size, index) => db.putSync(`post/${index}`, Buffer.alloc(size, 1))));
  const before = db.getStats().lastTxnId;
  const records = openRecords(path, { isTemporary: true });
  expect(db.getStats().lastTxnId - before).toBeGreaterThanOrEqual(sizes.length);
  expect(Array.from(records.list(""), ([, bytes]) => bytes.length)).toEqual(sizes);
  await records.close();
  await db.close();
});
