/** Pods write their journals, so no record may lead the cluster out of their volumes. */
import { linkSync, mkdirSync, readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { rollBack } from "../../src/faults/storage/roll-back.ts";
import { listTree } from "../../src/faults/storage/tree.ts";
import { idOf } from "../../src/network/preload/faults/journal-records.ts";
import { tempDir } from "../temp-dir.ts";

const removed = { file: "gone", bytes: "", hasOtherNames: false, mode: 0o6755, uid: 0, gid: 0 };

function volume() {
  const dir = tempDir();
  const at = (path: string) => join(dir, path);
  for (const folder of ["outside", "data/a/sub", "data/b"]) mkdirSync(at(folder), { recursive: true });
  writeFileSync(at("outside/file"), "mine");
  symlinkSync(at("outside"), at("data/b/sub"));
  linkSync(at("outside/file"), at("data/linked"));
  const id = (path: string) => idOf(statSync(at(path), { bigint: true }));
  const entry = (folder: string, name: string) => ({ folder: id(folder), name });
  const undo = async (changes) => rollBack(changes, await listTree([{ name: "data", hostPath: at("data") }]));
  return { at, id, entry, undo };
}

test.each(
  Object.entries({
    "a name with ..": ({ entry }) => [{ type: "name", entry: entry("data", "../outside/new"), removed }],
    "a name below a symbolic link": ({ entry }) => [{ type: "name", entry: entry("data/b", "sub/new"), removed }],
    "a hard link": ({ id }) => [{ type: "write", file: id("outside/file"), sizeBytes: 0, offset: 0, bytes: "" }],
    "renamed folders": ({ entry, id }) => [
      { type: "name", entry: entry("data/a/sub", "new"), removed },
      { type: "name", entry: entry("data", "b"), from: entry("data", "a"), added: { file: id("data/b") } },
      { type: "name", entry: entry("data", "a"), from: entry("data", "c"), added: { file: id("data/a") } },
    ],
  }),
)("nothing outside of the volume changes through %s", async (_, changesOf) => {
  const { at, undo, ...names } = volume();
  await undo(changesOf(names));
  expect(readdirSync(at("outside"))).toEqual(["file"]);
  expect(readFileSync(at("outside/file"), "utf8")).toBe("mine");
});

test("a removed file comes back without setuid and setgid", async () => {
  const { at, entry, undo } = volume();
  await undo([{ type: "name", entry: entry("data", "new"), removed }]);
  expect(statSync(at("data/new")).mode & 0o7777).toBe(0o755);
});
