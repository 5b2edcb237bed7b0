/** Which of the copies that `restore --replace` makes are kept. */
import { basename } from "node:path";
import { expect, it } from "vitest";
import { backup } from "../src/backup/backup.ts";
import { listBackups } from "../src/backup/backup-file.ts";
import { restore } from "../src/backup/restore.ts";
import { callOnce } from "../src/client/client.ts";
import { soloPerTest, tempDir } from "./support/fixtures.ts";

const solo = soloPerTest();

async function copiesOf(dir: string, ...years: string[]): Promise<string[]> {
  await callOnce(solo.target, "SET", "k", "v");
  for (const year of years) await backup({ target: solo.target, dir, keep: 3, kind: "replaced", now: new Date(year) });
  return listBackups(dir, "replaced");
}

it("a restore from the oldest copy keeps that one and the newest two", async () => {
  const path = tempDir();
  const [from = "", , newest] = await copiesOf(path, "2001", "2002", "2003");
  const { verified, replaced = "" } = await restore({ target: solo.target, path, from, replace: true });
  expect([verified, await listBackups(path, "replaced")]).toEqual([1, [from, newest, basename(replaced)]]);
});

it("a restore that is refused at its last step removes no earlier copy", async () => {
  const path = tempDir();
  const copies = await copiesOf(path, "2001", "2002");
  const takeBackup = solo.store.backup.bind(solo.store);
  solo.store.backup = () => callOnce(solo.target, "REPLACEMENT", "BEGIN").then(takeBackup);
  await expect(restore({ target: solo.target, path, from: copies[1] ?? "", replace: true })).rejects.toThrow(
    "Nothing was changed",
  );
  expect(await listBackups(path, "replaced")).toEqual(copies);
});

it("a new backup is kept even if the others are dated later", async () => {
  expect(await copiesOf(tempDir(), "2002", "2003", "2004", "2001")).toContainEqual(expect.stringContaining("-2001"));
});
