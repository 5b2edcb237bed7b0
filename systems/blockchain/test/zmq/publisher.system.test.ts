/** What a publisher does with subscribers that don't read, and with those that send something else. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { readFile, writeFile } from "node:fs/promises";
import { connect, type Socket } from "node:net";
import { join } from "node:path";
import { silentLogger } from "@coracle/pod";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { Publisher } from "../../src/zmq/publisher.ts";
import { encodeCommand, encodeMessage, greeting } from "../../src/zmq/zmtp.ts";
import { newTempDir } from "../support/temp-dir.ts";

const TOPIC = "news";
const KIB = 1024;
const SUBSCRIBER = encodeCommand("READY", Buffer.from("\x0bSocket-Type\0\0\0\x03SUB", "latin1"));
const SUBSCRIBE = encodeMessage([Buffer.from(`\x01${TOPIC}`, "latin1")]);
const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

let publisher: Publisher;
let client: Socket;
beforeEach(async () => {
  publisher = await Publisher.open("tcp://127.0.0.1:*", silentLogger);
  client = connect(Number(publisher.address.split(":").at(-1)), "127.0.0.1");
  client.on("error", () => undefined);
  await once(client, "connect");
});
afterEach(async () => {
  client.destroy();
  await publisher.close();
});

/** Sends numbered messages, each in its own turn, until nobody wants them or `count` are sent. */
async function publish(count: number, bytes: number, highWaterMark: number): Promise<void> {
  for (let i = 0; i < count; i++) {
    publisher.publish(TOPIC, highWaterMark, () => [Buffer.alloc(bytes, i)]);
    await turn();
  }
}

async function subscribe(): Promise<void> {
  client.write(Buffer.concat([greeting, SUBSCRIBER, SUBSCRIBE]));
  let isHeard = false;
  while (!isHeard) {
    publisher.publish(TOPIC, 0, () => {
      isHeard = true;
      return [Buffer.from("first")];
    });
    await turn();
  }
}

/** Counts the bytes that the client gets until a message says that it is the last one. */
async function readToEnd(): Promise<number> {
  let bytes = 0;
  let tail = "";
  client.on("data", (chunk: Buffer) => {
    bytes += chunk.length;
    tail = (tail + chunk.toString("latin1")).slice(-20);
  });
  await expect
    .poll(() => {
      publisher.publish(TOPIC, 1, () => [Buffer.from("the end")]);
      return tail;
    })
    .toContain("the end");
  return bytes;
}

describe("a ZeroMQ subscriber that does not read", () => {
  it("loses messages beyond its high water mark, and receives new ones once it reads again", async () => {
    await subscribe();
    // Together less than the limit in bytes, but more than the system buffers.
    await publish(240, 64 * KIB, 10);
    expect(await readToEnd()).toBeLessThan(200 * 64 * KIB);
  });

  it("has a send queue limited in bytes, whatever its high water mark", async () => {
    await subscribe();
    await publish(100, KIB * KIB, 0);
    expect(await readToEnd()).toBeLessThan(40 * KIB * KIB);
  });

  it("can't fill memory with replies to its pings", async () => {
    await subscribe();
    const pings = Buffer.concat(Array<Buffer>(1000).fill(encodeCommand("PING", Buffer.alloc(1000))));
    for (let i = 0; i < 60; i++) await new Promise((resolve) => client.write(pings, resolve));
    expect(await readToEnd()).toBeLessThan(40 * KIB * KIB);
  });

  it("loses nothing of a burst of messages in one tick, as a block causes", async () => {
    await subscribe();
    for (let i = 0; i < 5000; i++) publisher.publish(TOPIC, 10, () => [Buffer.alloc(KIB)]);
    expect(await readToEnd()).toBeGreaterThan(5000 * KIB);
  });
});

it.each([
  ["no greeting", Buffer.from("GET / HTTP/1.1\r\n".padEnd(100))],
  [
    "the socket type REQ",
    Buffer.concat([greeting, encodeCommand("READY", Buffer.from("\x0bSocket-Type\0\0\0\x03REQ"))]),
  ],
  ["a message before its READY command", Buffer.concat([greeting, SUBSCRIBE])],
  ["an oversized frame", Buffer.concat([greeting, SUBSCRIBER, Buffer.from([2, 0xff, 0, 0, 0, 0, 0, 0, 0])])],
  [
    "more than 100 subscriptions",
    Buffer.concat([greeting, SUBSCRIBER, ...Array.from({ length: 101 }, (_, i) => encodeMessage([Buffer.of(1, i)]))]),
  ],
])("the publisher closes a connection that sends %s", async (_what, bytes) => {
  client.resume();
  client.write(bytes);
  await once(client, "close");
  expect(client.destroyed).toBe(true);
});

it("the publisher reuses the IPC socket file of a killed process, but not of a running one", async () => {
  const dir = await newTempDir();
  const path = join(dir, "news");
  const program = `require("net").createServer().listen(${JSON.stringify(path)}, () => process.kill(process.pid, "SIGKILL"))`;
  await once(spawn(process.execPath, ["-e", program]), "close");
  expect(existsSync(path)).toBe(true);
  const first = await Publisher.open(`ipc://${path}`, silentLogger);
  await expect(Publisher.open(`ipc://${path}`, silentLogger)).rejects.toMatchObject({ code: "bad-config" });
  await first.close();
});

it("the publisher never removes a file that is not a socket", async () => {
  const dir = await newTempDir();
  const path = join(dir, "wallets.dat");
  await writeFile(path, "coins");
  await expect(Publisher.open(`ipc://${path}`, silentLogger)).rejects.toMatchObject({ code: "bad-config" });
  expect(await readFile(path, "utf8")).toBe("coins");
});

it("the publisher refuses invalid addresses and one that is in use", async () => {
  for (const address of ["foo", "tcp://127.0.0.1", "tcp://127.0.0.1:99999", "udp://127.0.0.1:1"])
    await expect(Publisher.open(address, silentLogger), address).rejects.toMatchObject({ code: "bad-config" });
  await expect(Publisher.open(publisher.address, silentLogger)).rejects.toMatchObject({ code: "bad-config" });
});
