import { describe, expect, it } from "vitest";
import { keyOf, prefixEnd, textOfKey } from "../../src/kv/keys.ts";
import type { Kv } from "../../src/kv/types.ts";
import { localKv } from "./local-raft.ts";

const open = (quotaBytes = 0): Kv => localKv({ quotaBytes }).kv;

describe("the key-value service", () => {
  it("refuses a request above 1.5 MiB with etcd's messages", async () => {
    const kv = open();
    await kv.put({ key: "a", value: Buffer.alloc(1.5 * 1024 * 1024 - 100) });
    await expect(kv.put({ key: "a", value: Buffer.alloc(1.5 * 1024 * 1024) })).rejects.toMatchObject({
      code: "request-too-large",
      message: "etcdserver: request is too large",
    });
  });

  it("refuses a whole transaction whose put reuses the value or lease of a key that it has just deleted", async () => {
    const kv = open();
    await kv.put({ key: "b", value: Buffer.from("1") });
    const deletion = { requestDeleteRange: { key: "a", rangeEnd: "\0" } };
    for (const keeping of [{ ignoreLease: true }, { ignoreValue: true }]) {
      const put = { requestPut: { key: "b", ...keeping } };
      const nested = [{ requestTxn: { success: [deletion] } }, { requestTxn: { success: [put] } }];
      for (const success of [[deletion, put], nested])
        await expect(kv.txn({ success })).rejects.toMatchObject({ code: "key-not-found" });
    }
    const { header, kvs } = await kv.range({ key: "b" });
    expect([header.revision, kvs[0]?.version]).toEqual([2, 1]);
    await kv.txn({ success: [{ requestPut: { key: "b", ignoreValue: true } }, deletion] });
    expect((await kv.range({ key: "b" })).count).toBe(0);
  });

  it("refuses growing writes at the quota, until an operator frees space and disarms the alarm", async () => {
    const kv = open(10_000);
    const value = Buffer.alloc(1000);
    await expect(
      (async () => {
        for (let count = 0; count < 20; count++) await kv.put({ key: "a", value });
      })(),
    ).rejects.toMatchObject({ code: "no-space" });
    expect(kv.alarms()).toEqual([{ memberId: 0xa1n, alarm: 1 }]);
    await expect(kv.put({ key: "b" })).rejects.toMatchObject({ code: "no-space" });
    await expect(kv.txn({ success: [{ requestPut: { key: "b" } }] })).rejects.toMatchObject({ code: "no-space" });
    await kv.deleteRange({ key: "a" });
    const { header } = await kv.range({ key: "a" });
    await kv.compact(header.revision);
    await expect(kv.put({ key: "b" })).rejects.toMatchObject({ code: "no-space" });
    await kv.setAlarm({ memberId: 0n, alarm: 0 }, false);
    expect(kv.alarms()).toEqual([]);
    await kv.put({ key: "b" });
  });

  it("gives memory back after a compaction", async () => {
    const { kv, store } = localKv();
    for (let count = 0; count < 20_000; count++) await kv.put({ key: `k${count % 10}`, value: Buffer.alloc(100) });
    const before = kv.status().sizeBytes;
    await kv.compact(20_001);
    await store.waitForReclaim();
    expect(kv.status().sizeBytes).toBeLessThan(before / 1000);
    expect((await kv.range({ key: "k", rangeEnd: "l" })).count).toBe(10);
    expect(store.history(1, 100_000).versions.length).toBe(10);
  });

  it("gives the same hash whether or not compacted revisions have been freed yet", async () => {
    const one = localKv();
    const kvs = [one.kv, localKv().kv];
    for (const kv of kvs) {
      // A short history would be freed at once.
      for (let count = 0; count < 5000; count++) await kv.put({ key: `k${count % 7}`, value: Buffer.from(`${count}`) });
      await kv.compact(4950);
      await one.store.waitForReclaim();
    }
    expect(kvs[1]!.status().sizeBytes).toBeGreaterThan(kvs[0]!.status().sizeBytes);
    const before = await kvs[1]!.hash(4970);
    expect(before).toEqual(await kvs[0]!.hash(4970));
    expect(before.hash).not.toBe((await kvs[0]!.hash(4971)).hash);
    await expect(kvs[0]!.hash(40)).rejects.toThrow(/compacted/);
  });
});

describe("keys", () => {
  it("are strings of bytes", () => {
    expect(textOfKey(keyOf("grüße"))).toBe("grüße");
    expect(keyOf("ü")).toBe("\xc3\xbc");
    expect(prefixEnd("a\xff")).toBe("b");
    expect(prefixEnd("\xff\xff")).toBe("\0");
  });
});
