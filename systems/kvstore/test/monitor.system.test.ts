/** MONITOR shows what a real Redis shows. */
import { Redis } from "ioredis";
import { describe, expect, it } from "vitest";
import { withoutSecrets } from "../src/server/activity/secrets.ts";
import { send, wordsOf } from "./support/conversation.ts";
import { sharedSolo } from "./support/fixtures.ts";
import { redis74, startRedis74 } from "./support/redis-server.ts";
import { TestConnection } from "./support/test-connection.ts";

const solo = sharedSolo();

const ASKED = [
  "set a 1",
  "GET a",
  `set "a b" x\\y`,
  "auth secret",
  "hello 2 AUTH user secret",
  "config get save",
  "multi",
  "Incr a",
  "exec",
  "multi",
  "get",
  "exec",
  "nosuch a",
  "get a b",
].map(wordsOf);

/** What a client that monitors the server is shown of this conversation. */
async function shownBy(port: number): Promise<string[]> {
  using monitor = await TestConnection.open(port);
  await monitor.sendLine("monitor");
  await send(
    port,
    ...ASKED,
    ["set", "bytes", '"\r\n\t\x07\b\x01\xff'],
    ["eval", "return redis.call('get', KEYS[1])", "1", "a"],
    ["eval", "return redis.call('GET', KEYS[1])", "1", "a"],
  );
  const lines = await monitor.sendLine("echo end");
  return lines
    .map((line) => line.replace(/^\+\d+\.\d{6} \[0 (?:[\d.]+:\d+|(\w+))\]/, "$1"))
    .filter((line) => !/^ "(echo|ping)"|^\$/.test(line));
}

describe("MONITOR", () => {
  it.skipIf(!redis74())("prints the same lines as Redis", async () => {
    await using redis = await startRedis74();
    const shown = await shownBy(solo.server.port);
    expect(shown).toContain(' "auth" "(redacted)"');
    expect(shown).toContain('lua "get" "a"');
    expect(shown).toEqual(await shownBy(redis.port));
  });

  it("shows a pipelined command only once the blocking one before it has ended", async () => {
    using monitor = await TestConnection.open(solo.server.port);
    await monitor.sendLine("monitor");
    const popped = send(solo.server.port, wordsOf("blpop q 0"), wordsOf("blpop q 0"));
    await expect.poll(async () => String(await send(solo.server.port, ["info"]))).toContain("blocked_clients:1");
    await send(solo.server.port, wordsOf("rpush q a b"));
    await popped;
    expect(String(await monitor.sendLine("echo end")).match(/blpop|rpush/g)).toEqual(["blpop", "rpush", "blpop"]);
  });

  it("truncates a long command", async () => {
    using monitor = await TestConnection.open(solo.server.port);
    await monitor.sendLine("monitor");
    await send(solo.server.port, ["set", "long", "\x01".repeat(20_000)], ["get", "long"]);
    const [long, next] = (await monitor.sendLine("echo end")).filter((line) => line.includes('"long'));
    expect(long?.slice(-30)).toBe('\\x01\\x01... (3625 more bytes)"');
    expect(next).toMatch(/"get" "long"$/);
  });

  it("redacts passwords in CONFIG SET", () => {
    const words = ["SET", "save", "1 1", "RequirePass", "secret"];
    const shown = withoutSecrets(
      "CONFIG",
      words.map((word) => Buffer.from(word)),
    );
    expect(shown.map(String)).toEqual([...words.slice(0, -1), "(redacted)"]);
  });

  it("works with ioredis, and shows in CLIENT LIST until the client disconnects", async () => {
    const client = new Redis({ port: solo.server.port });
    const monitor = await client.monitor();
    const seen: unknown[] = [];
    monitor.on("monitor", (_time: string, words: string[]) => seen.push(words));
    await client.set("k", "v");
    await expect.poll(() => seen).toContainEqual(["set", "k", "v"]);
    expect(await client.client("LIST")).toContain("flags=O ");
    monitor.disconnect();
    await expect.poll(() => client.client("LIST")).not.toContain("flags=O ");
    client.disconnect();
  });
});
