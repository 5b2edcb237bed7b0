/** Users' rights apply to every command, wherever it comes from. */
import { until } from "@coracle/testing";
import { expect, it, vi } from "vitest";
import { OPERATIONS, operationOn } from "../src/store/apply/operations.ts";
import { decodeEntry, encodeEntry } from "../src/store/encoding/entry.ts";
import { metadataArguments } from "../src/store/metadata.ts";
import { METADATA_VERSION } from "../src/store/versions.ts";
import { send } from "./support/conversation.ts";
import { sharedSolo } from "./support/fixtures.ts";
import { startSolo } from "./support/solo-server.ts";
import { TestConnection } from "./support/test-connection.ts";

const solo = sharedSolo();

const DENIED_KEY = "-NOPERM No permissions to access a key";
const deniedCommand = (user: string, name: string) =>
  `-NOPERM User ${user} has no permissions to run the '${name}' command`;

/** Opens a connection of the administrator, and one of a user with these rights. */
async function withUser(name: string, rules: string): Promise<{ admin: TestConnection; user: TestConnection }> {
  const [admin, user] = [await TestConnection.open(solo.server.port), await TestConnection.open(solo.server.port)];
  expect(await admin.sendLine(`acl setuser ${name} reset on >secret +ping ${rules}`)).toEqual(["+OK"]);
  expect(await user.sendLine(`auth ${name} secret`)).toEqual(["+OK"]);
  return { admin, user };
}

it("an ACL user may access only its own key patterns and run only its allowed commands", async () => {
  const { admin, user } = await withUser("reader", "~own:* %R~shared:* +@read +set +copy +sort +batchput");
  await admin.sendLine("mset own:1 1 shared:1 2 secret 3");
  expect(await user.sendLine("mget own:1 shared:1")).toEqual(["*2 [$1 1, $1 2]"]);
  expect(await user.sendLine("mget own:1 secret")).toEqual([DENIED_KEY]);
  expect(await user.sendLine("set shared:1 x")).toEqual([DENIED_KEY]);
  expect(await user.sendLine("copy shared:1 own:2")).toEqual([":1"]);
  expect(await user.sendLine("copy own:1 shared:2")).toEqual([DENIED_KEY]);
  expect(await user.sendLine("del own:1")).toEqual([deniedCommand("reader", "del")]);
  // These commands have keys in unusual places, or affect keys that they don't name.
  expect(await user.sendLine("sort own:list store secret")).toEqual([DENIED_KEY]);
  expect(await user.sendLine("sort own:list by secret*")).toEqual([
    "-ERR BY option of SORT denied due to insufficient ACL permissions.",
  ]);
  expect(await user.sendLine("batchput own:1||secret a||b")).toEqual([DENIED_KEY]);
  expect(await user.sendLine("readrange a z")).toEqual([DENIED_KEY]);
  expect(await admin.sendLine("get secret")).toEqual(["$1 3"]);
});

it.each(["incr KEY", "getdel KEY", "getset KEY 1", "set KEY 1 get", "lpop KEY", "spop KEY", "rename KEY both:new"])(
  "an ACL user needs both read and write permission for `%s`",
  async (line) => {
    const { user } = await withUser("changer", "%R~read:* %W~write:* %RW~both:* +@all");
    for (const key of ["read:1", "write:1"])
      expect(await user.sendLine(line.replace("KEY", key))).toEqual([DENIED_KEY]);
    expect((await user.sendLine(line.replace("KEY", "both:1")))[0]).not.toContain("NOPERM");
  },
);

it("an ACL user needs only write permission on the STORE key of SORT and GEORADIUS", async () => {
  const { admin, user } = await withUser("storer", "%R~in:* %W~out:* +sort +georadius");
  await admin.sendLine("rpush in:list 2 1");
  await admin.sendLine("geoadd in:places 13 38 here");
  expect(await user.sendLine("sort in:list store out:list")).toEqual([":2"]);
  expect(await user.sendLine("georadius in:places 13 38 1 km store out:places")).toEqual([":1"]);
  expect(await user.sendLine("sort in:list store out:list store in:other")).toEqual([DENIED_KEY]);
  expect(await user.sendLine("georadius in:places 13 38 1 km store out:places storedist in:other")).toEqual([
    DENIED_KEY,
  ]);
  expect(await user.sendLine("sort out:list store out:other")).toEqual([DENIED_KEY]);
});

it("an ACL user can't read a forbidden stream through XREADGROUP with a group named `streams`", async () => {
  const { admin, user } = await withUser("consumer", "~s* +xreadgroup");
  await admin.sendLine("xgroup create other streams $ mkstream");
  expect(await user.sendLine("xreadgroup group streams s1 streams other >")).toEqual([DENIED_KEY]);
});

it("an ACL user gets the most specific denial if no selector allows the command", async () => {
  const { admin, user } = await withUser("several", "+mget ~key (+mget ~key ~other) (+sort ~list %R~*)");
  await admin.sendLine("acl log reset");
  expect(await user.sendLine("mget key other more")).toEqual([DENIED_KEY]);
  expect((await admin.sendLine("acl log 1"))[0]).toContain("$6 object, $4 more,");
  expect(await user.sendLine("sort list by more*")).toEqual(["*0"]);
});

