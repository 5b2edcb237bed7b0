import { expect, it, onTestFinished } from "vitest";
import { startServer } from "./testing.ts";

const key = btoa("a");
const put = { requestPut: { key, value: btoa("new") } };
const range = { requestRange: { key } };

it.each([
  ["a range and a put", { ...range, ...put }],
  ["a range and a deletion", { ...range, requestDeleteRange: { key } }],
  ["a range and a transaction", { ...range, requestTxn: { success: [put] } }],
  ["a nested range and put", { requestTxn: { success: [{ ...range, ...put }] } }],
])("%s in one operation are refused, and change nothing", async (_, op) => {
  const { kv, port, stop } = await startServer();
  onTestFinished(stop);
  await kv.put({ key: "a", value: Buffer.from("old") });
  const body = JSON.stringify({ success: [op] });
  const { status } = await fetch(`http://127.0.0.1:${port}/v3/kv/txn`, { method: "POST", body });
  // A change that has bypassed the log becomes visible with the next entry.
  await kv.put({ key: "b" });
  const { kvs } = await kv.range({ key: "a" });
  expect({ status, value: kvs[0]?.value.toString() }).toEqual({ status: 400, value: "old" });
});
