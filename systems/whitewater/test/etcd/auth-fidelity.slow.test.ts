/** Users with different rights send the same requests to a real etcd and to us. Answers and codes must be the same. */
import { program } from "@coracle/testing";
import * as fc from "fast-check";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { etcdctl, runEtcdctl } from "./etcdctl.ts";
import { startEtcd } from "./real-etcd.ts";
import { type Outcome, RawClient, type RunningServer, startServer } from "./testing.ts";

const etcd = program("etcd");
const bytes = (text: string): Buffer => Buffer.from(text);

const user = fc.constantFrom("root", "ann", "ben", "");
const role = fc.constantFrom("root", "reader", "writer", "");
const password = fc.constantFrom("one", "two");
/** Only one range for each first key, because etcd 3.4 doesn't find a second one again. */
const ranges = [
  { key: bytes("\0"), rangeEnd: bytes("b") },
  { key: bytes("b"), rangeEnd: bytes("") },
  { key: bytes("c"), rangeEnd: bytes("d") },
  { key: bytes("d"), rangeEnd: bytes("\0") },
];
const range = fc.constantFrom(...ranges);
/** Leaves out empty ends, because etcd takes an empty end that is sent for "to the last key". */
const asked = fc
  .tuple(fc.constantFrom("a", "b", "c", "d"), fc.constantFrom("", "c", "e", "\0"))
  .map(([key, end]) => ({ key: bytes(key), ...(end !== "" && { rangeEnd: bytes(end) }) }));
const prevKv = fc.boolean();
const ops = {
  requestRange: asked,
  requestPut: fc.record({
    key: fc.constantFrom("a", "b", "c", "d").map(bytes),
    prevKv,
    lease: fc.constantFrom("0", "7"),
  }),
  requestDeleteRange: fc.tuple(asked, prevKv).map(([one, prevKv]) => ({ ...one, prevKv })),
};
const op = fc.oneof(...Object.entries(ops).map(([name, body]) => body.map((value) => ({ [name]: value }))));

const requests: Readonly<Record<string, fc.Arbitrary<object>>> = {
  "Auth/UserAdd": fc.record({ name: user, password, options: fc.record({ noPassword: fc.boolean() }) }),
  "Auth/UserDelete": fc.record({ name: user }),
  "Auth/UserChangePassword": fc.record({ name: user, password }),
  "Auth/UserGrantRole": fc.record({ user, role }),
  "Auth/UserRevokeRole": fc.record({ name: user, role }),
  "Auth/UserGet": fc.record({ name: user }),
  "Auth/UserList": fc.constant({}),
  "Auth/RoleAdd": fc.record({ name: role }),
  "Auth/RoleDelete": fc.record({ role }),
  "Auth/RoleGet": fc.record({ role }),
  "Auth/RoleList": fc.constant({}),
  "Auth/RoleGrantPermission": fc.record({
    name: role,
    perm: fc.tuple(range, fc.nat(2)).map(([one, permType]) => ({ ...one, permType })),
  }),
  "Auth/RoleRevokePermission": fc.tuple(role, range).map(([name, one]) => ({ role: name, ...one })),
  "Auth/AuthEnable": fc.constant({}),
  "Auth/AuthDisable": fc.constant({}),
  "KV/Range": ops.requestRange,
  "KV/Put": ops.requestPut,
  "KV/DeleteRange": ops.requestDeleteRange,
  "KV/Txn": fc.record({
    compare: fc.array(asked, { maxLength: 1 }),
    // At most one operation: with two, one could make the whole transaction forbidden to everybody, whatever the token.
    success: fc.array(op, { maxLength: 1 }),
    failure: fc.array(op, { maxLength: 1 }),
  }),
  "Lease/LeaseRevoke": fc.constant({ ID: "7" }),
  "Cluster/MemberRemove": fc.constant({ ID: "5" }),
};
const step = fc.oneof(
  { weight: 1, arbitrary: fc.tuple(fc.constant("login"), user, fc.constant({})) },
  ...Object.entries(requests).map(([path, body]) => ({
    weight: path.startsWith("KV/") ? 3 : 1,
    arbitrary: fc.tuple(fc.constant(path), user, body),
  })),
);

const { FIDELITY_RUNS: runs } = process.env;
const names = ["clusterId", "memberId", "raftTerm", "token"];
const comparable = (outcome: Outcome | undefined): object =>
  JSON.parse(JSON.stringify(outcome, (name, value) => (names.includes(name) ? undefined : value)));

