import { open } from "node:fs/promises";
import { damageIn, unpaced } from "@coracle/base/integrity";
import { memoryTmpdir, tempDir } from "@coracle/testing";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { openWal } from "../src/index.ts";

vi.mock("node:fs/promises", async (original) => {
  const fs = await original<typeof import("node:fs/promises")>();
  return { ...fs, open: vi.fn(fs.open) };
});

const dir = tempDir(beforeEach, afterEach, memoryTmpdir());
const failNextOpen = (code: string) => vi.mocked(open).mockRejectedValueOnce(Object.assign(new Error(code), { code }));

it("a log opens, with a warning, on a disk that is too full for the lock file", async () => {
  await (await openWal({ dir })).close();
  const warn = vi.spyOn(process, "emitWarning").mockImplementationOnce(() => {});
  failNextOpen("ENOSPC");
  const wal = await openWal({ dir });
  expect(warn).toHaveBeenCalledWith(expect.stringContaining("not locked against other containers"));
  await expect(openWal({ dir })).rejects.toMatchObject({ code: "locked" });
  await wal.close();
});

it("an I/O error is damage only in two scrubs in a row", async () => {
  const wal = await openWal({ dir });
  const failedScrub = () => {
    failNextOpen("EIO");
    return wal.scrub(unpaced).catch((error) => damageIn(error)?.problem ?? error.code);
  };
  expect(await failedScrub()).toBe("EIO");
  await wal.scrub(unpaced);
  expect([await failedScrub(), await failedScrub()]).toEqual(["EIO", "the disk can't read it"]);
  await wal.close();
});
