import { readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { damageIn } from "@coracle/base/integrity";
import { copyVolume, memoryTmpdir, tempDir, until } from "@coracle/testing";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { openWal, readIntactTail } from "../src/index.ts";

const root = tempDir(beforeEach, afterEach, memoryTmpdir());
const dir = join(root, "log");
const first = join(dir, "00000000000001.wal");
const RECORDS = ["record 1", "record 2", "record 3", "record 4"];

async function logOf(options = {}) {
  const wal = await openWal({ dir, ...options });
  for (const record of RECORDS) await wal.append([Buffer.from(record)]);
  return wal;
}

describe.each([
  ["deleted", () => rmSync(dir, { recursive: true })],
  ["moved", () => renameSync(dir, `${dir}.moved`)],
  [
    "replaced by a copy",
    () => {
      renameSync(dir, `${dir}.moved`);
      copyVolume(`${dir}.moved`, dir);
    },
  ],
])("an open log whose folder is %s", (_, lose) => {
  it.each([60, 1 << 20])("acknowledges nothing, and reports damage (segments of %i bytes)", async (segmentBytes) => {
    const wal = await logOf({ segmentBytes });
    lose();
    expect(await wal.append([Buffer.from("lost")]).catch(damageIn)).toMatchObject({ problem: "the file is missing" });
    expect(wal.durableIndex).toBe(4);
    await wal.close();
  });

  it.each([60, 1 << 20])(
    "acknowledges once onMissing has rewritten it (segments of %i bytes)",
    async (segmentBytes) => {
      let proceed: (() => void) | undefined;
      const onMissing = (_, rewrite) => new Promise<void>((resolve) => (proceed = resolve)).then(rewrite);
      const wal = await logOf({ segmentBytes, onMissing });
      lose();
      const appended = wal.append([Buffer.from("kept")]);
      await until(() => proceed !== undefined);
      expect(wal.durableIndex).toBe(4);
      proceed?.();
      await appended;
      await wal.append([Buffer.from("later")]);
      await expect(openWal({ dir })).rejects.toMatchObject({ code: "locked" });
      await wal.close();
      const reopened = await openWal({ dir });
      const found: string[] = [];
      while (found.length < reopened.lastIndex) found.push(...(await reopened.read(found.length + 1, 999)).map(String));
      expect(found).toEqual([...RECORDS, "kept", "later"]);
      await reopened.close();
    },
  );
});

it.each([
  ["follows a damaged record", (bytes) => bytes.fill(1, bytes.indexOf("record 2"), bytes.indexOf("record 2") + 1), 2],
  ["is empty if the last record is damaged", (bytes) => bytes.fill(1, bytes.indexOf("record 4")), 4],
  ["is empty if the last record is gone", (bytes) => bytes.subarray(0, bytes.indexOf("record 3") + 8), 4],
])("the intact tail %s", async (_, damage, from) => {
  await (await logOf()).close();
  writeFileSync(first, damage(readFileSync(first)));
  expect((await readIntactTail(dir)).map(String)).toEqual(RECORDS.slice(from));
});
