import { mkdir, mkdtemp, readdir, rm, utimes, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { saveFolder } from "../src/index.ts";

it("saveFolder leaves a complete backup named with its label, or nothing if it fails", async () => {
  const parent = await mkdtemp(join(tmpdir(), "coracle-backup-"));
  onTestFinished(() => rm(parent, { recursive: true }));
  const fill = (end: () => { label: string }) => (draft: string) => writeFile(join(draft, "data"), "x").then(end);
  const fail = (): never => {
    throw new RangeError("cut off");
  };
  await expect(saveFolder(parent, "notes", fill(fail))).rejects.toThrow("cut off");
  expect(await readdir(parent)).toEqual([]);
  const { folder } = await saveFolder(
    parent,
    "notes",
    fill(() => ({ label: "block-7" })),
  );
  expect(basename(folder)).toMatch(/^notes-\d{8}T\d{6}Z-block-7$/);
  expect(await readdir(parent, { recursive: true })).toEqual([basename(folder), join(basename(folder), "data")]);
});

it("saveFolder keeps a backup whole if another one fails in the same second", async () => {
  const parent = await mkdtemp(join(tmpdir(), "coracle-backup-"));
  onTestFinished(() => rm(parent, { recursive: true }));
  const { folder } = await saveFolder(parent, "notes", async (draft) => {
    await writeFile(join(draft, "data"), "x");
    await expect(saveFolder(parent, "notes", () => Promise.reject(new RangeError("cut off")))).rejects.toThrow(
      "cut off",
    );
    return { label: "block-7" };
  });
  expect(await readdir(folder)).toEqual(["data"]);
});

it("saveFolder removes the draft of a killed backup, but none that is still written, and nothing else", async () => {
  const parent = await mkdtemp(join(tmpdir(), "coracle-backup-"));
  onTestFinished(() => rm(parent, { recursive: true }));
  const yesterday = new Date(Date.now() - 86_400_000);
  const [dead, ...kept] = [
    ".notes-20260101T000000Z-0123abcd.new",
    ".notes-20260101T000000Z-4567abcd.new",
    ".notes-mine.new",
    "notes-20260101T000000Z-block-7",
  ];
  for (const name of [dead, ...kept]) {
    await mkdir(join(parent, name));
    await writeFile(join(parent, name, "data"), "x");
    for (const file of name === kept[0] ? ["."] : [".", "data"])
      await utimes(join(parent, name, file), yesterday, yesterday);
  }
  const { folder } = await saveFolder(parent, "notes", async () => ({ label: "block-8" }));
  expect((await readdir(parent)).sort()).toEqual([...kept, basename(folder)].sort());
});
