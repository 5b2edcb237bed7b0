import { readFileSync, statSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { checkBeforeOpen, checkLmdbFile, scrubLmdbFile } from "@coracle/base/lmdb";
import { open } from "lmdb";
import { describe, expect, it } from "vitest";
import { tempDir } from "./support/fixtures.ts";
import { flipBits, PAGE_BYTES, pageWith } from "./support/pages.ts";
import { seededRandom } from "./support/seeded-random.ts";

const TEMPORARY_BYTES = 8 << 20;
const BINARY = { encoding: "binary", keyEncoding: "binary" } as const;
const DAMAGED = { code: "damaged" };

const checkAsLarge = async (dir: string) => (await checkBeforeOpen(dir, { maxFullCheckBytes: 0 })).closed();

/** Changes the boot id in all three meta records. */
function reboot(path: string): void {
  for (const meta of [0, PAGE_BYTES / 2, PAGE_BYTES]) flipBits(path, meta + 160);
}

/** Writes rows, and then counts far more pages than it writes: those of a value that is removed before the commit. */
async function fileWithUnwrittenEnd(rows: number, valueBytes: number) {
  const dir = tempDir();
  const env = open({ path: dir, noSubdir: false });
  const table = env.openDB({ name: "rows", encoding: "binary" });
  env.openDB({ name: "empty" });
  const commit = async (count: number, bytes: number, temporaryBytes = 1) => {
    env.transactionSync(() => {
      for (let key = 0; key < count; key++) table.putSync(`key${key}`, Buffer.alloc(bytes));
      table.putSync("temporary", Buffer.alloc(temporaryBytes));
      table.removeSync("temporary");
    });
    await env.flushed;
  };
  // These leave free pages at the start, so that only the rows lie at the end.
  for (let round = 0; round < 5; round++) await commit(500, 100);
  await commit(rows, valueBytes);
  for (let round = 0; round < 2; round++) await commit(0, 0, TEMPORARY_BYTES);
  const { lastPageNumber, pageSize } = env.getStats() as { lastPageNumber: number; pageSize: number };
  await env.close();
  const path = join(dir, "data.mdb");
  const { size } = statSync(path);
  expect(size).toBeLessThan(lastPageNumber * pageSize);
  return { dir, path };
}

describe.each([
  ["many small values", 5000, 300],
  ["one large value", 1, 2 << 20],
])("a data file of %s whose last pages were never written", (_, rows, valueBytes) => {
  it("is accepted, also after a reboot", async () => {
    const { dir, path } = await fileWithUnwrittenEnd(rows, valueBytes);
    await expect(checkAsLarge(dir)).resolves.toBeUndefined();
    reboot(path);
    await expect(checkAsLarge(dir)).resolves.toBeUndefined();
  });

  it("is refused once pages in use are cut off", async () => {
    const { dir, path } = await fileWithUnwrittenEnd(rows, valueBytes);
    truncateSync(path, rows * valueBytes);
    await expect(checkAsLarge(dir)).rejects.toMatchObject({ code: "damaged" });
  });
});

async function fileOf(rows: number) {
  const dir = tempDir();
  const env = open({ path: dir, noSubdir: false, ...BINARY });
  const table = env.openDB({ name: "rows", ...BINARY });
  env.transactionSync(() => {
    for (let i = 0; i < rows; i++) table.putSync(Buffer.from(`key${1000 + i}`), Buffer.alloc(i ? 101 : 9000, "v"));
  });
  await env.close();
  return { dir, path: join(dir, "data.mdb") };
}

describe("the check of a data file", () => {
  it.each(["branch", "leaf", "overflow"] as const)(
    "finds every flipped bit in the header of a %s page",
    async (kind) => {
      const { dir, path } = await fileOf(100);
      const page = pageWith(path, kind, kind === "overflow" ? "vvv" : "key10");
      // LMDB does not use the bytes 16 and 17, and a lower transaction in byte 8 does no harm.
      const offsets = Array.from({ length: kind === "overflow" ? 24 : 28 }, (_, i) => i);
      for (const offset of offsets.filter((i) => ![8, 16, 17].includes(i)))
        for (let bit = 0; bit < 8; bit++) {
          flipBits(path, page + offset, 1 << bit);
          await expect(checkLmdbFile(dir), `byte ${offset}, bit ${bit}`).rejects.toMatchObject(DAMAGED);
          flipBits(path, page + offset, 1 << bit);
        }
      await checkLmdbFile(dir);
    },
  );

  it.each([
    ["a separator", "branch", "key10", 4, "keys out of order"],
    ["a key", "leaf", "key1050", 4, "keys out of order"],
    ["a table's name", "leaf", "rows", 0, "unknown table"],
    ["a table's count of rows", "leaf", "rows", 5 + 32, "that its record counts"],
  ] as const)("finds a flipped bit in %s", async (_, kind, text, offset, problem) => {
    const { dir, path } = await fileOf(100);
    const page = pageWith(path, kind, text);
    flipBits(path, readFileSync(path).lastIndexOf(text, page + PAGE_BYTES) + offset);
    await expect(checkLmdbFile(dir, { tables: ["rows"] })).rejects.toThrow(problem);
  });

  it("finds a page in use that the free list names", async () => {
    const { dir, path } = await fileOf(100);
    const bytes = readFileSync(path);
    const lastItem = (bytes.readUInt32LE(88) + 1) * PAGE_BYTES - 8;
    flipBits(path, lastItem, bytes.readUInt8(lastItem) ^ (pageWith(path, "leaf", "key1050") / PAGE_BYTES));
    await expect(checkLmdbFile(dir)).rejects.toThrow("also in the free list");
  });

  it("finds an older meta page that claims to be the newer", async () => {
    const { dir, path } = await fileOf(100);
    flipBits(path, PAGE_BYTES + 153);
    await expect(checkLmdbFile(dir)).rejects.toThrow("successive transactions");
  });

  it.each(["two early crashes", "a suspicion"])("reads all of a large file only after %s", async (cause) => {
    const { dir, path } = await fileOf(3000);
    flipBits(path, pageWith(path, "leaf", "key3990") + 20, 2);
    for (let start = 0; start < 3; start++) await checkAsLarge(dir);
    const guard = await checkBeforeOpen(dir, { maxFullCheckBytes: 0 });
    if (cause === "a suspicion") {
      guard.suspect();
      await guard.closed();
    } else await checkBeforeOpen(dir, { maxFullCheckBytes: 0 });
    await expect(checkAsLarge(dir)).rejects.toMatchObject(DAMAGED);
  });

  it("visits each lasting row of a live file once, while writes reuse its pages", async () => {
    const { dir } = await fileOf(5000);
    const env = open({ path: dir, noSubdir: false, noSync: true, ...BINARY });
    const table = env.openDB({ name: "rows", ...BINARY });
    const random = seededRandom(1);
    const change = () => {
      for (let i = 0; i < 100; i++) {
        const key = Buffer.from(`key${1000 + 20 * random(250)}+`);
        if (random(2)) table.putSync(key, Buffer.alloc(random(9000)));
        else table.removeSync(key);
      }
    };
    const seen: string[] = [];
    const pace = async () => {
      for (let i = 0; i < 4; i++) env.transactionSync(change);
    };
    await scrubLmdbFile(dir, env, pace, { checkRow: (_, key) => void seen.push(String(key)) });
    await env.close();
    expect(seen.filter((key) => !key.endsWith("+"))).toEqual(Array.from({ length: 5000 }, (_, i) => `key${1000 + i}`));
    await checkLmdbFile(dir);
  });
});
