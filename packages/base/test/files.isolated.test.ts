import fs from "node:fs";
import { open } from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { renameDurably, replaceFile, replaceFileSync } from "../src/files.ts";

let dir: string;
let path: string;
const read = () => fs.readFileSync(path, "utf8");

beforeEach(() => {
  dir = fs.mkdtempSync(join(tmpdir(), "files-"));
  path = join(dir, "file");
  fs.writeFileSync(path, "old");
});

afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
  fs.rmSync(dir, { recursive: true });
});

/** Records each sync: of what, and what the file contained then. */
async function watchSyncs(): Promise<string[]> {
  const syncs: string[] = [];
  const record = (fd: number) => syncs.push(`${fs.fstatSync(fd).isDirectory() ? "folder" : "file"}: ${read()}`);
  const file = await open(path);
  await file.close();
  vi.spyOn(Object.getPrototypeOf(file), "sync").mockImplementation(async function () {
    record(this.fd);
  });
  vi.spyOn(fs, "fsyncSync").mockImplementation(record);
  syncBuiltinESMExports();
  return syncs;
}

describe.each([
  ["replaceFile", replaceFile],
  ["replaceFileSync", async (path, chunks, options?) => replaceFileSync(path, chunks, options)],
])("%s", (_, replace) => {
  it("syncs the content before the rename, and the folder after it", async () => {
    const syncs = await watchSyncs();
    await replace(path, ["n", Buffer.from("ew")]);
    expect(syncs).toEqual(["file: old", "folder: new"]);
  });

  it("syncs nothing with `durable: false`", async () => {
    const syncs = await watchSyncs();
    await replace(path, ["new"], { durable: false });
    expect([read(), syncs]).toEqual(["new", []]);
  });

  it("keeps the old content and leaves no temporary file if writing fails", async () => {
    function* half() {
      yield "n";
      throw new RangeError("no more");
    }
    await expect(replace(path, half())).rejects.toThrow("no more");
    expect([read(), fs.readdirSync(dir)]).toEqual(["old", ["file"]]);
  });

  it("writes a file with mode 0600, even if a crash left a world-readable temporary file", async () => {
    fs.writeFileSync(`${path}.new`, "half of something", { mode: 0o644 });
    await replace(path, ["new"]);
    expect([read(), fs.statSync(path).mode & 0o777]).toEqual(["new", 0o600]);
  });
});

it("overlapping replaceFile calls run in order, even after one that fails", async () => {
  const calls = ["first", () => Promise.reject(new RangeError("no")), "last"].map((each) => replaceFile(path, each));
  expect((await Promise.allSettled(calls)).map(({ status }) => status)).toEqual(["fulfilled", "rejected", "fulfilled"]);
  expect(read()).toBe("last");
});

it("replaceFile with `overwrite: false` creates a new file, but refuses an existing one", async () => {
  await expect(replaceFile(path, "new", { overwrite: false })).rejects.toMatchObject({ code: "EEXIST" });
  await replaceFile(`${path}2`, "new", { overwrite: false });
  expect([read(), fs.readdirSync(dir).sort()]).toEqual(["old", ["file", "file2"]]);
});

it("renameDurably syncs the folder after the rename", async () => {
  fs.writeFileSync(`${path}2`, "new");
  const syncs = await watchSyncs();
  await renameDurably(`${path}2`, path);
  expect(syncs).toEqual(["folder: new"]);
});
