import { expect, it } from "vitest";
import { curlText, etcdctlText, redisText } from "../src/service/command-text.ts";
import { workloadClient } from "../src/service/workloads/client.ts";

it("quotes what redis-cli would split or misread", () => {
  expect(redisText(["SET", "a:{b}", "", 'it\'s "x"\n', "é\0"])).toBe(
    String.raw`SET a:{b} "" "it's \"x\"\n" "\xc3\xa9\x00"`,
  );
});

it.each([
  ["KV/Range", { 1: "a", 2: "{b}", 3: 2, 4: 0, 5: 2 }, "etcdctl get a '{b}' --limit=2 --order=DESCEND"],
  ["KV/Put", { 1: "a", 4: 1 }, "etcdctl put a '' --prev-kv"],
  ["KV/Put", { 1: "a", 2: "", 3: 255n, 5: 1 }, "etcdctl put a --lease=ff --ignore-value"],
  ["Watch/Watch", { 1: { 1: "a", 2: "b", 3: 7 } }, "etcdctl watch a b --rev=7"],
  ["v3lockpb.Lock/Lock", { 1: "a", 2: 9n }, 'etcdctl lock a # field 2 of v3lockpb.Lock/Lock is "9"'],
  ["Maintenance/Status", {}, "# Maintenance/Status {}"],
  [
    "KV/Txn",
    { 1: [{ 2: 2, 3: "a", 6: 4 }], 2: [{ 1: { 1: "a" } }, { 2: { 1: "a", 2: "1 2" } }] },
    String.raw`printf '%s\n' 'mod("a") = "4"' '' 'get a' 'put a "1 2"' '' '' | etcdctl txn`,
  ],
])("writes %s for etcdctl", (method, request, text) => {
  expect(etcdctlText(method, request)).toBe(text);
});

it("writes a request for curl", () => {
  expect(curlText("PUT", "/kv/a b", "v1")).toBe(`curl -X PUT "$URL"'/kv/a b' --data-raw v1`);
});

it("an outcome has the operation's own commands, also after an error, and not the login", async () => {
  type Call = (...words: string[]) => Promise<string>;
  const channel: Call = async (name) => (name === "EXEC" ? Promise.reject(new TypeError("READONLY")) : "OK");
  const open = () => channel("AUTH", "hunter2").then(() => ({ member: "db-0", channel }));
  const perform = (call: Call) => call("MULTI").then(() => call("EXEC"));
  const access = { members: () => [], secret: async () => undefined };
  const client = workloadClient({ open }, { operations: {}, perform }, access, 0);
  for (const _ of [1, 2])
    expect(await client.perform("k", { op: "multi" }, new AbortController().signal)).toMatchObject({
      reason: "READONLY",
      commands: ["MULTI", "EXEC"],
      replies: ['"OK"', '"(error) READONLY"'],
    });
});
