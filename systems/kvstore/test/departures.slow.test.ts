/** A client that has left takes nothing with it, whatever it sent before it left. */
import { once } from "node:events";
import { connect } from "node:net";
import { expect, it } from "vitest";
import { Client } from "../src/client/client.ts";
import { send } from "./support/conversation.ts";
import { resp, talk } from "./support/raw.ts";
import { startSolo } from "./support/solo-server.ts";

const BRPOP = resp("BRPOP", "jobs", "0");
const blocked = async (port: number) =>
  /blocked_clients:(\d+)/.exec(String(await send(port, ["info", "clients"])))?.[1];

it.each([
  ["QUIT", resp("QUIT")],
  ["a megabyte of further commands", Buffer.concat(Array(100).fill(resp("ECHO", "x".repeat(10_000))))],
])("BRPOP pops nothing if the blocked client sent %s and disconnected", async (_, more) => {
  await using solo = await startSolo();
  const { port } = solo.server;
  const worker = connect(port, "127.0.0.1");
  worker.write(BRPOP);
  await expect.poll(() => blocked(port)).toBe("1");
  worker.end(more).resume();
  await once(worker, "close");
  expect(await send(port, ["lpush", "jobs", "a"], ["llen", "jobs"])).toEqual([":1", ":1"]);
  expect(await blocked(port)).toBe("0");
});

it("a client that disconnects right after BRPOP pops nothing", async () => {
  await using solo = await startSolo();
  await once(connect(solo.server.port, "127.0.0.1").end(BRPOP).resume(), "close");
  expect(await send(solo.server.port, ["lpush", "jobs", "a"], ["llen", "jobs"])).toEqual([":1", ":1"]);
});

it("a client that disconnects during CLIENT PAUSE pops nothing afterwards", async () => {
  await using solo = await startSolo();
  const { port } = solo.server;
  await send(port, ["lpush", "jobs", "a"], ["client", "pause", "1000000", "write"]);
  await once(connect(port, "127.0.0.1").end(BRPOP).resume(), "close");
  expect(await send(port, ["client", "unpause"], ["lpush", "jobs", "b"])).toEqual(["+OK", ":2"]);
});

it("a paused client that is killed just before the pause ends pops nothing", async () => {
  await using solo = await startSolo();
  const { port } = solo.server;
  await send(port, ["lpush", "jobs", "a"], ["client", "pause", "1000000", "write"]);
  const worker = talk(port, BRPOP);
  await expect.poll(() => blocked(port)).toBe("1");
  await Promise.all([send(port, ["client", "kill", "type", "normal"], ["client", "unpause"]), worker]);
  expect(await send(port, ["lpush", "jobs", "b"])).toEqual([":2"]);
});

it("commands pipelined after a blocked BRPOP are all answered once it returns", async () => {
  await using solo = await startSolo();
  const { port } = solo.server;
  const echoes = Array.from({ length: 100 }, (_, i) => ["echo", String(i).padEnd(10_000)]);
  const worker = send(port, ["brpop", "jobs", "0"], ...echoes);
  await expect.poll(() => blocked(port)).toBe("1");
  await send(port, ["lpush", "jobs", "a"]);
  expect((await worker).slice(1)).toEqual(echoes.map(([, text]) => `$10000 ${text}`));
});

it("a transaction that runs after its client was disconnected leaves no subscription or tracking", async () => {
  await using solo = await startSolo();
  const { port } = solo.server;
  await using client = await Client.open(solo.target);
  const [id] = await client.callAll([["client", "id"], ["multi"], ["client", "tracking", "on"], ["subscribe", "c"]]);
  const atBarrier = new Promise<() => void>((resolve) => {
    solo.log.readBarrier = () => new Promise(resolve);
  });
  const ended = client.call("exec").catch(() => {});
  const pass = await atBarrier;
  await Promise.all([send(port, ["client", "kill", "id", String(id)]), ended]);
  await expect.poll(() => solo.server.clients).toBe(0);
  pass();
  expect(await send(port, ["publish", "c", "m"], ["info", "clients"])).toEqual([
    ":0",
    expect.stringContaining("tracking_clients:0"),
  ]);
});

it("an idle client is disconnected even if it was blocked for longer than the timeout before", async () => {
  await using solo = await startSolo({ idleTimeoutMs: 100 });
  await talk(solo.server.port, resp("BRPOP", "jobs", "0.3"));
  await expect.poll(() => solo.server.clients).toBe(0);
});

it.each([
  ["WAIT", [resp("WAIT", "1", "600")], ":0\r\n"],
  ["CLIENT PAUSE", [resp("CLIENT", "PAUSE", "600", "WRITE"), resp("INCR", "n")], "+OK\r\n:1\r\n"],
  ["BRPOP without a reply", [resp("CLIENT", "REPLY", "OFF"), resp("BRPOP", "jobs", "0.6")], ""],
])("the idle timeout disconnects a client only after it has waited in %s", async (_, commands, answer) => {
  await using solo = await startSolo({ idleTimeoutMs: 400 });
  expect(await talk(solo.server.port, Buffer.concat(commands))).toBe(answer);
});
