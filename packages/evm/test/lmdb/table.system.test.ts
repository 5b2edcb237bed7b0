import { closeSync, openSync, readFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import { open } from "lmdb";
import { expect, it } from "vitest";
import { keccak256 } from "../../src/crypto/keccak.ts";
import { CheckedFile } from "../../src/lmdb/file.ts";
import { testFolder } from "../chain/support.ts";

it("a damaged key, in a leaf or a branch page, makes no row seem absent", async () => {
  const dir = testFolder();
  const env = open({ path: dir, noSync: true });
  const table = CheckedFile.of(env, { dir, tables: ["rows"], isReadOnly: false }).table("rows");
  const keys = Array.from({ length: 60 }, (_, n) => keccak256(Buffer.of(n)));
  env.transactionSync(() => {
    for (const key of keys) table.write(key, new Uint8Array(600));
  });
  const [content, file] = [readFileSync(join(dir, "data.mdb")), openSync(join(dir, "data.mdb"), "r+")];
  const outcomes = new Set();
  const read = (key) => {
    try {
      return table.get(key) ? "found" : "absent";
    } catch (error) {
      return error.damage.problem;
    }
  };
  for (const damaged of keys)
    for (let at = content.indexOf(damaged); at >= 0; at = content.indexOf(damaged, at + 1))
      for (const bit of [0x80, 0x08, 0]) {
        writeSync(file, Buffer.of(content[at] ^ bit), 0, 1, at);
        for (const key of keys) outcomes.add(read(key));
      }
  expect([...outcomes].sort()).toEqual([
    'a row of the table "rows" has a wrong checksum',
    "found",
    'the keys of the table "rows" are out of order',
  ]);
  expect(read(new Uint8Array(32).fill(7))).toBe("absent");
  closeSync(file);
  await env.close();
});
