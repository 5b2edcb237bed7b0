import { hashSync } from "bcryptjs";
import { afterEach, describe, expect, it } from "vitest";
import { createStore } from "../../src/store/store.ts";
import { startServer } from "../etcd/testing.ts";
import { enable, groupWith } from "./group.ts";

let group = groupWith();
afterEach(async () => {
  await group.stop();
  group = groupWith();
});

const refusedWith = (code) => expect.objectContaining({ code });
const value = Buffer.from("1");

describe("each call", () => {
  it("requires permission for every key that it touches", async () => {
    const member = group.member();
    const { kv: open } = await member.as();
    const { id: lease } = await open.leaseGrant({ ttl: 100 });
    await open.put({ key: "b", value, lease });
    await open.put({ key: "z", value, lease });
    await enable(member);
    const { kv } = await member.as(await member.login("ann"));
    const inTurn = { requestTxn: { success: [{ requestDeleteRange: { key: "z" } }] } };
    const calls = {
      "read a": () => kv.range({ key: "a" }),
      "read a to d": () => kv.range({ key: "a", rangeEnd: "d" }),
      "write b": () => kv.put({ key: "b", value, prevKv: true }),
      "read b in turn": () => kv.txn({ success: [{ requestRange: { key: "b" } }] }),
      "grant a lease": () => kv.leaseGrant({ ttl: 10 }),
      "time of a lease": () => kv.leaseTimeToLive(lease, false),
      "watch b": () => kv.checkWatch({ key: "b" }),
      "- read d": () => kv.range({ key: "d" }),
      "- read all": () => kv.range({ key: "\0", rangeEnd: "\0" }),
      "- write a": () => kv.put({ key: "a", value }),
      "- tie b to a lease of others": () => kv.put({ key: "b", value, lease }),
      "- delete a to c": () => kv.deleteRange({ key: "a", rangeEnd: "c" }),
      "- compare z": () => kv.txn({ compare: [{ key: "z" }], success: [{ requestPut: { key: "b" } }] }),
      "- delete z on the way not taken": () => kv.txn({ success: [{ requestRange: { key: "b" } }], failure: [inTurn] }),
      "- end a lease": () => kv.leaseRevoke(lease),
      "- renew a lease": () => kv.leaseKeepAlive(lease),
      "- keys of a lease": () => kv.leaseTimeToLive(lease, true),
      "- all leases": () => kv.leases(),
      "- watch d": () => kv.checkWatch({ key: "d" }),
      "- an alarm": () => kv.setAlarm({ memberId: 1n, alarm: 1 }, true),
    };
    const { kv: nobodys } = await member.as();
    const { kv: roots } = await member.as(await member.login("root"));
    for (const [what, call] of Object.entries(calls)) {
      const outcome = await Promise.resolve()
        .then(call)
        .then(
          () => "done",
          ({ code }) => code,
        );
      expect([what, outcome]).toEqual([what, what.startsWith("- ") ? "permission-denied" : "done"]);
    }
    await expect(nobodys.range({ key: "a" })).rejects.toEqual(refusedWith("user-empty"));
    await expect(nobodys.leases()).rejects.toEqual(refusedWith("user-empty"));
    expect((await roots.range({ key: "\0", rangeEnd: "\0" })).count).toBe(2);
    expect((await roots.leaseTimeToLive(lease, true)).keys).toEqual(["z"]);
  });
});

describe("a request for a range", () => {
  const outcomeOf = async (call) => {
    try {
      await call();
      return "done";
    } catch ({ code }) {
      return code;
    }
  };
  const txn = (request) => ({ success: [{ requestPut: { key: "b" } }], ...request });
  /** Requests that go through the log. ann may read and write from `m` to `p`, and only write from `p` to `s`. */
  const writes = [
    ["a deletion", "deleteRange", "s", (range) => range],
    ["a deletion that returns the values", "deleteRange", "p", (range) => ({ ...range, prevKv: true })],
    ["a comparison", "txn", "p", (range) => txn({ compare: [range] })],
    ["a read in a transaction", "txn", "p", (range) => txn({ failure: [{ requestRange: range }] })],
    ["a deletion in a transaction", "txn", "s", (range) => ({ success: [{ requestDeleteRange: range }] })],
    [
      "a deletion in a nested transaction",
      "txn",
      "s",
      (range) => ({ success: [{ requestTxn: { success: [{ requestDeleteRange: range }] } }] }),
    ],
  ];
  const reads = [
    ["a read", "range", "p", (range) => range],
    ["a read-only transaction", "txn", "p", (range) => ({ success: [{ requestRange: range }] })],
    ["a watch", "checkWatch", "p", (range) => range],
  ];

  async function withRanges() {
    const member = group.member();
    await enable(member);
    const { administration } = await member.as(await member.login("root"));
    for (const perm of [
      { key: "m", rangeEnd: "p", permType: 2 },
      { key: "p", rangeEnd: "s", permType: 1 },
    ])
      await administration.change("roleGrantPermission", { name: "some", perm });
    return member;
  }

  async function expectAllowedUpTo(end, send) {
    const outcomes = [];
    for (const rangeEnd of [end, `${end}\0`, "\0"]) outcomes.push(await outcomeOf(() => send({ key: "m", rangeEnd })));
    expect(outcomes).toEqual(["done", "permission-denied", "permission-denied"]);
  }

  it.each([...reads, ...writes])("needs permission up to its end, in %s", async (_, method, end, requestOf) => {
    const member = await withRanges();
    const { kv } = await member.as(await member.login("ann"));
    const before = group.log.length;
    await expectAllowedUpTo(end, (range) => kv[method](requestOf(range)));
    expect(group.log.length - before, "refused requests stay out of the log").toBeLessThanOrEqual(1);
  });

  it.each(writes)("is checked again when the log is applied, in %s", async (_, method, end, requestOf) => {
    const { kv, store } = await withRanges();
    const by = { user: "ann", revision: store.accounts.revision };
    await expectAllowedUpTo(end, (range) => kv[method](requestOf(range), undefined, undefined, by));
  });
});

