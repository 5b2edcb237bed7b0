/** A file is replaced as a whole, and the disk only needs as much room as the file grows by. */
import { execFileSync, spawnSync } from "node:child_process";
import { mkdir, mkdtemp, readdir, readFile, statfs, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { tempDir } from "@coracle/testing";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { replaceFile } from "../src/replace.ts";
import { disk, type Image } from "./support/watched-disk.ts";

vi.mock("node:fs/promises", async (original) =>
  (await import("./support/watched-disk.ts")).watchedPromises(await original()),
);

const root = tempDir(beforeEach, afterEach);
const path = join(root, "own", "file");
beforeEach(() => mkdir(join(root, "own")));

const replace = (text: string) =>
  replaceFile(
    path,
    [...text].map((char) => Buffer.from(char)),
  );

/** The file's content after a loss of power. */
async function leftIn(image: Image): Promise<string | undefined> {
  const left = await mkdtemp(join(root, "left-"));
  await image.restore(left);
  return readFile(join(left, "file"), "utf8").catch(() => undefined);
}

it("after a power loss the file is the old or the new one, and the new one once the write has returned", async () => {
  disk.watch(join(root, "own"));
  const texts = [undefined, "first", "the second", "3rd", "the fourth one"];
  for (const [i, text] of texts.slice(1).entries()) {
    const images: Image[] = [];
    disk.onChange = () => images.push(disk.image(), disk.image("all"));
    expect(await replace(text as string)).toBe(text?.length);
    disk.onChange = () => {};
    expect(await leftIn(disk.image())).toBe(text);
    expect(images.length).toBeGreaterThan(0);
    for (const image of images) expect([texts[i], text]).toContain(await leftIn(image));
  }
});

it("the replaced file is kept as the spare also if a crash has left an older one", async () => {
  disk.watch(join(root, "own"));
  await replace("first");
  await writeFile(`${path}.old`, "left");
  await replace("second");
  expect((await readdir(join(root, "own"))).sort()).toEqual(["file", "file.new"]);
  expect(await readFile(`${path}.new`, "utf8")).toBe("first");
});

it("replacing a file needs no free disk space if the file does not grow", async (context) => {
  const { status } = spawnSync("mount", ["-t", "tmpfs", "-o", "size=1m", "tmpfs", join(root, "own")]);
  if (status !== 0) {
    console.warn("SKIPPED: only root may mount a tmpfs");
    return context.skip();
  }
  try {
    const block = "x".repeat(4000);
    for (const text of ["a", "b"]) await replaceFile(path, [Buffer.from(text + block)]);
    spawnSync("dd", ["if=/dev/zero", `of=${join(root, "own", "filler")}`, "bs=4k"]);
    for (const text of ["c", "d", "e"]) {
      expect((await statfs(join(root, "own"))).bavail).toBe(0);
      await replaceFile(path, [Buffer.from(text + block)]);
      expect(await readFile(path, "utf8")).toBe(text + block);
    }
    await expect(replaceFile(path, [Buffer.from(block), Buffer.from(block)])).rejects.toMatchObject({ code: "ENOSPC" });
    expect(await readFile(path, "utf8")).toBe(`e${block}`);
    await replaceFile(path, [Buffer.from(`f${block}`)]);
  } finally {
    execFileSync("umount", ["-l", join(root, "own")]);
  }
});
