/** A meta file is only believed if it is complete. */
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { tempDir } from "@coracle/testing";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import type { Meta } from "../src/core/types.ts";
import { emptyMeta, readMeta, writeMeta } from "../src/driver/meta-file.ts";
import { MetaWriter } from "../src/driver/meta-writer.ts";

const root = tempDir(beforeEach, afterEach);
const path = join(root, "own", "meta.json");
beforeEach(() => mkdir(join(root, "own")));

describe("a meta file", () => {
  it("is read back as it was written", async () => {
    const meta: Meta = {
      dataId: "data",
      freshDataId: "fresh",
      epochSeen: 7,
      isComplete: true,
      inSync: { epoch: 7, version: 2, members: ["a", "b"] },
      lease: { epoch: 7, renewal: 12 },
    };
    for (const each of [meta, emptyMeta("fresh")]) {
      await writeMeta(path, each);
      expect(await readMeta(path)).toStrictEqual(each);
    }
  });

  it("is refused if a value has changed, but not if an earlier version has rewritten it", async () => {
    await writeMeta(path, emptyMeta("fresh"));
    const changed = { ...JSON.parse(await readFile(path, "utf8")), epochSeen: 1 };
    await writeFile(path, JSON.stringify(changed));
    await expect(readMeta(path)).rejects.toThrow(/checksum/);
    await writeFile(path, JSON.stringify(changed, undefined, 2));
    expect(await readMeta(path)).toStrictEqual({ ...emptyMeta("fresh"), epochSeen: 1 });
  });

  const whole = { version: 1, freshDataId: "fresh", epochSeen: 3, isComplete: true };
  it.each([
    ["nothing", ""],
    ["truncated JSON", JSON.stringify(whole).slice(0, 40)],
    ["a newer format version", JSON.stringify({ ...whole, version: 2 })],
    ["no epoch", JSON.stringify({ ...whole, epochSeen: undefined })],
    ["no freshDataId", JSON.stringify({ ...whole, freshDataId: undefined })],
  ])("that holds %s is refused", async (_, text) => {
    await writeFile(path, JSON.stringify(whole));
    expect(await readMeta(path)).toMatchObject({ freshDataId: "fresh", epochSeen: 3, isComplete: true });
    await writeFile(path, text);
    await expect(readMeta(path)).rejects.toMatchObject({ code: "corrupt" });
  });

  it("that can't be read is an error, unlike one that is missing", async () => {
    expect(await readMeta(path)).toBeUndefined();
    await mkdir(path);
    await expect(readMeta(path)).rejects.toMatchObject({ code: "failed" });
  });
});

it("MetaWriter coalesces queued writes into the newest state, and resolves each once it is durable", async () => {
  const written: number[] = [];
  const goOn: (() => void)[] = [];
  const write = ({ epochSeen }: Meta) =>
    new Promise<void>((resolve) => goOn.push(resolve)).then(() => void written.push(epochSeen));
  const writer = new MetaWriter(emptyMeta("F"), write, {});
  const state = (epochSeen: number) => ({ ...emptyMeta("F"), epochSeen });
  const first = writer.write(state(1));
  await expect.poll(() => goOn.length).toBe(1);
  const second = writer.write(state(2));
  const third = writer.write(state(3));
  goOn[0]?.();
  await first;
  expect(written).toEqual([1]);
  await expect.poll(() => goOn.length).toBe(2);
  goOn[1]?.();
  await Promise.all([second, third, writer.done()]);
  expect(written).toEqual([1, 3]);
});
