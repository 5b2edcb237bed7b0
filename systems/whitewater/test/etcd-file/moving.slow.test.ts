/** Moves data from a real etcd to whitewater and back. Keys, revisions, history and leases must stay the same. */
import { copyFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Random } from "@coracle/sim";
import { program, tempDir } from "@coracle/testing";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { checkFile, contentOf, summaryOf } from "../../src/cli/backup-file.ts";
import { snapshotOf } from "../../src/cli/etcd-source.ts";
import { followChanges } from "../../src/cli/live-migration.ts";
import { etcdctl, etcdctlOutput } from "../etcd/etcdctl.ts";
import { startEtcd } from "../etcd/real-etcd.ts";
import { RawClient, type RunningServer, startServer } from "../etcd/testing.ts";
import { restoreInto } from "./copying.ts";

const etcd = program("etcd");
const all = { key: Buffer.from("\0"), rangeEnd: Buffer.from("\0") };

const compacted = 40;

/** Makes a hundred seeded changes: keys that come and go, transactions, leases, long values, and a compaction. */
async function fill(port, seed) {
  const random = new Random(seed);
  const client = new RawClient(port);
  for (const ID of ["7", "8", "9223372036854775807"]) await client.answer("Lease/LeaseGrant", { ID, TTL: "1000" });
  const put = () => ({
    key: Buffer.from(`k${random.int(20)}`),
    value: Buffer.alloc(random.chance(0.05) ? random.int(20_000) : random.int(100), "v"),
    lease: random.chance(0.2) ? random.pick(["7", "9223372036854775807"]) : "0",
  });
  for (let change = 0; change < 100; change++) {
    if (change === 60) await client.answer("KV/Compact", { revision: compacted, physical: true });
    const kind = random.int(10);
    if (kind < 7) await client.answer("KV/Put", put());
    else if (kind < 9) await client.answer("KV/DeleteRange", { key: put().key });
    else
      await client.answer("KV/Txn", {
        success: [
          { requestPut: { key: Buffer.from("txn/a") } },
          { requestPut: { ...put(), key: Buffer.from("txn/b") } },
          { requestDeleteRange: { key: put().key } },
        ],
      });
  }
  client.close();
}

/** Returns everything that a client can ask for: every revision since the compaction, and the leases. */
async function seen(port) {
  const client = new RawClient(port);
  const { header } = await client.answer("KV/Range", all);
  const past = [];
  for (let revision = compacted; revision <= Number(header.revision); revision++) {
    const { kvs } = await client.answer("KV/Range", { ...all, revision });
    past.push(kvs.map((kv) => ({ ...kv, key: String(kv.key), value: kv.value.length })));
  }
  const before = await client.call("KV/Range", { ...all, revision: compacted - 1 });
  const { leases } = await client.answer("Lease/LeaseLeases", {});
  const held = {};
  for (const { ID } of leases) {
    const { grantedTTL, keys } = await client.answer("Lease/LeaseTimeToLive", { ID, keys: true });
    held[ID] = { grantedTTL, keys: keys.map(String).sort() };
  }
  client.close();
  return { revision: header.revision, past, before, held };
}

