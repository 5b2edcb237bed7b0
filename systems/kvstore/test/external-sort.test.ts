import { readdirSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { ExternalSort } from "../src/backup/sort/external-sort.ts";
import { ScratchFile } from "../src/backup/sort/scratch-file.ts";
import { tempDir } from "./support/fixtures.ts";
import { seededRandom } from "./support/seeded-random.ts";

const inMemory = () => ({ append: (block) => () => block, [Symbol.dispose]() {} });
const textsOf = (rows) => Array.from(rows, ({ key, stored }) => `${key.toString("hex")} ${stored}`);

it.each([1, 2000, 100_000, 1e9])("runs of %i bytes give a stable sort, followed by the unsorted rows", (runBytes) => {
  const pick = seededRandom(runBytes);
  const rows = Array.from({ length: runBytes > 1 ? 2000 : 50 }, (_, n) => ({
    key: Buffer.from(Array.from({ length: pick(5) }, () => 85 * pick(4))),
    stored: Buffer.from(`${n} `.repeat(1 + pick(80))),
    isSorted: pick(10) > 0,
  }));
  const dir = tempDir();
  // Where temporary files are in memory, there is no scratch file.
  using sort = new ExternalSort(() => ScratchFile.open([join(dir, "absent"), dir], 0) ?? inMemory(), runBytes);
  for (const row of rows) sort.add(row, row.isSorted);
  const sorted = rows.filter(({ isSorted }) => isSorted).sort((a, b) => a.key.compare(b.key));
  const expected = textsOf([...sorted, ...rows.filter(({ isSorted }) => !isSorted)]);
  expect([textsOf(sort.rows()), textsOf(sort.rows())]).toEqual([expected, expected]);
  expect(readdirSync(dir)).toEqual([]);
});

it("no scratch file is opened on a disk that is too small", () => {
  expect(ScratchFile.open([tempDir()], 2 ** 70)).toBeUndefined();
});
