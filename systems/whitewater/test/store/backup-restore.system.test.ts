/** A copy that replaces all keys, with its revisions and leases. */
import { until } from "@coracle/testing";
import { describe, expect, it } from "vitest";
import { backupPart } from "../../src/store/backup-restore.ts";
import { commandNameOf, commands, encodeCommand } from "../../src/store/commands.ts";
import { createStore } from "../../src/store/store.ts";
import { sumOf } from "../etcd-file/copying.ts";
import { localKv, localRaft } from "../kv/local-raft.ts";

const rowOf = (key, modRevision, more = {}) => ({ key, createRevision: modRevision, modRevision, version: 1, ...more });
const totalsOf = (revision, compactRevision) => ({
  revision,
  ...(compactRevision !== undefined && { compactRevision, hasBeenCompacted: true }),
});

async function restore(kv, ...parts) {
  const bodies = parts.map((part) => backupPart.encode(part));
  const id = await kv.restores.begin(undefined, true);
  for (const [number, body] of bodies.entries()) await kv.restores.add({ id, number, body });
  return kv.restores.finish({ id, parts: bodies.length, sum: sumOf(bodies), isFirst: false });
}

/** Resolves with the first events of a watch. */
const firstOf = (kv, options) =>
  new Promise((resolve) => {
    kv.watch(options, {
      events: (events) => {
        resolve(events.map(({ kv: { key, modRevision } }) => `${key}@${modRevision}`));
        return true;
      },
      compacted: (revision) => resolve(revision),
    });
  });

