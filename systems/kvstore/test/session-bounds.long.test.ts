/** The bounds of users, subscribed patterns, XINFO and the replies of a transaction, at their real sizes. */
import { afterEach, describe, expect, it, vi } from "vitest";
import { User } from "../src/server/acl/user.ts";
import { Glob } from "../src/server/glob.ts";
import { GroupsReader } from "../src/store/collections/streams/groups.ts";
import { send, type Words, wordsOf } from "./support/conversation.ts";
import { soloPerTest } from "./support/fixtures.ts";
import { TestConnection } from "./support/test-connection.ts";

const solo = soloPerTest();

afterEach(() => void vi.restoreAllMocks());

const call = (...commands: Words[]) => send(solo.server.port, ...commands);
const times = <T>(count: number, make: (i: number) => T): T[] => Array.from({ length: count }, (_, i) => make(i));
const setUser = (name: string, ...rules: string[]): Words => ["acl", "setuser", name, ...rules];
const MAX_RULES_BYTES = 256 * 1024;
const TOO_MANY_RULES = "-ERR the rules of a user may have 256 KiB";

describe("ACL users", () => {
  it("may have 256 KiB of rules as ACL LIST shows them, and can still be disabled at that size", async () => {
    const rules = [
      "on",
      "nopass",
      "sanitize-payload",
      "resetchannels",
      "+@all",
      ...times(20_000, (i) => `~key:${i}:*`),
    ];
    rules.push("~".padEnd(MAX_RULES_BYTES - rules.join(" ").length - 1, "x"));
    const replies = await call(
      setUser("u", ...rules),
      ["acl", "dryrun", "u", "get", "key:19999:a"],
      setUser("u", "~a"),
      setUser("u", "off"),
      setUser("u", "resetkeys"),
    );
    expect(replies).toEqual(["+OK", "+OK", TOO_MANY_RULES, "+OK", "+OK"]);
  });

  it("with too many rules, passwords or selectors are refused before a rule is applied", async () => {
    const apply = vi.spyOn(User.prototype, "apply");
    const replies = await call(
      setUser("u", "~".padEnd(MAX_RULES_BYTES + 1, "x")),
      setUser("u", ...times(4000, (i) => `>${i}`)),
      setUser("u", ...times(30_000, () => "()")),
    );
    expect(replies).toEqual(Array(3).fill(TOO_MANY_RULES));
    expect(apply).not.toHaveBeenCalled();
  });

  it("may take 16 MiB in total, and can be listed in a transaction that changes a user", async () => {
    const large = (name: string) => setUser(name, "~".padEnd(MAX_RULES_BYTES - 200, "x"));
    const refusal = "-ERR all users together may have 16 MiB; delete some first";
    expect(await call(...times(65, (i) => large(`u${i}`)))).toEqual([...Array(64).fill("+OK"), refusal]);
    expect(await call(["acl", "deluser", "u0", "none"], large("v"), large("w"))).toEqual([":1", "+OK", refusal]);
    await call(["acl", "deluser", ...times(62, (i) => `u${i}`)]);
    const [list, , , , inside] = await call(["acl", "list"], ["multi"], setUser("v"), ["acl", "list"], ["exec"]);
    for (const reply of [list, inside])
      expect(reply?.match(/user \w+/g)).toEqual(["user default", "user u62", "user u63", "user v"]);
  });

  it("are listed in a transaction without running its earlier commands twice", async () => {
    await call(setUser("u", "~".padEnd(40_000, "x")));
    const queued = ["client getname", "client setname late", "acl list"].map(wordsOf);
    const replies = await call(wordsOf("client setname early"), ["multi"], ...queued, ["exec"]);
    expect(replies.at(-1)?.slice(0, 40)).toContain("early");
  });

  it("are not parsed again when another one changes", async () => {
    const check = ["acl", "dryrun", "a", "ping"];
    await call(setUser("a", "+ping"), setUser("b", "~b"), check);
    const apply = vi.spyOn(User.prototype, "apply");
    expect(await call(setUser("c"), check)).toEqual(["+OK", "+OK"]);
    expect(apply.mock.calls).toEqual([["sanitize-payload"]]);
  });

  it("and function libraries are refused if their name is too long for the data file", async () => {
    const library = (name: string) => ["function", "load", `#!lua name=${name}\nredis.register_function('f', type)`];
    const [longest, longer] = ["n".repeat(1970), "n".repeat(1971)];
    expect(await call(setUser(longest), setUser(longer), library(longer))).toEqual([
      "+OK",
      "-ERR the name of a user may have 1970 bytes",
      "-ERR Library names may have 1970 bytes",
    ]);
    await solo.store.flush();
    expect(await call(["auth", longer, "x"], ["acl", "deluser", longer, longest])).toEqual([
      expect.stringContaining("WRONGPASS"),
      ":1",
    ]);
  });

  it("have a key checked only against the key patterns whose prefix matches it", async () => {
    await call(setUser("u", "on", "nopass", "+@all", ...times(10_000, (i) => `~app:${i}:*`)));
    const matches = vi.spyOn(Glob.prototype, "matches");
    const replies = await call(["auth", "u", "x"], ["get", "app:9999:a"], ["get", "other"]);
    expect(replies).toEqual(["+OK", expect.not.stringMatching(/^-/), expect.stringContaining("NOPERM")]);
    expect(matches).toHaveBeenCalledTimes(1);
  });

  it("are denied a command whose permission check exceeds the work limit", async () => {
    await call(setUser("u", "on", "nopass", "+@all", ...times(1000, (i) => `~*:${i}:*`)));
    const exists = (count: number) => ["exists", ...times(count, () => "a:999:b")];
    const [, few, many] = await call(["auth", "u", "x"], exists(10), exists(1000));
    expect([few, many]).toEqual([":0", expect.stringMatching(/^-ERR checking this command .* too much work/)]);
  });

  it("have their transaction checked again at EXEC only if their rules have changed", async () => {
    await call(setUser("u", "on", "nopass", "+@all", "~a", "~own:mark"));
    using client = await TestConnection.open(solo.server.port);
    await client.sendLine("auth u x");
    const denial = vi.spyOn(User.prototype, "denial");
    const execAfter = async (change: Words) => {
      for (const line of ["multi", "set a 1"]) await client.sendLine(line);
      await call(change);
      denial.mockClear();
      return String(await client.sendLine("exec"));
    };
    expect(await execAfter(setUser("other"))).toContain("+OK");
    expect(denial.mock.calls.map(([{ name }]) => name)).not.toContain("set");
    expect(await execAfter(setUser("u", "resetkeys"))).toContain("may not run all of its commands");
  });
});

