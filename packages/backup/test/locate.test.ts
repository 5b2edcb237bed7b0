import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { tempDir } from "@coracle/testing";
import { afterAll, beforeAll, expect, it } from "vitest";
import { openBackups } from "../src/destination/installation.ts";
import { storeOf } from "../src/destination/locate.ts";

const root = tempDir(beforeAll, afterAll);
beforeAll(() => {
  for (const store of ["db/s1", "other/s2", "installations/shop/db/s3", "x/db/db/s4", "copied/s5"])
    for (const folder of ["catalogue", "bases/b1"]) mkdirSync(join(root, store, folder), { recursive: true });
});

it.each([
  ["", undefined, "s1", undefined],
  ["", "shop", "s3", undefined],
  ["db/", undefined, "s1", undefined],
  ["db", "shop", "s1", undefined],
  ["db/s1", undefined, "s1", "s1"],
  ["db/s1/bases", undefined, "s1", "s1"],
  ["installations", "shop", "s3", undefined],
  ["installations/shop", undefined, "s3", undefined],
  ["installations/shop/db/s3/catalogue", undefined, "s3", "s3"],
  ["x/db", undefined, "s4", undefined],
])("the part '%s' of an archive, read by installation %s, has the store %s", async (part, name, found, store) => {
  for (const from of [join(root, part), `file://${join(root, part)}`]) {
    using backups = await openBackups(from, { system: "db", name });
    expect([await backups.folders("db/"), backups.store]).toEqual([[found], store]);
  }
});

it.each([
  ["db/s1/bases/b1", /Use file:.*\/db\/s1, and choose the moment/],
  ["other", /If it is another system's, use file:/],
  ["copied/s5", /move it to FOLDER\/db\/s5/],
])("refuses the part %s, and names what works", (part, advice) =>
  expect(openBackups(join(root, part), { system: "db" })).rejects.toThrow(advice),
);

it("refuses a --store that contradicts the path", () => {
  expect(() => storeOf({ store: "s1" }, "s2")).toThrow("names store s1");
});