describe.skipIf(etcd === undefined || etcdctl === undefined)("users and roles, compared with a real etcd", () => {
  let ours: RunningServer;
  let theirs: Awaited<ReturnType<typeof startEtcd>>;
  let clients: RawClient[] = [];
  /** Each user's tokens, one from each server. */
  const tokens = new Map<string, readonly (string | undefined)[]>();

  beforeAll(async () => {
    ours = await startServer({ wait: async () => undefined });
    theirs = await startEtcd(etcd!, undefined, ["--bcrypt-cost=4"]);
    clients = [new RawClient(theirs.port), new RawClient(ours.port)];
  });
  afterAll(async () => {
    for (const client of clients) client.close();
    await ours?.stop();
    await theirs?.stop();
  });

  async function both(path: string, body: object, name = ""): Promise<Outcome[]> {
    const known = tokens.get(name) ?? [];
    const outcomes = await Promise.all(clients.map((client, at) => client.call(path, body, known[at])));
    const [expected, actual] = outcomes;
    const what = { path, name, asked: JSON.stringify(body) };
    expect({ ...what, ...comparable(actual) }).toEqual({ ...what, ...comparable(expected) });
    return outcomes;
  }

  async function login(name: string, secret: string): Promise<void> {
    const outcomes = await both("Auth/Authenticate", { name, password: secret });
    const given = outcomes.map((outcome) => ("ok" in outcome ? (outcome.ok as { token: string }).token : undefined));
    if (given.every((token) => token !== undefined)) tokens.set(name, given);
  }

  /** Creates all users with rights of all kinds, and removes everything that could interfere. */
  async function begin(): Promise<void> {
    for (const secret of ["one", "two"]) await login("root", secret);
    await both("Auth/AuthDisable", {}, "root");
    tokens.clear();
    for (const name of ["root", "ann", "ben"]) {
      await both("Auth/UserDelete", { name });
      await both("Auth/UserAdd", { name, password: "one" });
    }
    for (const name of ["root", "reader", "writer"]) {
      await both("Auth/RoleDelete", { role: name });
      await both("Auth/RoleAdd", { name });
    }
    await both("Auth/UserGrantRole", { user: "root", role: "root" });
    await both("Auth/UserGrantRole", { user: "ann", role: "reader" });
    await both("Auth/UserGrantRole", { user: "ben", role: "writer" });
    await both("Auth/RoleGrantPermission", { name: "reader", perm: { ...ranges[0], permType: 0 } });
    await both("Auth/RoleGrantPermission", { name: "writer", perm: { ...ranges[2], permType: 2 } });
    await both("Lease/LeaseGrant", { ID: "7", TTL: "10000" });
    await both("Auth/AuthEnable", {});
    for (const name of ["root", "ann", "ben"]) await login(name, "one");
  }

  it("any sequence of requests, from any user, gets the same answers as from etcd", async () => {
    await fc.assert(
      fc.property(fc.array(step, { minLength: 20, maxLength: 60, size: "max" }), async (steps) => {
        await begin();
        const passwords = new Map<string, string>();
        for (const [path, name, body] of steps) {
          if (path === "login") {
            await login(name, passwords.get(name) ?? "one");
            continue;
          }
          // etcd 3.4 lets clients without a token end a lease that has no keys.
          if (path === "Lease/LeaseRevoke" && !tokens.has(name)) continue;
          const [, outcome] = await both(path, body, name);
          if (outcome === undefined || !("ok" in outcome)) continue;
          const { name: named, password: secret } = body as { name: string; password?: string };
          if (secret !== undefined) passwords.set(named, secret);
          // etcd 3.4 refuses old tokens even while users are disabled, so forget them.
          if (path === "Auth/AuthDisable") tokens.clear();
        }
      }),
      { numRuns: Number(runs ?? 6), endOnFailure: true },
    );
  }, 120_000);

  it("a forbidden watch is refused with the same response as in etcd", async () => {
    await begin();
    const refusals = await Promise.all(
      clients.map(async (client, at) => {
        const said = [];
        for (const token of [undefined, "nonsense", "nonsense.1", tokens.get("ann")?.[at]]) {
          const stream = client.stream("Watch/Watch", token);
          stream.write({ createRequest: { key: bytes("x") } });
          said.push(await new Promise((resolve) => stream.once("data", resolve)));
          stream.cancel();
        }
        return said.map((each) => comparable(each as Outcome));
      }),
    );
    expect(refusals[1]).toEqual(refusals[0]);
    expect(refusals[1]?.[3]).toMatchObject({
      canceled: true,
      cancelReason: expect.stringContaining("permission denied"),
    });
  });

  it("etcdctl prints the same output", async () => {
    await begin();
    await both("Auth/AuthDisable", {}, "root");
    tokens.clear();
    for (const name of ["root", "ann", "ben"]) await both("Auth/UserDelete", { name });
    for (const name of ["root", "reader", "writer"]) await both("Auth/RoleDelete", { role: name });
    const run = async (port: number, args: string): Promise<object> => {
      const { out, err, code } = await runEtcdctl([`--endpoints=127.0.0.1:${port}`, ...args.split(" ")]);
      return { args, code, out, err: /^Error: .*$/m.exec(err)?.[0] };
    };
    for (const args of [
      "auth enable",
      "user add root:secret",
      "user add ann:secret",
      "user add cert --no-password",
      "role add reader",
      "role grant-permission reader read --prefix config/",
      "role grant-permission reader readwrite a c",
      "role get reader",
      "user grant-role ann reader",
      "auth enable",
      "put a 1",
      "--user=ann:wrong get a",
      "--user=cert:any get a",
      "--user=ann:secret put a 1",
      "--user=ann:secret put config/a 1",
      "--user=ann:secret get --prefix config/",
      "--user=ann:secret get --prefix co",
      "--user=ann:secret role list",
      "--user=ann:secret user get ann",
      "--user=root:secret user get ann --detail",
      "--user=root:secret user list",
      "--user=root:secret role revoke-permission reader a c",
      "--user=ann:secret put a 1",
      "--user=root:secret user delete root",
      "--user=root:secret auth disable",
      "get a",
    ]) {
      const [expected, actual] = await Promise.all([run(theirs.port, args), run(ours.port, args)]);
      expect(actual).toEqual(expected);
    }
  }, 60_000);
});
