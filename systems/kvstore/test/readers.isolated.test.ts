/** Backups that hang hold the data file's pages only for a while, and can't use up LMDB's slots. */

import { connect } from "node:net";
import { MAX_SILENCE_MS, readerStats } from "@coracle/base/readers";
import { until } from "@coracle/testing";
import { expect, it, onTestFinished, vi } from "vitest";
import { callOnce } from "../src/client/client.ts";
import { startSolo } from "./support/solo-server.ts";

it("a client that stops reading its backup loses it, and is told why", async () => {
  await using solo = await startSolo();
  const rewrite = async (passes: number) => {
    for (let pass = 0; pass < passes; pass++) {
      await callOnce(solo.target, "SET", "rewritten", Buffer.alloc(500_000, pass));
      await solo.store.flush();
    }
    return solo.store.use.sizeBytes;
  };
  // More than the sockets' buffers take.
  for (let i = 0; i < 24; i++) await callOnce(solo.target, "SET", `key${i}`, Buffer.alloc(1 << 20));
  const before = await rewrite(6);
  vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
  onTestFinished(() => void vi.useRealTimers());
  const socket = connect(solo.target.port, solo.target.host);
  onTestFinished(() => void socket.destroy());
  socket.write("SNAPSHOT\r\n");
  await until(() => socket.readableLength > 0, "the first bytes");
  expect(readerStats().open).toBe(1);
  vi.advanceTimersByTime(MAX_SILENCE_MS);
  expect(readerStats().open).toBe(0);
  expect((await rewrite(20)) - before).toBeLessThan(3 << 20);
  let tail = "";
  socket.on("data", (bytes) => (tail = (tail + bytes.toString("latin1")).slice(-200)));
  await until(() => tail.endsWith("minutes\r\n"), "the error");
  expect(tail).toMatch(/-ERR a backup for 127.0.0.1:\d+ was ended: nothing was read for 5 minutes/);
});

it("too many open backups are refused, and closing the store ends them", async () => {
  const solo = await startSolo();
  const [first] = await Promise.all(Array.from({ length: 32 }, () => solo.store.backup()));
  await expect(callOnce(solo.target, "SNAPSHOT")).rejects.toThrow("32 backups and snapshots are being read already");
  await solo[Symbol.asyncDispose]();
  expect(readerStats().open).toBe(0);
  await expect(first.chunks[Symbol.asyncIterator]().next()).rejects.toMatchObject({ code: "closed" });
});