describe("subscribed patterns", () => {
  const TOO_MANY = expect.stringMatching(/^-ERR a channel would have to be searched for more than 4096 patterns/);

  /** The messages are published while the patterns are subscribed. */
  const whileSubscribed = async (patterns: string[], ...commands: Words[]) =>
    (await call(["hello", "3"], ["psubscribe", ...patterns], ...commands)).slice(patterns.length);

  it("are matched only against channels that start with their prefix, however many patterns there are", async () => {
    const matches = vi.spyOn(Glob.prototype, "matches");
    const patterns = times(6000, (i) => `user:${i}:*:mail*`);
    const [last, count] = await whileSubscribed(patterns, ["publish", "user:7:a:mail", "m"]);
    expect([last, count]).toEqual([expect.stringContaining(":6000"), ":1"]);
    expect(matches).toHaveBeenCalledTimes(1);
  });

  it("are limited to 4,096 candidates per channel, and at that limit PUBLISH refuses a very long channel name", async () => {
    const [, ...replies] = await whileSubscribed(
      times(4096, (i) => `*:${i}:*`),
      ["psubscribe", "user:?"],
      ["psubscribe", "*:end"],
      ["publish", "c".repeat(2048), "m"],
      ["publish", "c".repeat(2049), "m"],
      ["punsubscribe", "*:0:*"],
      ["psubscribe", "user:?"],
    );
    const confirmed = expect.stringContaining("subscribe");
    expect(replies).toEqual([TOO_MANY, confirmed, ":0", expect.stringContaining("too long"), confirmed, confirmed]);
  });
});

it("XINFO STREAM FULL reads only the pending entries that it shows", async () => {
  await call(
    ...times(300, (i) => ["xadd", "s", `${i + 1}-1`, "f", "v"]),
    wordsOf("xgroup create s g 0"),
    ...times(3, (i) => wordsOf(`xreadgroup group g c${i} count 100 streams s >`)),
  );
  let read = 0;
  const { pending } = GroupsReader.prototype;
  vi.spyOn(GroupsReader.prototype, "pending").mockImplementation(function* (this: GroupsReader, ...args) {
    for (const entry of pending.apply(this, args)) {
      read++;
      yield entry;
    }
  });
  const [reply = ""] = await call(wordsOf("xinfo stream s full count 2"));
  expect(reply).toMatch(/pel-count, :300.*c2.*pel-count, :100.*201-1.*202-1/);
  expect(reply).not.toContain("203-1");
  expect(read).toBe(2);
});

it("all commands of a transaction run, but connection commands such as ECHO get errors after 64 MiB of replies", async () => {
  const replies = await call(
    ["multi"],
    ...times(5, () => ["echo", "x".repeat(14_000_000)]),
    ["client", "setname", "done"],
    ["exec"],
    ["client", "getname"],
  );
  expect(replies.at(-2)?.slice(-200)).toMatch(/xxx, -ERR .*reply/);
  expect(replies.at(-1)).toBe("$4 done");
});
