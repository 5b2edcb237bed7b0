/** Backups on a volume that holds three and a half of them. */
import { readdirSync, statSync } from "node:fs";
import { basename, join } from "node:path";
import { beforeAll, expect, it, vi } from "vitest";
import { backup } from "../src/backup/backup.ts";
import { listBackups } from "../src/backup/backup-file.ts";
import { chooseDisplaced } from "../src/backup/backup-room.ts";
import { callOnce } from "../src/client/client.ts";
import { sharedSolo, tempDir } from "./support/fixtures.ts";

vi.mock("@coracle/base/disk", async (original) => ({
  ...(await original()),
  freeBytesOn: async (dir: string) =>
    readdirSync(dir).reduce((free, name) => free - statSync(join(dir, name)).size, 3_500_000),
}));

const solo = sharedSolo();
beforeAll(() => callOnce(solo.target, "SET", "key", "x".repeat(1_000_000)));

function volume() {
  const dir = tempDir();
  let day = 0;
  const night = (options = {}) =>
    backup({ target: solo.target, dir, keep: 7, now: new Date(Date.UTC(2027, 0, ++day)), ...options });
  const nights = async (count: number, options = {}) => {
    const names: string[] = [];
    while (names.length < count) names.push(basename((await night(options)).file));
    return names;
  };
  return { dir, night, nights };
}

it("a backup that can't fit is refused, names what to change, and removes nothing", async () => {
  const { dir, night, nights } = volume();
  await nights(3);
  const files = readdirSync(dir);
  await expect(night()).rejects.toThrow(/It needs 1\.0 MiB, and .* free. Enlarge the volume.*--keep \(7\).*--min-keep/);
  expect(readdirSync(dir)).toEqual(files);
});

it("with minKeep, the oldest backup makes room each night", async () => {
  const { dir, night, nights } = volume();
  const names = await nights(5, { minKeep: 2 });
  expect(await listBackups(dir, "kvstore")).toEqual(names.slice(2));
  expect(readdirSync(dir)).toHaveLength(9);
  expect((await night({ minKeep: 2 })).displaced).toEqual([names[2]]);
  await expect(night({ minKeep: 3 })).rejects.toMatchObject({ code: "disk-full" });
});

it("backups that were made without minKeep go only when keep is lowered", async () => {
  const { night, nights } = volume();
  const [oldest] = await nights(3);
  await expect(night({ minKeep: 1 })).rejects.toMatchObject({ code: "disk-full" });
  expect((await night({ keep: 2 })).displaced).toEqual([oldest]);
});

it("no backup is chosen if all that may go would not free enough", () => {
  const backups = ["a", "b", "c", "d"].map((name) => ({ name, sizeBytes: 10, isExpendable: true }));
  expect(chooseDisplaced(backups, 0, { keep: 1 })).toEqual([]);
  expect(chooseDisplaced(backups, 20, { keep: 7, minKeep: 2 })).toEqual(["a", "b"]);
  expect(chooseDisplaced(backups, 21, { keep: 7, minKeep: 2 })).toBeUndefined();
});
