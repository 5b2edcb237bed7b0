import { mkdirSync } from "node:fs";
import { basename, join } from "node:path";
import { expect, it } from "vitest";
import { findLocalBackup } from "../../src/backups/folders.ts";
import { recordOrigin } from "../../src/deployment/backup-context.ts";
import { tempDir } from "../temp-dir.ts";

async function openBackups() {
  const dir = tempDir();
  const save = async ({ name }, origin) => {
    mkdirSync(join(dir, "backups", name), { recursive: true });
    await recordOrigin(join(dir, "backups"), { folder: name }, origin);
  };
  const find = async (from, origin) => basename(await findLocalBackup({ dir }, { name: "shop" }, from, origin));
  return { dir, save, find };
}

it("restore takes another cluster's backup only by its name", async () => {
  const { save, find } = await openBackups();
  await save({ name: "shop-20260101T000000Z-a" }, "production");
  await save({ name: "shop-20260102T000000Z-b" }, "staging");
  await expect(find("latest", "production")).rejects.toThrow(/shop-20260101T000000Z-a +production/);
  expect(await find("latest", "staging")).toBe("shop-20260102T000000Z-b");
  expect(await find("shop-20260102T000000Z-b", "production")).toBe("shop-20260102T000000Z-b");
});

it("latest accepts a backup with no recorded cluster, and ignores those of a system with a similar name", async () => {
  const { dir, find } = await openBackups();
  for (const name of ["shop-20260102T000000Z-a", "shop-cart-20260101T000000Z-a", "shop-old"])
    mkdirSync(join(dir, "backups", name), { recursive: true });
  expect(await find("latest", "production")).toBe("shop-20260102T000000Z-a");
  expect(await find("shop-old", "production")).toBe("shop-old");
});

it("restore takes a copy of old disks only by its name", async () => {
  const { save, find } = await openBackups();
  const [whole, stale] = ["shop-20260101T000000Z-revision-9", "shop-20260102T000000Z-revision-4-stale"];
  for (const name of [whole, stale]) await save({ name }, "production");
  expect([await find("latest", "production"), await find(stale, "production")]).toEqual([whole, stale]);
});
