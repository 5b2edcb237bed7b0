import { spawnSync } from "node:child_process";
import { mkdir, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { tempDir } from "@coracle/testing";
import { afterEach, beforeEach, expect, it } from "vitest";
import { linkAside, moveAside, removeFolder, unlinkAside } from "../src/pods/set-aside.ts";

const volume = tempDir(beforeEach, afterEach);
const dir = join(volume, "data");
const folder = { pod: { name: "restore", container: "member" }, dir: "DATADIR" };
const context = {
  async pipe(_pod, [, ...args], { output }) {
    const { status, stdout, stderr } = spawnSync(process.execPath, args, { env: { DATADIR: dir }, encoding: "utf8" });
    output.write(stdout);
    return { code: status, stderr };
  },
};

async function replaceData(text: string) {
  await rm(dir, { recursive: true, force: true });
  await mkdir(join(dir, "records"), { recursive: true });
  await writeFile(join(dir, "records/key"), text);
}

it("data that is set aside outlasts its folder, even if the restore fails after replacing that", async () => {
  await replaceData("first");
  const { created } = await linkAside(context, folder);
  await replaceData("second");
  await unlinkAside(context, folder, created);
  await moveAside(context, { ...folder, dir });
  await replaceData("third");
  await removeFolder(context, folder);
  const { all } = await linkAside(context, folder);
  expect(await Promise.all(all.map((kept) => readFile(join(kept, "records/key"), "utf8")))).toEqual([
    "first",
    "second",
  ]);
});

it("a refused restore leaves the volume as it was", async () => {
  await replaceData("first");
  await unlinkAside(context, folder, (await linkAside(context, folder)).created);
  expect(await readdir(volume, { recursive: true })).toEqual(["data", "data/records", "data/records/key"]);
});
