import { mkdir, readdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { tempDir } from "@coracle/testing";
import { afterEach, beforeEach, expect, it } from "vitest";
import { fillFolder } from "../src/recovery/folder.ts";

const folder = tempDir(beforeEach, afterEach);

it("a new ext4 volume counts as empty, and keeps its lost+found if the restore fails", async () => {
  await mkdir(join(folder, "lost+found"));
  const fill = () => writeFile(join(folder, "data"), "");
  await expect(fillFolder(folder, () => fill().then(() => Promise.reject("failed")))).rejects.toBe("failed");
  expect(await readdir(folder)).toEqual(["lost+found"]);
  await fillFolder(folder, fill);
  await expect(fillFolder(folder, fill)).rejects.toThrow("not empty");
});
