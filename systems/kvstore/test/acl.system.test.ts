/** Users' rights apply to every command, wherever it comes from. */
import { afterAll, beforeAll, expect, it } from "vitest";
import { encodeEntry } from "../src/store/entry.ts";
import { noteArguments } from "../src/store/notes.ts";
import { operationOn } from "../src/store/operations.ts";
import { Line } from "./support/line.ts";
import { type SoloServer, startSolo } from "./support/solo-server.ts";

let solo: SoloServer;
beforeAll(async () => {
  solo = await startSolo();
});
afterAll(() => solo[Symbol.asyncDispose]());

const DENIED_KEY = "-NOPERM No permissions to access a key";
const deniedCommand = (user: string, name: string) =>
  `-NOPERM User ${user} has no permissions to run the '${name}' command`;

/** Opens a connection of the administrator, and one of a user with these rights. */
async function withUser(name: string, rules: string): Promise<{ admin: Line; user: Line }> {
  const [admin, user] = [await Line.open(solo.server.port), await Line.open(solo.server.port)];
  expect(await admin.say(`acl setuser ${name} reset on >secret +ping ${rules}`)).toEqual(["+OK"]);
  expect(await user.say(`auth ${name} secret`)).toEqual(["+OK"]);
  return { admin, user };
}

it("may name its keys and run its commands, and no others", async () => {
  const { admin, user } = await withUser("reader", "~own:* %R~shared:* +@read +set +copy +sort +batchput");
  await admin.say("mset own:1 1 shared:1 2 secret 3");
  expect(await user.say("mget own:1 shared:1")).toEqual(["*2 [$1 1, $1 2]"]);
  expect(await user.say("mget own:1 secret")).toEqual([DENIED_KEY]);
  expect(await user.say("set shared:1 x")).toEqual([DENIED_KEY]);
  expect(await user.say("copy shared:1 own:2")).toEqual([":1"]);
  expect(await user.say("copy own:1 shared:2")).toEqual([DENIED_KEY]);
  expect(await user.say("del own:1")).toEqual([deniedCommand("reader", "del")]);
  // These commands have keys in unusual places, or affect keys that they don't name.
  expect(await user.say("sort own:list store secret")).toEqual([DENIED_KEY]);
  expect(await user.say("sort own:list by secret*")).toEqual([
    "-ERR BY option of SORT denied due to insufficient ACL permissions.",
  ]);
  expect(await user.say("batchput own:1||secret a||b")).toEqual([DENIED_KEY]);
  expect(await user.say("readrange a z")).toEqual([DENIED_KEY]);
  expect(await admin.say("get secret")).toEqual(["$1 3"]);
});

it("needs only the right to write to the key that SORT or GEORADIUS stores into", async () => {
  const { admin, user } = await withUser("storer", "%R~in:* %W~out:* +sort +georadius");
  await admin.say("rpush in:list 2 1");
  await admin.say("geoadd in:places 13 38 here");
  expect(await user.say("sort in:list store out:list")).toEqual([":2"]);
  expect(await user.say("georadius in:places 13 38 1 km store out:places")).toEqual([":1"]);
  expect(await user.say("sort in:list store out:list store in:other")).toEqual([DENIED_KEY]);
  expect(await user.say("georadius in:places 13 38 1 km store out:places storedist in:other")).toEqual([DENIED_KEY]);
  expect(await user.say("sort out:list store out:other")).toEqual([DENIED_KEY]);
});

it("can't read another stream by way of a group that is called streams", async () => {
  const { admin, user } = await withUser("consumer", "~s* +xreadgroup");
  await admin.say("xgroup create other streams $ mkstream");
  expect(await user.say("xreadgroup group streams s1 streams other >")).toEqual([DENIED_KEY]);
});