describe("a restored backup", () => {
  it("keeps its revisions and history in an empty store, also for watches", async () => {
    const { kv, store } = localKv();
    const first = firstOf(kv, { key: "a" });
    expect(await restore(kv, { versions: [rowOf("a", 5), rowOf("b", 6)] }, { totals: totalsOf(9) })).toMatchObject({
      revision: 9,
      keys: 2,
    });
    expect([store.revision, store.compactRevision]).toEqual([9, -1]);
    expect(await first).toEqual(["a@5"]);
    expect(await firstOf(kv, { key: "b", startRevision: 3 })).toEqual(["b@6"]);
  });

  it("ends the old store's watches as compacted, and lets the original's watches resume", async () => {
    const { kv, store } = localKv();
    for (const value of ["1", "2"]) await kv.put({ key: "old", value: Buffer.from(value) });
    const first = firstOf(kv, { key: "a" });
    await restore(kv, { versions: [rowOf("a", 4), rowOf("b", 60)], totals: totalsOf(70, 2) });
    expect([store.revision, store.compactRevision]).toEqual([70, 5]);
    expect(await first).toBe(5);
    expect(await firstOf(kv, { key: "b", startRevision: 50 })).toEqual(["b@60"]);
  });

  it("ends a watch as compacted even if its key is written in the same batch of entries", async () => {
    const leader = localKv();
    await leader.kv.put({ key: "old" });
    await restore(leader.kv, { versions: [rowOf("b", 2)], totals: totalsOf(2) });
    await leader.kv.put({ key: "a" });
    const { kv, store } = localKv();
    const first = firstOf(kv, { key: "a", rangeEnd: "c" });
    await store.apply(leader.proposed.map((command, at) => ({ index: at + 1, term: 1, command })));
    expect(await first).toBe(4);
  });

  it("never lets the revision go back", async () => {
    const { kv, store } = localKv();
    for (let count = 0; count < 10; count++) await kv.put({ key: "old" });
    await restore(kv, { versions: [rowOf("a", 4)], totals: totalsOf(4) });
    expect([store.revision, store.compactRevision]).toEqual([13, 13]);
    const { kvs } = await kv.range({ key: "a" });
    expect(kvs).toMatchObject([{ modRevision: 4 }]);
    expect((await kv.put({ key: "a" })).header.revision).toBe(14);
  });

  it("restores its leases with their keys, and ends existing leases whose keys it changes", async () => {
    const { kv, store } = localKv();
    await kv.leaseGrant({ id: 7n, ttl: 100 });
    await kv.leaseGrant({ id: 8n, ttl: 100 });
    await kv.put({ key: "old", lease: 8n });
    await restore(kv, {
      leases: [
        { id: 7n, ttl: 50 },
        { id: 9n, ttl: 60 },
      ],
      versions: [rowOf("a", 4, { lease: 7n }), rowOf("b", 5, { lease: 9n }), rowOf("c", 6, { lease: 10n })],
      totals: totalsOf(6),
    });
    const held = Array.from(store.leases(), ({ id, ttl, keys }) => [id, ttl, ...keys]);
    expect(held).toEqual([[9n, 60, "b"]]);
    expect((await kv.leaseKeepAlive(8n)).ttl).toBe(0);
    // Its holder had released the key, and would have kept it alive for ever.
    expect((await kv.range({ key: "a" })).count).toBe(0);
    expect((await kv.leaseTimeToLive(9n, true)).ttl).toBeGreaterThan(50);
    await kv.leaseRevoke(9n);
    expect((await kv.range({ key: "b" })).count).toBe(0);
  });

  it.each([
    ["keeps a lease whose key is the same in the backup", rowOf("lock", 2, { lease: 7n }), 100],
    ["ends a lease whose key gets another value", rowOf("lock", 2, { lease: 7n, value: Buffer.from("x") }), 0],
    ["ends a lease whose key gets another revision", rowOf("lock", 3, { lease: 7n }), 0],
    ["ends a lease whose key goes to another lease", rowOf("lock", 2, { lease: 9n }), 0],
  ])("%s, and keeps one without keys", async (_, row, ttl) => {
    const { kv } = localKv();
    for (const id of [7n, 8n]) await kv.leaseGrant({ id, ttl: 100 });
    await kv.put({ key: "lock", lease: 7n });
    await restore(kv, { leases: [7n, 9n].map((id) => ({ id, ttl: 100 })), versions: [row], totals: totalsOf(3) });
    expect([(await kv.leaseKeepAlive(7n)).ttl, (await kv.leaseKeepAlive(8n)).ttl]).toEqual([ttl, 100]);
  });

  describe("that removes a lock", () => {
    async function logOfRestore() {
      const { kv, proposed } = localKv();
      await kv.leaseGrant({ id: 7n, ttl: 100 });
      await kv.put({ key: "lock", lease: 7n });
      await restore(kv, { totals: totalsOf(1) });
      return proposed;
    }
    /** Release 0.2.0 neither writes nor reads the flag. */
    const withoutFlag = (command) =>
      commandNameOf(command) === "restoreFinish"
        ? encodeCommand("restoreFinish", {
            ...commands.restoreFinish[1].decode(command.subarray(1)),
            marksStaleLeases: false,
          })
        : command;

    it("leaves the same leases after each entry on members that don't know the flag", async () => {
      const [current, earlier] = [localRaft(), localRaft()];
      const leasesOf = ({ store }) => Array.from(store.leases(), ({ id, renewals, keys }) => [id, renewals, ...keys]);
      for (const command of await logOfRestore()) {
        await current.raft.propose(command);
        await earlier.raft.propose(withoutFlag(command));
        expect([leasesOf(earlier), earlier.store.revision]).toEqual([leasesOf(current), current.store.revision]);
      }
      expect(leasesOf(earlier)).toEqual([]);
    });

    it("has another member end the lease if the one that served it dies first", async () => {
      const { kv, raft, store } = localKv();
      for (const command of (await logOfRestore()).slice(0, -1)) await raft.propose(command);
      expect((await kv.leaseKeepAlive(7n)).ttl).toBe(0);
      await until(() => store.lease(7n) === undefined);
    });

    it("ends no lease when it is replayed from a log of release 0.2.0", async () => {
      const { kv, raft, store } = localKv();
      for (const command of (await logOfRestore()).slice(0, -1)) await raft.propose(withoutFlag(command));
      expect([(await kv.leaseKeepAlive(7n)).ttl, store.staleLeases.size]).toEqual([100, 0]);
    });
  });

  it.each([
    ["its revisions are out of order", [{ versions: [rowOf("a", 5), rowOf("b", 5)], totals: totalsOf(9) }]],
    ["its parts are out of order", [{ versions: [rowOf("a", 5)] }, { versions: [rowOf("b", 4)], totals: totalsOf(9) }]],
    ["a key is empty", [{ versions: [rowOf("", 5)], totals: totalsOf(9) }]],
    ["a key is newer than the backup's revision", [{ versions: [rowOf("a", 5)], totals: totalsOf(4) }]],
    ["it is compacted beyond its end", [{ totals: totalsOf(4, 5) }]],
    ["auth is on without root", [{ accounts: { isEnabled: true }, users: [{ name: "ann" }], totals: totalsOf(4) }]],
    ["a lease has no id", [{ leases: [{ ttl: 5 }], totals: totalsOf(4) }]],
  ])("is refused whole when %s", async (_, parts) => {
    const { kv } = localKv();
    await kv.put({ key: "old" });
    await expect(restore(kv, ...parts)).rejects.toMatchObject({ code: "malformed" });
    expect(await kv.range({ key: "\0", rangeEnd: "\0" })).toMatchObject({ count: 1, kvs: [{ key: "old" }] });
  });

  it("restores its users and roles, and never turns authentication off", async () => {
    const { kv, store } = localKv();
    const users = [{ name: "root", password: Buffer.from("hash"), roles: ["root"] }];
    const accounts = { isEnabled: true, revision: 7 };
    await restore(kv, { accounts, users }, { roles: [{ name: "some" }], totals: totalsOf(4) });
    const seen = () => [store.accounts.isEnabled, store.accounts.revision, ...store.accounts.users.keys()];
    expect(seen()).toEqual([true, 8, "root"]);
    expect(store.accounts.roles.has("some")).toBe(true);
    await restore(kv, { accounts: { isEnabled: false, revision: 9 }, users: [{ name: "ann" }], totals: totalsOf(4) });
    await restore(kv, { totals: totalsOf(4) });
    expect(seen()).toEqual([true, 8, "root"]);
  });

  it("reaches the same state on a member that loaded a snapshot in the middle of the restore", async () => {
    const { kv, store } = localKv();
    const id = await kv.restores.begin(undefined, true);
    const parts = [0, 1, 2].map((part) =>
      backupPart.encode({
        leases: [{ id: BigInt(part + 1), ttl: 100 }],
        accounts: { revision: part + 2 },
        users: [{ name: `user ${part}` }],
        versions: Array.from({ length: 1500 }, (_, at) =>
          rowOf(`k${part}-${at}`, part * 1500 + at + 2, { lease: BigInt(part + 1) }),
        ),
        totals: totalsOf(5000),
      }),
    );
    await kv.restores.add({ id, number: 0, body: parts[0] });
    // The next part is only half added when the snapshot is taken.
    const adding = kv.restores.add({ id, number: 1, body: parts[1] });
    const { index, chunks } = store.snapshot();
    const late = createStore();
    await Promise.all([adding, late.restore(index, chunks)]);
    expect(late.stagedRestore.parts).toBe(1);
    const { kv: lateKv } = localKv({ store: late });
    await lateKv.restores.add({ id, number: 1, body: parts[1] });
    for (const one of [kv, lateKv]) {
      await one.restores.add({ id, number: 2, body: parts[2] });
      await one.restores.finish({ id, parts: 3, sum: sumOf(parts), isFirst: true });
    }
    const summary = async (one) => [
      await one.hash(0),
      one.revision,
      one.accounts.revision,
      [...one.accounts.users.keys()],
      Array.from(one.leases(), ({ id, keys }) => [id, keys.size]),
    ];
    expect(await summary(late)).toEqual(await summary(store));
    expect(late.liveKeys).toBe(4500);
  });
});