describe("a lagging member", () => {
  const reading = (serializable) => ({ requestRange: { key: "b", serializable } });

  it.each([
    ["a range", (kv) => kv.range({ key: "b" })],
    ["a transaction", (kv) => kv.txn({ success: [reading(false)] })],
    ["a transaction that compares", (kv) => kv.txn({ compare: [{ key: "b" }], failure: [reading(false)] })],
    ["a transaction that only compares", (kv) => kv.txn({ compare: [{ key: "b" }] })],
    ["an empty transaction", (kv) => kv.txn({})],
    ["a transaction that is serializable in part", (kv) => kv.txn({ success: [reading(true), reading(false)] })],
    ["a lease's TTL", (kv) => kv.leaseTimeToLive(5n, false)],
    ["the list of leases", (kv) => kv.leases()],
  ])("catches up before it reads %s", async (_, read) => {
    const [ahead, behind] = [group.member(), group.member()];
    const { header } = await ahead.kv.put({ key: "b", value });
    expect((await read(behind.kv)).header.revision).toBe(header.revision);
  });

  it("answers a transaction from its own state if all its reads are serializable", async () => {
    const [ahead, behind] = [group.member(), group.member()];
    const { header } = await ahead.kv.put({ key: "b", value });
    const stale = await behind.kv.txn({ compare: [{ key: "b" }], success: [reading(true)] });
    expect(stale.header.revision).toBe(header.revision - 1);
  });

  it("accepts tokens and permissions that it has not applied yet", async () => {
    const [ahead, behind] = [group.member(), group.member()];
    await enable(ahead);
    await behind.kv.range({ key: "x" });
    const { kv } = await behind.as(await ahead.login("ann"));
    expect((await kv.range({ key: "a" })).count).toBe(0);
    const { administration } = await ahead.as(await ahead.login("root"));
    await administration.change("roleGrantPermission", { name: "some", perm: { key: "n", permType: 2 } });
    expect((await kv.put({ key: "n", value })).header.revision).toBe(2);
    await expect(kv.put({ key: "o", value })).rejects.toEqual(refusedWith("permission-denied"));
  });

  it("refuses linearizable reads and writes that have been forbidden meanwhile", async () => {
    const [ahead, behind] = [group.member(), group.member()];
    await behind.kv.put({ key: "b", value });
    const { kv: anybodys } = await behind.as();
    await enable(ahead);
    // This member has not yet heard that there are users.
    expect((await anybodys.range({ key: "b", serializable: true })).count).toBe(1);
    await expect(anybodys.range({ key: "b" })).rejects.toEqual(refusedWith("user-empty"));
    const { kv } = await behind.as(await behind.login("ann"));
    const { administration } = await ahead.as(await ahead.login("root"));
    await behind.kv.range({ key: "x" });
    await administration.change("userRevokeRole", { name: "ann", role: "some" });
    expect(behind.store.accounts.revision).toBe(ahead.store.accounts.revision - 1);
    await expect(kv.put({ key: "b", value: Buffer.from("2") })).rejects.toEqual(refusedWith("permission-denied"));
    await expect(kv.range({ key: "b" })).rejects.toEqual(refusedWith("permission-denied"));
    expect((await ahead.kv.range({ key: "b" })).kvs[0].value.toString()).toBe("1");
  });

  it("retries a write if users changed meanwhile, unless the token has an old auth revision", async () => {
    const [ahead, behind] = [group.member(), group.member()];
    await enable(ahead);
    const { kv } = await behind.as(await behind.login("ann"));
    const { administration } = await ahead.as(await ahead.login("root"));
    await behind.kv.range({ key: "x" });
    await administration.addUser("another", undefined);
    const before = group.log.length;
    await kv.put({ key: "b", value });
    expect(group.log.length).toBe(before + 2);

    const tokens = { issue: async () => "", find: () => ({ user: "ann", revision: 1 }), stop: () => undefined };
    const signed = groupWith({ tokens });
    const member = signed.member();
    await enable(member);
    const { kv: olds } = await member.as("token");
    await expect(olds.put({ key: "b", value })).rejects.toEqual(refusedWith("auth-old-revision"));
    await signed.stop();
  });
});

