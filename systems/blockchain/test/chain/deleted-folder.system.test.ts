import { readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { tempDir } from "@coracle/testing";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { openDatabase } from "../../src/chain/store/database.ts";

const root = tempDir(beforeEach, afterEach);
const dir = join(root, "chain");

it.each([
  ["deleted", () => [dir]],
  ["emptied", () => readdirSync(dir).map((name) => join(dir, name))],
])("a database whose folder is %s confirms no write, and reports damage", async (_, paths) => {
  const onDamage = vi.fn();
  const database = await openDatabase({ dir, onDamage });
  const write = () =>
    database.write([{ type: "put", key: Buffer.from("k"), value: Buffer.from("v") }], { durable: true });
  await write();
  for (const path of paths()) rmSync(path, { recursive: true });
  await expect(write()).rejects.toMatchObject({ code: "damaged" });
  expect(onDamage).toHaveBeenCalledWith(expect.objectContaining({ problem: "the file is missing" }));
  await database.close();
});
