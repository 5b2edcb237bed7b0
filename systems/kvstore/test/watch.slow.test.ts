/** WATCH notices every write to its keys, even one that is undone before EXEC. */
import { describe, expect, it } from "vitest";
import { Client } from "../src/client/client.ts";
import { send } from "./support/conversation.ts";
import { startSolo } from "./support/solo-server.ts";

const SET = ["set", "k", "changing"];
const DEL = ["del", "k"];
const open = (port: number) => Client.open({ host: "127.0.0.1", port, timeoutMs: 60_000 });

describe.each([
  ["writes", ["set", "k", "old"]],
  ["has a script", ["eval", "redis.call('set', 'k', 'old')", "0"]],
])("a transaction that %s", (_, command) => {
  it("is aborted by a change to a watched key that was undone, and the next transaction runs", async () => {
    await using solo = await startSolo();
    await using reader = await open(solo.server.port);
    await reader.call("watch", "k");
    await send(solo.server.port, SET, DEL);
    expect((await reader.callAll([["multi"], command, ["exec"], ["exists", "k"]])).slice(2)).toEqual([null, 0]);
    expect((await reader.callAll([["watch", "k"], ["multi"], command, ["exec"], ["exists", "k"]])).at(-1)).toBe(1);
  });

  it("is aborted by an undone change to a watched key in the same log entry", async () => {
    await using solo = await startSolo();
    const { port } = solo.server;
    await using reader = await open(port);
    await reader.callAll([["watch", "k"], ["multi"], command]);
    const paused = async () => /blocked_clients:(\d+)/.exec(String(await send(port, ["info", "clients"])))?.[1];
    await send(port, ["client", "pause", "1000000", "write"]);
    const writer = send(port, SET, DEL);
    await expect.poll(paused).toBe("1");
    const outcome = reader.call("exec");
    await expect.poll(paused).toBe("2");
    await send(port, ["client", "unpause"]);
    expect([await outcome, await writer, await reader.call("exists", "k")]).toEqual([null, ["+OK", ":1"], 0]);
    expect(solo.log.entries).toBe(1);
  });
});

it.each([0, 10_001])("a transaction with a slow script and %i reads is not aborted by its own write", async (reads) => {
  await using solo = await startSolo();
  await send(solo.server.port, ["config", "set", "busy-reply-threshold", "1"]);
  const slow = ["eval", "for i = 1, 3e6 do end", "0"];
  const queued = [["incr", "k"], ...Array(reads).fill(["get", "other"]), slow];
  expect((await send(solo.server.port, ["watch", "k"], ["multi"], ...queued, ["exec"], ["get", "k"])).at(-1)).toBe(
    "$1 1",
  );
});
