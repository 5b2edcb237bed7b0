/** DNS over TCP (RFC 7766). */
import type { Socket } from "node:net";
import { frame, split } from "./framing.ts";
import type { Responder } from "./responder.ts";

const IDLE_MS = 10_000;
/** If a client sends queries without reading the answers, its connection is closed when this many bytes are waiting. */
const MAX_UNSENT_BYTES = 1 << 20;

/** Answers the queries on `socket` one after the other, until it is closed or idle for too long. */
export function serveConnection(socket: Socket, respond: Responder): void {
  let pending = Buffer.alloc(0);
  let answerQueue = Promise.resolve();
  const answer = async (query: Buffer): Promise<void> => {
    const reply = await respond(query, "tcp", socket.remoteAddress ?? "");
    if (reply && socket.writable) socket.write(frame(reply));
    if (socket.writableLength > MAX_UNSENT_BYTES) socket.destroy();
  };
  socket.setTimeout(IDLE_MS, () => socket.destroy());
  socket.on("error", () => socket.destroy());
  // A client that has closed its side still waits for its answers.
  socket.on("end", () => {
    answerQueue = answerQueue.then(() => void socket.end());
  });
  socket.on("data", (chunk: Buffer) => {
    pending = Buffer.concat([pending, chunk]);
    const { messages, rest } = split(pending);
    pending = rest;
    socket.pause();
    for (const message of messages) answerQueue = answerQueue.then(() => answer(message));
    answerQueue = answerQueue.then(() => void socket.resume());
  });
}
