import { expect, it } from "vitest";
import { curlText, etcdctlText, redisText } from "../src/service/command-text.ts";
import { workloadClient } from "../src/service/workloads/client.ts";

it("quotes what redis-cli would split or misread", () => {
  expect(redisText(["SET", "a:{b}", "", 'it\'s "x"\n', "é\0"])).toBe(
    String.raw`SET a:{b} "" "it's \"x\"\n" "\xc3\xa9\x00"`,
  );
});

it.each([
  [
    "KV/Range",
    { key: "a", rangeEnd: "{b}", limit: 2, revision: 0, sortOrder: "descending" },
    "etcdctl get a '{b}' --limit=2 --order=DESCEND",
  ],
  ["KV/Put", { key: "a", prevKv: true, lease: "0" }, "etcdctl put a '' --prev-kv"],
  ["KV/Put", { key: "a", value: "", lease: "255", ignoreValue: true }, "etcdctl put a --lease=ff --ignore-value"],
  ["Watch/Watch", { createRequest: { key: "a", rangeEnd: "b", startRevision: 7 } }, "etcdctl watch a b --rev=7"],
  ["v3lockpb.Lock/Lock", { name: "a", lease: "9" }, 'etcdctl lock a # lease of v3lockpb.Lock/Lock is "9"'],
  ["Maintenance/Status", {}, "# Maintenance/Status {}"],
  [
    "KV/Txn",
    {
      compare: [{ target: "MOD", result: "equal", key: "a", modRevision: 4 }],
      success: [{ range: { key: "a" } }, { put: { key: "a", value: "1 2" } }],
    },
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