describe.skipIf(etcd === undefined || etcdctl === undefined)("migration between etcd and whitewater", () => {
  const dir = tempDir(beforeAll, afterAll);
  let server: RunningServer;
  const file = (name) => join(dir, name);
  const control = (port, ...args) => etcdctlOutput(`--endpoints=127.0.0.1:${port}`, "--command-timeout=60s", ...args);
  const restored = async (name, follow = (content) => content) => {
    const target = await startServer();
    await checkFile(file(name));
    await restoreInto(target.kv, follow(contentOf(file(name))), true);
    const found = await seen(target.port);
    await target.stop();
    return found;
  };

  beforeAll(async () => {
    server = await startServer();
    await fill(server.port, 2);
  });
  afterAll(() => server?.stop());

  it("imports all of etcd's data from a snapshot file, a database file, or a running server", async () => {
    const source = await startEtcd(etcd);
    await fill(source.port, 1);
    const expected = await seen(source.port);
    expect(Object.values(expected.held)).toHaveLength(3);
    await control(source.port, "snapshot", "save", file("snapshot"));
    await writeFile(file("stream"), snapshotOf({ url: `http://127.0.0.1:${source.port}`, timeoutMs: 10_000 }));
    await source.stop((data) => copyFile(join(data, "member/snap/db"), file("database")));
    for (const name of ["snapshot", "stream", "database"]) expect(await restored(name)).toEqual(expected);
  }, 60_000);

  it("also imports writes made during the copy", async () => {
    const source = await startEtcd(etcd);
    const from = { url: `http://127.0.0.1:${source.port}`, timeoutMs: 10_000 };
    await fill(source.port, 3);
    await writeFile(file("early"), snapshotOf(from));
    const client = new RawClient(source.port);
    await client.answer("Lease/LeaseGrant", { ID: "11", TTL: "1000" });
    const write = (name) => client.answer("KV/Put", { key: Buffer.from(name), lease: "11" });
    await write("before");
    let isOver = false;
    const follow = followChanges(
      from,
      () => isOver,
      () =>
        void write("after")
          .then(() => client.answer("KV/DeleteRange", { key: Buffer.from("k"), rangeEnd: Buffer.from("k2") }))
          .then(() => {
            isOver = true;
          }),
    );
    expect(await restored("early", follow)).toEqual(await seen(source.port));
    client.close();
    await source.stop();
  }, 60_000);

  it("carries users and roles both ways", async () => {
    const users = async (port) => {
      const client = new RawClient(port);
      await client.answer("KV/Put", { key: Buffer.from("a") });
      for (const name of ["root", "ann"]) await client.answer("Auth/UserAdd", { name, password: "secret" });
      await client.answer("Auth/RoleAdd", { name: "some" });
      const perm = { permType: 0, key: Buffer.from("a"), rangeEnd: Buffer.from("c") };
      await client.answer("Auth/RoleGrantPermission", { name: "some", perm });
      await client.answer("Auth/RoleAdd", { name: "root" });
      await client.answer("Auth/UserGrantRole", { user: "root", role: "root" });
      await client.answer("Auth/UserGrantRole", { user: "ann", role: "some" });
      await client.answer("Auth/AuthEnable", {});
      client.close();
    };
    const check = async (port) => {
      // Checking the password counts towards the dial timeout.
      const as = (name, ...args) => control(port, "--dial-timeout=60s", `--user=${name}:secret`, ...args);
      expect(await as("ann", "get", "a", "--print-value-only")).toBe("\n");
      await expect(as("ann", "put", "a", "1")).rejects.toThrow("permission denied");
      await expect(control(port, "get", "a")).rejects.toThrow("user name is empty");
      expect(await as("root", "role", "get", "some")).toContain("[a, c)");
    };
    const source = await startEtcd(etcd);
    await users(source.port);
    const user = { name: "root", password: "secret" };
    const from = { url: `http://127.0.0.1:${source.port}`, timeoutMs: 10_000 };
    await expect(writeFile(file("users"), snapshotOf(from))).rejects.toThrow("user name is empty");
    await writeFile(file("users"), snapshotOf({ ...from, user }));
    await source.stop();
    const middle = await startServer();
    await restoreInto(middle.kv, contentOf(file("users")), true);
    await check(middle.port);
    await writeFile(file("back"), snapshotOf({ ...from, url: `http://127.0.0.1:${middle.port}`, user }));
    await middle.stop();
    const target = await startEtcd(etcd, file("back"));
    await check(target.port).finally(() => target.stop());
  }, 60_000);

  it("carries alarms both ways, until someone disarms them", async () => {
    const alarms = async (port) => (await control(port, "alarm", "list")).trim();
    const source = await startEtcd(etcd);
    const client = new RawClient(source.port);
    await client.answer("Maintenance/Alarm", { action: 1, memberID: "3", alarm: 1 });
    client.close();
    await control(source.port, "snapshot", "save", file("alarmed"));
    await source.stop();
    const middle = await startServer();
    await restoreInto(middle.kv, contentOf(file("alarmed")), true);
    expect(await alarms(middle.port)).toBe("memberID:3 alarm:NOSPACE");
    await control(middle.port, "snapshot", "save", file("alarmed-back"));
    await middle.stop();
    const target = await startEtcd(etcd, file("alarmed-back"));
    try {
      expect(await alarms(target.port)).toBe("memberID:3 alarm:NOSPACE");
      await control(target.port, "alarm", "disarm");
      expect(await alarms(target.port)).toBe("");
      await control(target.port, "put", "a", "1");
    } finally {
      await target.stop();
    }
  }, 60_000);

  it("exports a snapshot from which etcd restores all data", async () => {
    await control(server.port, "snapshot", "save", file("ours"));
    const status = JSON.parse(await control(server.port, "snapshot", "status", file("ours"), "-w", "json"));
    const expected = await seen(server.port);
    expect(status).toMatchObject({ revision: Number(expected.revision) });
    expect(await summaryOf(file("ours"))).toMatchObject({
      revision: server.kv.status().revision,
      keys: server.kv.status().keys,
    });
    const target = await startEtcd(etcd, file("ours"));
    try {
      expect(await seen(target.port)).toEqual(expected);
      // New writes continue from the copied revision.
      const client = new RawClient(target.port);
      const { header } = await client.answer("KV/Put", { key: Buffer.from("later") });
      expect(Number(header.revision)).toBe(Number(expected.revision) + 1);
      client.close();
    } finally {
      await target.stop();
    }
  }, 60_000);
});
