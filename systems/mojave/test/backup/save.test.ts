import { mkdirSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { expect, it } from "vitest";
import { restoreBackup } from "../../src/backup/copy.ts";
import { readNetwork } from "../../src/network/network.ts";
import { save } from "../../src/recovery/save.ts";
import { damaged, MARKS, smallBackup } from "../support/backup.ts";
import { tempDir } from "../support/temporary.ts";

const work = tempDir();
const backup = await smallBackup(join(work, "source"));

/** Sequencers that are named after their roles, and print these backups. */
function cluster(outputs: Record<string, Buffer>) {
  const status = { conditions: [{ type: "Ready", status: "True" }] };
  const items = Object.keys(outputs).map((name) => ({ metadata: { name, labels: { role: name } }, status }));
  const pipe = async ({ name }, _, { output }) => {
    output.write(outputs[name]);
    return { code: 0, stderr: "" };
  };
  return { kube: { list: async () => ({ items }), get: async () => undefined }, pipe, log: () => {} };
}

it.each(Object.entries(MARKS))(
  "a backup names a sequencer whose %s can't be restored, and copies another",
  async (part, mark) => {
    const context = cluster({ leader: backup, standby: damaged(backup, mark) });
    const { folder, text } = await save(context, { parent: join(work, part), withKeys: true });
    expect(text).toContain("standby could not be copied");
    expect(readFileSync(join(folder, "rollup")).equals(backup)).toBe(true);
  },
);

it("no backup is left if no sequencer's copy can be restored", async () => {
  const parent = join(work, "none");
  const saving = save(cluster({ leader: backup.subarray(0, -1) }), { parent, withKeys: true });
  await expect(saving).rejects.toThrow("No backup was made");
  expect(readdirSync(parent)).toEqual([]);
});

it("a restore takes a folder with only lost+found as empty, and never deletes that", async () => {
  const options = { dir: join(work, "ext4"), id: "a", network: await readNetwork() };
  mkdirSync(join(options.dir, "lost+found"), { recursive: true });
  await expect(restoreBackup(options, Readable.from([damaged(backup, MARKS.records)]))).rejects.toThrow("checksum");
  expect(readdirSync(options.dir)).toEqual(["lost+found"]);
  expect(await restoreBackup(options, Readable.from([backup]))).toBe(2);
});
