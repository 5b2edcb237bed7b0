import { expect, it, onTestFinished, vi } from "vitest";
import { startServer } from "./testing.ts";

it.each([true, false])("a compaction waits until memory is freed only if it is physical: %s", async (physical) => {
  const { kv, client, store, stop } = await startServer();
  onTestFinished(stop);
  const { header } = await kv.put({ key: "a" });
  let isFreed = false;
  vi.spyOn(store, "waitForReclaim").mockImplementation(async () => {
    // Takes longer than an answer that did not wait.
    await client.answer("KV/Put", { key: Buffer.from("b") });
    isFreed = true;
  });
  await client.answer("KV/Compact", { revision: header.revision, physical });
  expect(isFreed).toBe(physical);
});
