import { readFile, rm, truncate, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { damageIn, unpaced } from "@coracle/base/integrity";
import { Random } from "@coracle/sim";
import { copyVolume, damageFile, dataFiles, FILE_DAMAGES, memoryTmpdir, tempDir } from "@coracle/testing";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { openWal } from "../src/index.ts";
import { markDurableEnd } from "./support/durable-end.ts";

const root = tempDir(beforeEach, afterEach, memoryTmpdir());
const dir = join(root, "log");
const first = join(dir, "00000000000001.wal");
const endOf = (index) => 16 + index * (20 + 10);

async function logOf(count, options = {}) {
  const wal = await openWal({ dir, ...options });
  for (let i = 1; i <= count; i++) await wal.append([Buffer.from(`record ${i}`.padEnd(10))]);
  return wal;
}

const contents = () => Promise.all(dataFiles(dir).map((file) => readFile(file)));
const fill = async (value, from, to?) => writeFile(first, (await readFile(first)).fill(value, from, to));

describe("a lost tail", () => {
  it.each([
    ["zeroed records", () => fill(0, endOf(2))],
    ["a changed byte in the last record", () => fill(1, endOf(5) - 1, endOf(5))],
    ["a file that is cut between two records", () => truncate(first, endOf(4))],
    ["an emptied file", () => truncate(first, 0)],
    ["a deleted file", () => rm(first)],
  ])("is refused, and nothing is changed: %s", async (_, damage) => {
    await (await logOf(5)).close();
    await damage();
    const before = await contents();
    await expect(openWal({ dir })).rejects.toThrow("records up to 5 had been acknowledged");
    expect(await contents()).toEqual(before);
  });

  it("is known although the process was killed right after the acknowledgement", async () => {
    const wal = await logOf(5);
    const left = join(root, "left");
    copyVolume(dir, left);
    await wal.close();
    await truncate(join(left, "00000000000001.wal"), endOf(4));
    await expect(openWal({ dir: left })).rejects.toMatchObject({ code: "corrupt" });
  });

  it("is reported until onLostTail has resolved once", async () => {
    await (await logOf(5)).close();
    await fill(0, endOf(2));
    const onLostTail = vi.fn().mockRejectedValueOnce(new RangeError("not recorded"));
    await expect(openWal({ dir, onLostTail })).rejects.toThrow("not recorded");
    for (let i = 0; i < 2; i++) await (await openWal({ dir, onLostTail })).close();
    expect(onLostTail.mock.calls).toMatchObject(Array(2).fill([{ file: first, lastIndex: 2, durableIndex: 5 }]));
  });

  it("is not a torn write, which is cut and reported", async () => {
    await (await logOf(5)).close();
    await markDurableEnd(dir, 4);
    await fill(0, endOf(5) - 3);
    const onTornTail = vi.fn();
    await (await openWal({ dir, onTornTail })).close();
    expect(onTornTail.mock.calls).toEqual([[first, 4]]);
  });
});

describe("scrub", () => {
  it("finds any damage to any segment of an open log, and names the file", async () => {
    for (let seed = 1; seed <= 100; seed++) {
      const random = new Random(seed);
      const wal = await logOf(9, { segmentBytes: 120 });
      await wal.scrub(unpaced);
      // The last segment has zeros after its record, where damage does no harm.
      await wal.roll();
      const file = random.pick(dataFiles(dir).filter((path) => path.endsWith(".wal")));
      damageFile(file, random.pick(FILE_DAMAGES), random);
      expect(await wal.scrub(unpaced).catch(damageIn), `seed ${seed}`).toMatchObject({ file });
      await wal.close();
      await rm(dir, { recursive: true });
    }
  });

  it.each([
    ["a truncation", (wal) => wal.truncateAfter(1).then(() => wal.append([Buffer.from("other")]))],
    ["compaction", (wal) => wal.roll().then(() => wal.dropBefore(4))],
    ["a reset", (wal) => wal.reset(1)],
  ])("does not take %s meanwhile for damage", async (_, change) => {
    const wal = await openWal({ dir });
    await wal.append(Array(3).fill(Buffer.alloc(300_000, "long")));
    const pace = vi.fn().mockImplementationOnce(() => change(wal));
    await wal.scrub(pace);
    expect(pace).toHaveBeenCalled();
    await wal.close();
  });
});
