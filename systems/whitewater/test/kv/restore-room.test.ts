import { expect, it } from "vitest";
import { memoryLimits, shareOf } from "../../src/kv/memory.ts";
import { checkRoom, lackingLimits } from "../../src/kv/restore-room.ts";
import { addRow, emptySize } from "../../src/store/footprint.ts";
import { Keyspace } from "../../src/store/keyspace.ts";

const MIB = 2 ** 20;
const memoryOf = (mib) => ({ totalBytes: mib * MIB, heapBytes: (mib * MIB) / 2 });
const manifests = { quotaBytes: 512 * MIB, memory: memoryOf(2048), diskBytes: 9000 * MIB };
const rowOf = (valueBytes) => ({
  key: "k".repeat(30),
  value: Buffer.alloc(valueBytes),
  lease: 0n,
  createRevision: 2,
  modRevision: 2,
  version: 1,
});

/** The largest store of such values that the manifests allow. */
function fullStore(valueBytes) {
  const one = emptySize();
  addRow(one, rowOf(valueBytes), true);
  const keys = Math.floor(
    Math.min(manifests.quotaBytes / one.sizeBytes, 1 / shareOf(one, memoryLimits(manifests.memory).store)),
  );
  return {
    keys,
    sizeBytes: keys * one.sizeBytes,
    heapBytes: keys * one.heapBytes,
    bufferBytes: keys * one.bufferBytes,
  };
}

it("a backup's size is counted as the store counts it", () => {
  const [size, keys] = [emptySize(), new Keyspace()];
  for (const [at, row] of [rowOf(10), { ...rowOf(9000), lease: 7n, modRevision: 2 ** 40 }].entries()) {
    addRow(size, row, at === 0);
    keys.load(row);
  }
  expect(keys).toMatchObject(size);
});

it.each([0, 100, 140, 190, 1024, 8000, MIB])("a full store with values of %i bytes fits over itself", (valueBytes) => {
  const present = fullStore(valueBytes);
  expect(checkRoom([{ name: "w-0", room: { ...manifests, present } }], present)).toBeUndefined();
});

it("a refusal names the lowest memory limit that is enough", () => {
  const present = fullStore(190);
  const lacks = (mib) => lackingLimits({ ...manifests, present, memory: memoryOf(mib) }, present);
  const named = Number(/a memory limit of (\d+) MiB/.exec(lacks(1024)[0])[1]);
  expect([lacks(named - 64).length, lacks(named).length]).toEqual([1, 0]);
});

it("a small memory limit must also hold the process itself", () => {
  // As in the benchmark with a quota of 64 MiB, where a member has taken 336 MiB of 256, and 452 of 448.
  const present = Object.fromEntries(Object.entries(fullStore(1024)).map(([name, amount]) => [name, amount / 8]));
  const lacks = (mib) => lackingLimits({ ...manifests, present, memory: memoryOf(mib) }, present).length;
  expect([256, 448, 576].map(lacks)).toEqual([1, 1, 0]);
});

it("a member that has not answered is named as not checked", () => {
  expect(checkRoom([{ name: "w-1" }], fullStore(0))).toMatch("w-1 was not checked");
});

it("a refusal names by how much a volume must grow", () => {
  const present = fullStore(MIB);
  const withDisk = (mib) => () =>
    checkRoom([{ name: "w-0", room: { ...manifests, present, diskBytes: mib * MIB } }], present);
  expect(withDisk(2000)).toThrow("w-0 needs 2045 MiB of free disk space: enlarge its volume by 45 MiB.");
  expect(withDisk(2045)).not.toThrow();
});
