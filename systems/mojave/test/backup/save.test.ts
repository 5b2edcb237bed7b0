import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Readable } from "node:stream";
import { DivergedError } from "@coracle/backup";
import { fingerprintOf } from "@coracle/backup/archive";
import { toChecksumAddress } from "@coracle/evm";
import { expect, it } from "vitest";
import { restoreBackup } from "../../src/backup/copy.ts";
import { readNetwork } from "../../src/network/network.ts";
import { recordNames } from "../../src/records/names.ts";
import { refuseBesideOriginal } from "../../src/recovery/original.ts";
import { save } from "../../src/recovery/save.ts";
import { checkNextBackup } from "../../src/recovery/system.ts";
import { firstRecords } from "../../src/sequencer/bootstrap.ts";
import { damaged, MARKS, smallBackup } from "../support/backup.ts";
import { memoryRecords } from "../support/records.ts";
import { KEY, SEQUENCER } from "../support/rollup.ts";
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

it("a leader that Bitcoin has stopped gives a safety copy, but no ordinary backup", async () => {
  const cluster = (role: string) => {
    const name = "mojave-sequencer";
    const status = { containerStatuses: [{ name, state: { running: {} } }] };
    const items = [{ metadata: { name: "a" }, spec: { containers: [{ name }] }, status }];
    const pipe = async (_, [program], { output }) => {
      output.write(program === "node" ? JSON.stringify({ role, height: 2 }) : backup);
      return { code: 0, stderr: "" };
    };
    return { kube: { list: async () => ({ items }), get: async () => undefined }, pipe, log: () => {} };
  };
  const options = { parent: join(work, "stopped"), withKeys: true };
  await expect(save(cluster("leader"), options)).rejects.toThrow("No sequencer is ready");
  await expect(save(cluster("standby"), { ...options, isSafetyCopy: true })).rejects.toThrow("No sequencer is ready");
  expect(await save(cluster("leader"), { ...options, isSafetyCopy: true })).toMatchObject({ height: 2 });
});

it("a scheduled backup must have the last one's block, and names each private key by a fingerprint", async () => {
  const file = join(work, "rollup");
  const keys = [recordNames.key, recordNames.laterKey(1n)].map((name, at) => [name, Buffer.alloc(32, at + 1)]);
  writeFileSync(file, await smallBackup(join(work, "keys"), keys));
  const after = (index: number, digest: string) => checkNextBackup(file, () => {}, { position: { index }, digest });
  const first = await checkNextBackup(file, () => {});
  expect(first).toMatchObject({ height: 2, holds: keys.map(([, key]) => fingerprintOf(key)) });
  expect(await after(2, first.digest)).toEqual(first);
  await expect(after(1, first.digest)).rejects.toThrow("has another block 1 than its last backup");
  await expect(after(2, "0x00")).rejects.toBeInstanceOf(DivergedError);
});

it("a restore is refused while the backup's sequencers lead elsewhere in the cluster", async () => {
  const records = memoryRecords();
  records.write([...firstRecords(KEY), [recordNames.location, Buffer.from("prod/sequencer-leader")]]);
  const restoreIn = (namespace: string, holderIdentity: string, account = toChecksumAddress(SEQUENCER)) => {
    const get = async () => ({ spec: { holderIdentity } });
    const raw = async () => ({ id: holderIdentity, height: 9, accounts: [account] });
    return refuseBesideOriginal({ namespace, kube: { get, raw } }, records);
  };
  await expect(restoreIn("test", "a-1")).rejects.toThrow(/still runs.*scale -n prod statefulset a --replicas 0$/);
  for (const allowed of [restoreIn("prod", "a-1"), restoreIn("test", ""), restoreIn("test", "a-1", "another")])
    await expect(allowed).resolves.toBeUndefined();
});

it("a restore takes a folder with only lost+found as empty, and never deletes that", async () => {
  const options = { dir: join(work, "ext4"), id: "a", network: await readNetwork() };
  mkdirSync(join(options.dir, "lost+found"), { recursive: true });
  await expect(restoreBackup(options, Readable.from([damaged(backup, MARKS.records)]))).rejects.toThrow("checksum");
  expect(readdirSync(options.dir)).toEqual(["lost+found"]);
  expect(await restoreBackup(options, Readable.from([backup]))).toBe(2);
});