it("an ACL user's permissions also apply inside scripts and transactions", async () => {
  const { admin, user } = await withUser("scripter", "~own:* +@scripting +get +set +@transaction");
  const denied = "ACL failure in script: No permissions to access a key";
  for (const name of ["get", "GET"])
    expect((await user.sendLine(`eval "return redis.call('${name}', 'secret')" 0`))[0]).toContain(denied);
  expect((await user.sendLine(`eval "return redis.call('get', KEYS[1])" 1 secret`))[0]).toBe(DENIED_KEY);
  expect((await user.sendLine(`eval "return redis.call('del', 'own:1')" 0`))[0]).toContain(
    "no permissions to run the 'del' command",
  );
  expect(await user.sendLine(`eval "return redis.call('set', 'own:1', 1)" 0`)).toEqual(["+OK"]);
  await user.sendLine("multi");
  await user.sendLine("set own:1 2");
  await admin.sendLine("acl setuser scripter -set");
  expect((await user.sendLine("exec"))[0]).toContain("-EXECABORT");
  expect((await admin.sendLine("acl log 1"))[0]).toMatch(/command.*multi.*\$3 set.*scripter/);
  expect(await admin.sendLine("get own:1")).toEqual(["$1 1"]);
});

it("an ACL user is disconnected when it loses access to a subscribed channel, or is deleted", async () => {
  const { admin, user } = await withUser("listener", "&news:* +@pubsub");
  expect(await user.sendLine("subscribe secret")).toEqual(["-NOPERM No permissions to access a channel"]);
  expect((await user.sendLine("psubscribe news:*"))[0]).toContain("psubscribe");
  await admin.sendLine("acl setuser listener resetchannels &other:*");
  await user.closed();
  const { user: another } = await withUser("listener", "");
  expect(await admin.sendLine("acl deluser listener nobody")).toEqual([":1"]);
  await another.closed();
});

it("ACL SETUSER applies to the user's next command on an open connection", async () => {
  const { admin, user } = await withUser("worker", "~* +@all");
  expect(await user.sendLine("set x 1")).toEqual(["+OK"]);
  await admin.sendLine("acl setuser worker -@all +ping");
  expect(await user.sendLine("set x 2")).toEqual([deniedCommand("worker", "set")]);
  expect((await admin.sendLine("acl log 1"))[0]).toMatch(/command.*toplevel.*\$3 set.*worker/);
  await admin.sendLine("acl setuser worker off");
  using other = await TestConnection.open(solo.server.port);
  expect((await other.sendLine("auth worker secret"))[0]).toContain("-WRONGPASS");
});

it("a blocked BLPOP pops nothing if its user lost access to the key while it waited", async () => {
  const { admin, user } = await withUser("waiter", "~jobs +blpop");
  const answer = user.sendLine("blpop jobs 0");
  await expect.poll(async () => (await admin.sendLine("info clients"))[0]).toContain("blocked_clients:1");
  await admin.sendLine("acl setuser waiter resetkeys");
  await admin.sendLine("rpush jobs one");
  expect([await answer, await admin.sendLine("llen jobs")]).toEqual([[DENIED_KEY], [":1"]]);
});

it("an ACL user stored by an earlier version keeps its flags, and a new one gets those of Redis 7.4", async () => {
  const stored = metadataArguments("users", Buffer.from("mark"), [["old", Buffer.from('["on"]')]]);
  await solo.log.propose(encodeEntry(Date.now(), [operationOn("edit", [Buffer.from("note"), ...stored])]));
  const admin = await TestConnection.open(solo.server.port);
  await admin.sendLine("acl setuser new on");
  expect(String(await admin.sendLine("acl getuser new"))).toContain("sanitize-payload");
  const old = String(await admin.sendLine("acl getuser old"));
  expect(old).toContain("flags");
  expect(old).not.toContain("sanitize-payload");
});

it.each(["flushall", "flushdb"])("a %s that is queued behind the first ACL SETUSER keeps that user", async (flush) => {
  await using fresh = await startSolo();
  const { log, server } = fresh;
  const { propose } = log;
  const proposals = vi.spyOn(server.proposer, "propose");
  let replies: Promise<string[][]> | undefined;
  // Both wait for the next batch while this entry is under way.
  vi.spyOn(log, "propose").mockImplementationOnce(async (...entry) => {
    const created = send(server.port, ["acl", "setuser", "first"]);
    await until(() => proposals.mock.calls.length === 2);
    replies = Promise.all([created, send(server.port, [flush])]);
    await until(() => proposals.mock.calls.length === 3);
    return propose(...entry);
  });
  await send(server.port, ["set", "a", "1"]);
  expect(await replies).toEqual([["+OK"], ["+OK"]]);
  expect(await send(server.port, ["acl", "users"], ["dbsize"])).toEqual(["*2 [$7 default, $5 first]", ":0"]);
});

it("FLUSHALL is logged as the plain `clear` operation while a member's version has no ACL users", async () => {
  await using fresh = await startSolo();
  fresh.log.commandsVersion = () => METADATA_VERSION - 1;
  const propose = vi.spyOn(fresh.log, "propose");
  expect(await send(fresh.server.port, ["flushall"])).toEqual(["+OK"]);
  expect(decodeEntry(propose.mock.calls[0][0]).operations).toMatchObject([{ code: OPERATIONS.clear.code }]);
});

it("user names and patterns may contain letters whose UTF-8 has the byte A0", async () => {
  const name = Buffer.from("voilà").toString("latin1");
  const replies = await send(
    solo.server.port,
    ["acl", "setuser", name, `~${name}:1`, `&${name}`, "+get", `(~${name}:2 +get)`],
    ["acl", "dryrun", name, "get", `${name}:1`],
    ["acl", "dryrun", name, "get", `${name}:2`],
    ["acl", "deluser", name],
  );
  expect(replies).toEqual(["+OK", "+OK", "+OK", ":1"]);
});
