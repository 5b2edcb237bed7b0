/** No write is acknowledged between a safety copy and the step that replaces the data. */
import { until } from "@coracle/testing";
import { expect, it, vi } from "vitest";
import { backup } from "../src/backup/backup.ts";
import { restore } from "../src/backup/restore.ts";
import { Client, callOnce, formatReply } from "../src/client/client.ts";
import { beginMigration } from "../src/migration/begin.ts";
import { openStoreSide } from "../src/migration/sides.ts";
import { soloPerTest, tempDir } from "./support/fixtures.ts";

const solo = soloPerTest();
const call = (...words: string[]) => callOnce(solo.target, ...words).then(formatReply, String);

let lateReply: Promise<string>;

/** Resolves once the write is answered or waits. */
async function writeLate(): Promise<void> {
  const onReply = vi.fn();
  lateReply = call("SET", "late", "kept").finally(onReply);
  await until(
    async () => onReply.mock.calls.length > 0 || (await call("INFO", "clients")).includes("blocked_clients:1"),
  );
}

it("a write during a restore's safety copy runs after the restore", async () => {
  const { target, store } = solo;
  await call("SET", "a", "1");
  const { file } = await backup({ target, dir: tempDir(), keep: 1, format: "rdb" });
  const takeBackup = store.backup.bind(store);
  vi.spyOn(store, "backup").mockImplementationOnce(() => takeBackup().finally(writeLate));
  await restore({ target, path: file, from: "latest", replace: true });
  expect([await lateReply, await call("GET", "late")]).toEqual(["OK", "kept"]);
});

it("a write during a migration's safety copy is refused, or runs if that copy fails", async () => {
  const begin = (replace: () => Promise<unknown>) => beginMigration({ target: solo.target, source: "a test", replace });
  await expect(begin(() => writeLate().then(() => Promise.reject(new Error("no room"))))).rejects.toThrow("no room");
  expect(await lateReply).toBe("OK");
  await begin(writeLate);
  expect(await lateReply).toContain("LOADING");
});

it("nothing is replaced once the freeze has ended", async () => {
  await using client = await Client.open(solo.target);
  await using store = await openStoreSide(solo.target);
  const begin = store.first.begin("lapsed", { source: "a test", replace: "frozen" });
  await expect(begin).rejects.toThrow("the safety copy may lack writes");
  const id = String(((await client.call("REPLACEMENT", "BEGIN")) as [Buffer])[0]);
  expect([await call("REPLACEMENT", "FREEZE", id), await call("SET", "a", "kept")]).toEqual(["OK", "OK"]);
  await expect(client.call("REPLACEMENT", "RENEW", id)).rejects.toThrow("the safety copy may lack writes");
  await expect(client.call("REPLACEMENT", "FINISH", id, "0")).rejects.toThrow("the safety copy may lack writes");
  expect(await call("GET", "a")).toBe("kept");
});
