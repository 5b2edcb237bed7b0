/**
 * exec and attach over WebSocket, `v4.channel.k8s.io` and `v5.channel.k8s.io`. Each binary message begins with the
 * number of its channel. v5 adds a message for the end of the input: the bytes 255 and the channel.
 */
import { Readable, Writable } from "node:stream";
import type { WebSocket } from "ws";
import { openSession, pipeSession, readCommandRequest, resize } from "../command.ts";
import type { StreamContext } from "../types.ts";
import { waitForClient } from "./client-ready.ts";

export const commandProtocols = ["v5.channel.k8s.io", "v4.channel.k8s.io"] as const;

const channel = { stdin: 0, stdout: 1, stderr: 2, error: 3, resize: 4, close: 255 } as const;

/**
 * Starts the process first, then calls `upgrade` to open the WebSocket. So errors in the request can still be reported
 * over HTTP.
 */
export async function commandOverWebSocket(context: StreamContext, upgrade: () => Promise<WebSocket>): Promise<void> {
  const request = readCommandRequest(context.query);
  const session = await openSession(context, request);
  const socket = await upgrade();
  const stdin = request.stdin ? inputOf(socket) : undefined;
  const stdout = request.stdout ? outputTo(socket, channel.stdout) : undefined;
  const stderr = request.stderr ? outputTo(socket, channel.stderr) : undefined;
  socket.on("message", (message: Buffer) => {
    if (message[0] === channel.resize) resize(session, message.toString("utf8", 1));
  });
  // kubectl and other users of client-go offer v5 alone.
  if (context.request.headers["sec-websocket-protocol"] === "v5.channel.k8s.io") await waitForClient(socket);
  // An empty message tells the client that the process is connected.
  socket.send(Buffer.of(stdout ? channel.stdout : stderr ? channel.stderr : channel.error));
  await pipeSession(session, {
    stdin,
    stdout,
    stderr,
    sendStatus(status) {
      socket.send(Buffer.concat([Buffer.of(channel.error), Buffer.from(JSON.stringify(status))]));
      socket.close(1000);
    },
  });
}

/** Channel 0 as a stream. If its reader is slow, the socket is paused. When the socket closes, the input ends. */
function inputOf(socket: WebSocket): Readable {
  const input = new Readable({ read: () => socket.resume() });
  // `readableEnded` comes too late: only when the reader has taken everything.
  let hasEnded = false;
  socket.on("message", (message: Buffer) => {
    if (hasEnded || input.destroyed) return;
    hasEnded = message[0] === channel.close && message[1] === channel.stdin;
    if (hasEnded) input.push(null);
    else if (message[0] === channel.stdin && message.length > 1 && !input.push(message.subarray(1))) socket.pause();
  });
  socket.once("close", () => input.push(null));
  return input;
}

/**
 * Sends everything that is written as messages of one channel. Each write completes when the socket has accepted it.
 */
const outputTo = (socket: WebSocket, number: number): Writable =>
  new Writable({
    write(chunk: Buffer, _encoding, done) {
      socket.send(Buffer.concat([Buffer.of(number), chunk]), done);
    },
  });
