import { appendFile } from "node:fs/promises";
import { syncPath } from "@coracle/base/files";
import { expect, it, vi } from "vitest";
import { DurableEnd, readDurableEnd } from "../../src/chain/store/leveldb/durable-end.ts";
import { logPath } from "../../src/chain/store/leveldb/files.ts";
import { newTempDir } from "../support/temp-dir.ts";

vi.mock("@coracle/base/files", () => ({ syncPath: vi.fn(async () => undefined) }));

it("a durable write that begins a new log also syncs the old log and the folder", async () => {
  const dir = await newTempDir();
  const end = await DurableEnd.open(dir);
  const syncsOfWriteTo = async (log) => {
    syncPath.mockClear();
    await end.cover(() => appendFile(logPath(dir, log), "row"));
    return syncPath.mock.calls.flat();
  };
  await syncsOfWriteTo(3);
  expect(await syncsOfWriteTo(3)).not.toContain(dir);
  expect(await readDurableEnd(dir)).toEqual({ log: 3, offset: 6 });
  expect(await syncsOfWriteTo(4)).toEqual([logPath(dir, 3), logPath(dir, 4), dir]);
  expect(await readDurableEnd(dir)).toEqual({ log: 4, offset: 3 });
  await end.close();
});
