/** A member that is short of memory keeps a backup encoded until the present keys can go. */
import { buffer } from "node:stream/consumers";
import { expect, it } from "vitest";
import { rangeRequest } from "../../src/proto/kv.ts";
import { backupPart } from "../../src/store/backup-restore.ts";
import { encodeCommand } from "../../src/store/commands.ts";
import { createStore } from "../../src/store/store.ts";
import { sumOf } from "../etcd-file/copying.ts";

const id = "0123456789abcdef";
const all = rangeRequest.decode(rangeRequest.encode({ key: "\0", rangeEnd: "\0" }));
const rowOf = (key, revision, lease = 0n) => ({
  key,
  createRevision: revision,
  modRevision: revision,
  version: 1,
  lease,
});
const rowsFrom = (first) => ({
  versions: Array.from({ length: 1000 }, (_, at) => rowOf(`k${first + at}`, first + at)),
});
const content = [{ versions: [rowOf("kept", 2, 7n)] }, rowsFrom(1000), rowsFrom(2000), rowsFrom(3000)];
const withRoom = (maxHeapBytes) => createStore({ hasRoomToStage: ({ heapBytes }) => heapBytes < maxHeapBytes });

const apply = async (store, name, request) =>
  (await store.apply([{ index: store.applied() + 1, term: 1, command: encodeCommand(name, request) }]))[0];

/** Resolves with the request that finishes the restore. */
async function stage(store, revision = 5000) {
  for (const [key, lease] of Object.entries({ kept: 7n, lost: 8n })) {
    await apply(store, "leaseGrant", { id: lease, ttl: 100 });
    await apply(store, "put", { key, lease });
  }
  await apply(store, "restoreBeginBackup", { id });
  const parts = [...content, { totals: { revision } }].map((part) => backupPart.encode(part));
  for (const [number, body] of parts.entries()) await apply(store, "restorePart", { id, number, body });
  return { id, parts: parts.length, sum: sumOf(parts), marksStaleLeases: true };
}

it("members end up alike, whatever they have deferred, and whoever's snapshot they have loaded", async () => {
  const rooms = [Infinity, 100_000, 0];
  const outcomes = [];
  for (const room of rooms) {
    const store = withRoom(room);
    const finish = await stage(store);
    const late = rooms.map(withRoom);
    for (const each of late) await each.restore(store.applied(), store.snapshot().chunks);
    expect([store, ...late].map((each) => each.stagedRestore.deferred.isEmpty)).toEqual([
      room === Infinity,
      true,
      false,
      false,
    ]);
    for (const each of [store, ...late]) {
      expect(await apply(each, "restoreFinish", finish)).toMatchObject({ keys: 3001 });
      expect([...each.staleLeases]).toEqual([8n]);
      await each.waitForReclaim();
      outcomes.push(`${each.sizeBytes} ${(await buffer(each.backup())).toString("base64")}`);
    }
  }
  expect(new Set(outcomes).size).toBe(1);
});

it("the present keys are freed before the rest is loaded, and nobody sees the store empty", async () => {
  const store = withRoom(0);
  const finish = await stage(store);
  const { chunks } = store.snapshot();
  const finishing = apply(store, "restoreFinish", finish);
  expect([store.sizeBytes, store.revision]).toEqual([0, 3]);
  expect(() => store.snapshot()).toThrow(expect.objectContaining({ refusal: "loading" }));
  expect((await store.range(all)).count).toBe(3001);
  await finishing;
  await expect(buffer(chunks)).rejects.toMatchObject({ refusal: "loading" });
});

it("the present keys stay if a deferred row makes the backup invalid", async () => {
  const store = withRoom(0);
  const finish = await stage(store, 3500);
  const outOfOrder = { id, number: finish.parts, body: backupPart.encode(rowsFrom(3999)) };
  expect(await apply(store, "restorePart", outOfOrder)).toMatchObject({ refusal: "malformed" });
  expect(await apply(store, "restoreFinish", finish)).toMatchObject({ refusal: "malformed" });
  expect((await store.range(all)).count).toBe(2);
});
