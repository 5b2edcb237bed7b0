import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { recordNames } from "../src/records/names.ts";
import { openRecords } from "../src/records/store.ts";
import { memoryRecords } from "./support/records.ts";
import { tempDir } from "./support/temporary.ts";

const value = (text: string) => Uint8Array.from(Buffer.from(text));

const dir = tempDir();

describe.each([
  ["on disk", () => openRecords(join(dir, "records"))],
  ["in memory", memoryRecords],
])("key-value records %s", (_, openStore) => {
  it("are listed in numeric order, ascending or descending", async () => {
    const records = openStore();
    const names = [2n, 10n, 1n].map(recordNames.batch);
    records.write([...names.map((name) => [name, value(name)]), [recordNames.proof(1n), value("another kind")]]);
    const listed = (options) => [...records.list("batch/", options)].map(([name]) => name);
    const [two, ten, one] = names;
    expect(listed()).toEqual([one, two, ten]);
    expect(listed({ isReversed: true, limit: 1 })).toEqual([ten]);
    expect(listed({ after: one })).toEqual([two, ten]);
    expect(listed({ after: ten, isReversed: true })).toEqual([two, one]);
    records.write([[two, undefined]]);
    expect(listed()).toEqual([one, ten]);
    records.replace([[two, value("new")]]);
    expect([...records.list("")]).toEqual([[two, value("new")]]);
    await records.close();
  });
});
