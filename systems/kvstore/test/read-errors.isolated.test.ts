/** An outage of shared storage hits all members at once, so one I/O error must not count as damage. */
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import timers from "node:timers/promises";
import { unpaced } from "@coracle/base/integrity";
import { checkBeforeOpen, scrubLmdbFile } from "@coracle/base/lmdb";
import { open } from "lmdb";
import { afterEach, expect, it, onTestFinished, vi } from "vitest";
import { tempDir } from "./support/fixtures.ts";

afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
});

function failReads(count: number): void {
  for (let i = 0; i < count; i++)
    vi.spyOn(fs, "readSync").mockImplementationOnce(() => {
      throw Object.assign(new Error("i/o error"), { code: "EIO" });
    });
  syncBuiltinESMExports();
}

it("the scrubber reports damage only after I/O errors in two successive passes", async () => {
  const dir = tempDir();
  const env = open({ path: dir, noSubdir: false });
  onTestFinished(() => env.close());
  const scrub = () => scrubLmdbFile(dir, env, unpaced).catch(({ code }) => code);
  failReads(1);
  expect([await scrub(), await scrub()]).toEqual(["EIO", undefined]);
  failReads(2);
  expect([await scrub(), await scrub()]).toEqual(["EIO", "damaged"]);
});

it("a start reports damage only if the I/O error is still there a minute later", async () => {
  const dir = tempDir();
  await open({ path: dir, noSubdir: false }).close();
  const sleep = vi.spyOn(timers, "setTimeout").mockResolvedValue(undefined);
  failReads(1);
  await (await checkBeforeOpen(dir)).closed();
  expect(sleep).toHaveBeenCalledWith(60_000);
  failReads(2);
  await expect(checkBeforeOpen(dir)).rejects.toMatchObject({ code: "damaged" });
});