it("revoking a read permission ends the watches that needed it, and no others", async () => {
  const member = group.member();
  const ended = [];
  const watch = ({ kv }, name, range) =>
    kv.watch(range, {
      events: (events) => events.every(({ kv }) => ended.push(`${name} saw ${kv.key}`)),
      compacted: () => undefined,
      refused: ({ code }) => ended.push(`${name} ${code}`),
    });
  watch(await member.as(), "nobody", { key: "b" });
  await enable(member);
  expect(ended).toEqual(["nobody user-empty"]);
  const [ann, root] = [await member.as(await member.login("ann")), await member.as(await member.login("root"))];
  watch(ann, "ann", { key: "a", rangeEnd: "d" });
  watch(ann, "ann", { key: "b" });
  watch(root, "root", { key: "b" });
  await root.administration.change("roleRevokePermission", { role: "some", key: "a", rangeEnd: "d" });
  await root.kv.put({ key: "b", value });
  expect(ended.slice(1)).toEqual(["ann permission-denied", "ann saw b", "root saw b"]);
  expect(member.kv.status().watchers).toBe(2);
});

it("a snapshot includes users and roles, and then has a newer format version", async () => {
  const opening = async (store) => {
    const chunks = [];
    for await (const chunk of store.snapshot().chunks) chunks.push(chunk);
    return Buffer.concat(chunks);
  };
  const member = group.member();
  await member.kv.put({ key: "b", value });
  expect((await opening(member.store)).toString("latin1", 0, 13)).toBe("WHITEWATER-1\n");
  await enable(member);
  const copy = await opening(member.store);
  expect(copy.toString("latin1", 0, 13)).toBe("WHITEWATER-2\n");
  const restored = createStore();
  await restored.restore(
    1,
    (async function* () {
      yield copy;
    })(),
  );
  const { isEnabled, revision, users, roles } = restored.accounts;
  const { accounts } = member.store;
  expect({ isEnabled, revision, users, roles }).toEqual({
    isEnabled: true,
    revision: accounts.revision,
    users: accounts.users,
    roles: accounts.roles,
  });
});

it("passwords and tokens never appear in the log", async () => {
  const member = group.member();
  await enable(member);
  const token = await member.login("ann");
  const { administration } = await member.as(await member.login("root"));
  await administration.changePassword("ann", "something else");
  const log = Buffer.concat(group.log).toString("latin1");
  for (const text of ["secret", "something else", token]) expect(log).not.toContain(text);
  await expect(member.login("ann")).rejects.toEqual(refusedWith("auth-failed"));
  await expect((async () => member.as(token))()).rejects.toEqual(refusedWith("invalid-auth-token"));
  await member.login("ann", "something else");
});

it("the first change of users is refused while a member runs a version without authentication", async () => {
  let isOld = true;
  const careful = groupWith({
    checkMembers: async () => {
      if (isOld) throw new TypeError("old");
    },
  });
  const { administration } = await careful.member().as();
  await expect(administration.addUser("ann", "secret")).rejects.toThrow("old");
  await expect(administration.change("authEnable", {})).rejects.toThrow("old");
  expect(careful.log).toEqual([]);
  isOld = false;
  await administration.addUser("ann", "secret");
  isOld = true;
  await administration.addUser("ben", "secret");
  await careful.stop();
});

it("UserChangePassword sets a hashedPassword, and refuses one that bcrypt can't use", async ({ onTestFinished }) => {
  const { client, stop } = await startServer();
  onTestFinished(stop);
  const change = (hash) => client.call("Auth/UserChangePassword", { name: "root", hashedPassword: btoa(hash) });
  await client.answer("Auth/UserAdd", { name: "root", password: "old" });
  await client.answer("Auth/UserGrantRole", { user: "root", role: "root" });
  expect(await change(hashSync("new", 4))).toHaveProperty("ok");
  expect(await change("no hash")).toMatchObject({ code: 3, message: expect.stringContaining("hashedPassword") });
  await client.answer("Auth/AuthEnable", {});
  expect(await client.call("Auth/Authenticate", { name: "root", password: "new" })).toHaveProperty("ok");
});
