/** Whether the Lease or the disk says that a store is closed. */
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { silentLogger } from "@coracle/pod";
import { tempDir } from "@coracle/testing";
import { afterEach, beforeEach, expect, test } from "vitest";
import { CLOSED_ANNOTATION, LeaseClosure } from "../src/node/closure.ts";

const dataDir = tempDir(beforeEach, afterEach);
const onDisk = { dataId: "own", reason: "moved", note: "its line" };

test.each([
  ["has no mark", undefined, onDisk],
  ["has the mark of other data, as when old disks come back", { dataId: "other", note: "another line" }, onDisk],
  ["has opened the same data", { dataId: "own", note: "its line" }, { dataId: "own", note: "its line" }],
])("the Lease %s", async (_, inLease, expected) => {
  const file = join(dataDir, "closed.json");
  await writeFile(file, JSON.stringify(onDisk));
  const observed = { annotations: inLease ? { [CLOSED_ANNOTATION]: JSON.stringify(inLease) } : {} };
  const arbiter = { observed, subscribe: () => () => {} };
  const closure = await LeaseClosure.open({ arbiter, logger: silentLogger, settings: { dataDir } }, { dataId: "own" });
  await closure.stop();
  expect(closure.state).toEqual({ reason: expected.reason, note: expected.note });
  expect(JSON.parse(await readFile(file, "utf8"))).toEqual(expected);
});
