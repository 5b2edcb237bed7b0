import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import { buffer } from "node:stream/consumers";
import { expect, it, onTestFinished } from "vitest";
import { listen, writePieces } from "../src/server/sockets.ts";

it("a reply that waits for a slow client is not overwritten by another client's", async () => {
  const server = createServer();
  const port = await listen(server, "127.0.0.1", 0);
  onTestFinished(() => void server.close());
  const pair = async () => [connect(port, "127.0.0.1"), (await once(server, "connection"))[0] as Socket] as const;
  const [[slow, toSlow], [other, toOther]] = [await pair(), await pair()];
  const reply = (letter: string) => [Buffer.from(letter), Buffer.alloc(29_999, letter)];
  let count = 0;
  for (; toSlow.writableLength === 0; count++) writePieces(toSlow, reply("a"));
  writePieces(toOther, reply("b"));
  for (const socket of [toSlow, toOther]) socket.end();
  expect(String(await buffer(other))).toBe("b".repeat(30_000));
  expect((await buffer(slow)).equals(Buffer.alloc(count * 30_000, "a"))).toBe(true);
});
