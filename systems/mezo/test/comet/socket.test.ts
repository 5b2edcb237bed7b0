/** Tests a client that does not read. */
import { EventEmitter } from "node:events";
import { Backlog } from "@coracle/evm";
import { expect, it, onTestFinished } from "vitest";
import { serveSocket } from "../../src/comet/socket.ts";

/** A socket that keeps everything that is sent until a test reads it. */
class Stuck extends EventEmitter {
  readonly OPEN = 1;
  readyState = 1;
  bufferedAmount = 0;
  isPaused = false;
  readonly unread = [];
  isClosed = false;

  send(text, sent) {
    this.unread.push({ text: JSON.parse(text), sent });
  }
  read() {
    const { text, sent } = this.unread.shift();
    sent();
    return text;
  }
  pause() {
    this.isPaused = true;
  }
  resume() {
    this.isPaused = false;
  }
  terminate() {
    this.close();
  }
  close() {
    this.isClosed = true;
    this.emit("close");
  }
}

function serve(closesSlow, backlog = new Backlog(1 << 20)) {
  const socket = new Stuck();
  const asked = [];
  const left = [];
  const dispatch = {
    byBody: async (body, callerFor) => {
      asked.push({ body, caller: callerFor(body) });
      return { status: 200, text: JSON.stringify({ id: body }) };
    },
  };
  const limits = { waitingEvents: 3, waitingAnswers: 2, closesSlow, backlog };
  serveSocket(socket as never, dispatch as never, limits, (client) => left.push(client));
  // Its pings would go on while other files run in this process.
  onTestFinished(() => void socket.emit("close"));
  return { socket, asked, left };
}

it("a WebSocket client that does not read is paused after one unread answer", async () => {
  const { socket, asked } = serve(false);
  for (const body of ["a", "b", "c"]) socket.emit("message", body);
  await expect.poll(() => socket.unread.length).toBe(1);
  expect([asked.length, socket.isPaused]).toEqual([1, true]);
  expect(socket.read()).toEqual({ id: "a" });
  await expect.poll(() => asked.length).toBe(2);
  expect(socket.isPaused).toBe(false);
  socket.close();
});

it.each([false, true])("a slow client loses its subscriptions (disconnected too: %s)", async (closesSlow) => {
  const { socket, asked, left } = serve(closesSlow);
  socket.emit("message", "a");
  await expect.poll(() => asked.length).toBe(1);
  for (let event = 0; event < 3; event++) asked[0].caller.send("{}");
  expect([left.length > 0, socket.isClosed]).toEqual([true, closesSlow]);
  expect(socket.unread.at(-1).text).toMatchObject({
    id: "a",
    error: { data: expect.stringContaining("slow client") },
  });
  socket.close();
});

it("a WebSocket client is disconnected and its buffers freed when the shared backlog is full", async () => {
  const backlog = new Backlog(150);
  const [first, second] = [serve(false, backlog), serve(false, backlog)];
  first.socket.emit("message", "a".repeat(60));
  await expect.poll(() => first.socket.unread.length).toBe(1);
  first.socket.emit("message", "b".repeat(60));
  second.socket.emit("message", "c".repeat(60));
  expect([first.socket.isClosed, second.socket.isClosed]).toEqual([true, false]);
  await expect.poll(() => second.socket.unread.length).toBe(1);
  second.socket.read();
  expect(backlog.bytes).toBe(0);
});