it("hears of the right that came furthest, if none is enough", async () => {
  const { admin, user } = await withUser("several", "+mget ~key (+mget ~key ~other) (+sort ~list %R~*)");
  await admin.say("acl log reset");
  expect(await user.say("mget key other more")).toEqual([DENIED_KEY]);
  expect((await admin.say("acl log 1"))[0]).toContain("$6 object, $4 more,");
  expect(await user.say("sort list by more*")).toEqual(["*0"]);
});

it("is held to its rights in scripts, functions and transactions", async () => {
  const { admin, user } = await withUser("scripter", "~own:* +@scripting +get +set +@transaction");
  const denied = "ACL failure in script: No permissions to access a key";
  for (const name of ["get", "GET"])
    expect((await user.say(`eval "return redis.call('${name}', 'secret')" 0`))[0]).toContain(denied);
  expect((await user.say(`eval "return redis.call('get', KEYS[1])" 1 secret`))[0]).toBe(DENIED_KEY);
  expect((await user.say(`eval "return redis.call('del', 'own:1')" 0`))[0]).toContain(
    "no permissions to run the 'del' command",
  );
  expect(await user.say(`eval "return redis.call('set', 'own:1', 1)" 0`)).toEqual(["+OK"]);
  await user.say("multi");
  await user.say("set own:1 2");
  await admin.say("acl setuser scripter -set");
  expect((await user.say("exec"))[0]).toContain("-EXECABORT");
  expect((await admin.say("acl log 1"))[0]).toMatch(/command.*multi.*\$3 set.*scripter/);
  expect(await admin.say("get own:1")).toEqual(["$1 1"]);
});

it("is cut off from channels that it may not hear any more, and when it is removed", async () => {
  const { admin, user } = await withUser("listener", "&news:* +@pubsub");
  expect(await user.say("subscribe secret")).toEqual(["-NOPERM No permissions to access a channel"]);
  expect((await user.say("psubscribe news:*"))[0]).toContain("psubscribe");
  await admin.say("acl setuser listener resetchannels &other:*");
  await user.closed();
  const { user: another } = await withUser("listener", "");
  expect(await admin.say("acl deluser listener nobody")).toEqual([":1"]);
  await another.closed();
});

it("loses its rights at the next command, whoever is told", async () => {
  const { admin, user } = await withUser("worker", "~* +@all");
  expect(await user.say("set x 1")).toEqual(["+OK"]);
  await admin.say("acl setuser worker -@all +ping");
  expect(await user.say("set x 2")).toEqual([deniedCommand("worker", "set")]);
  expect((await admin.say("acl log 1"))[0]).toMatch(/command.*toplevel.*\$3 set.*worker/);
  await admin.say("acl setuser worker off");
  using other = await Line.open(solo.server.port);
  expect((await other.say("auth worker secret"))[0]).toContain("-WRONGPASS");
});

it("takes nothing if it has lost its rights while it waited", async () => {
  const { admin, user } = await withUser("waiter", "~jobs +blpop");
  const answer = user.say("blpop jobs 0");
  await expect.poll(async () => (await admin.say("info clients"))[0]).toContain("blocked_clients:1");
  await admin.say("acl setuser waiter resetkeys");
  await admin.say("rpush jobs one");
  expect([await answer, await admin.say("llen jobs")]).toEqual([[DENIED_KEY], [":1"]]);
});

it("that an earlier version stored keeps its flags, while a new one gets those of Redis 7.4", async () => {
  const stored = noteArguments("users", Buffer.from("mark"), [["old", Buffer.from('["on"]')]]);
  await solo.log.propose(encodeEntry(Date.now(), [operationOn("edit", [Buffer.from("note"), ...stored])]));
  const admin = await Line.open(solo.server.port);
  await admin.say("acl setuser new on");
  expect(String(await admin.say("acl getuser new"))).toContain("sanitize-payload");
  const old = String(await admin.say("acl getuser old"));
  expect(old).toContain("flags");
  expect(old).not.toContain("sanitize-payload");
});
