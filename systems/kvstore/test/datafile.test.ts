import { statSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { open } from "lmdb";
import { describe, expect, it } from "vitest";
import { checkDataFile } from "../src/store/datafile.ts";
import { tempDir } from "./support/fixtures.ts";

const TEMPORARY_BYTES = 8 << 20;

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
    const { dir } = await fileWithUnwrittenEnd(rows, valueBytes);
    await expect(checkDataFile(dir)).resolves.toBeUndefined();
    writeFileSync(join(dir, "boot-id"), "an earlier boot");
    await expect(checkDataFile(dir)).resolves.toBeUndefined();
  });

  it("is refused once pages in use are cut off", async () => {
    const { dir, path } = await fileWithUnwrittenEnd(rows, valueBytes);
    truncateSync(path, rows * valueBytes);
    await expect(checkDataFile(dir)).rejects.toMatchObject({ code: "damaged" });
  });
});
