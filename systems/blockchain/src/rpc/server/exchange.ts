/** Reads one HTTP request and sends its response, within the memory and concurrency limits of its clients. */

import type { IncomingMessage, ServerResponse } from "node:http";
import { anySignal } from "@coracle/base/async";
import type { BufferBudget, BufferReservation } from "../../limits/buffer-budget.ts";
import type { Semaphore } from "../../limits/semaphore.ts";
import type { RestReply } from "../rest/content.ts";

export const JSON_TYPE = "application/json";
/** Up to this size, a request is never refused for lack of memory, and does not wait for larger ones. */
const SMALL_BYTES = 256 * 1024;

/** A set of limits. Authenticated callers and REST clients each have their own, so REST can't starve JSON-RPC. */
export interface ClientLimits {
  readonly maxBodyBytes: number;
  /** The calls that run at once. Further ones are refused. */
  readonly calls: Semaphore;
  /** Large requests, which take many times their size once they are decoded. */
  readonly large: Semaphore;
  readonly bytes: BufferBudget;
  /** How long a client may read nothing of its answer. */
  readonly idleMs: number;
  readonly stopping: AbortSignal;
}

export type Reply = (body: Buffer, signal: AbortSignal, reservation: BufferReservation) => Promise<RestReply>;

export async function exchange(
  request: IncomingMessage,
  response: ServerResponse,
  clientLimits: ClientLimits,
  reply: Reply,
): Promise<void> {
  const { socket } = request;
  const [reservation, hungUp] = [clientLimits.bytes.open(), new AbortController()];
  const disconnect = (): void => void socket.destroy();
  const close = (): void => {
    socket.off("close", close);
    reservation.release();
    hungUp.abort();
  };
  // A pipelined response gets no `close` event of its own if the connection ends before its turn.
  socket.setMaxListeners(0).once("close", close);
  response.once("close", close);
  // While the client is the one to send or read, the budget may disconnect it to free its memory for others.
  reservation.waitForClient(disconnect);
  const body = await readBody(request, clientLimits.maxBodyBytes, reservation);
  if (!Buffer.isBuffer(body)) {
    // The rest of the body is not read, so the connection can't be used for another request.
    response.setHeader("connection", "close");
    return void end(response, body.status, body.text);
  }
  if (clientLimits.calls.isFull) return void end(response, BUSY.status, BUSY.text);
  reservation.waitForClient(undefined);
  const signal = anySignal([clientLimits.stopping, hungUp.signal]);
  const run = (): Promise<RestReply> => reply(body, signal, reservation);
  const answered = await clientLimits.calls.run(
    signal,
    body.length > SMALL_BYTES ? () => clientLimits.large.run(signal, run) : run,
  );
  reservation.waitForClient(disconnect);
  if (end(response, answered.status, answered.body, answered.type) > SMALL_BYTES)
    response.setTimeout(clientLimits.idleMs, disconnect);
}

const BUSY = { status: 503, text: "Work queue depth exceeded\n" };

async function readBody(
  request: IncomingMessage,
  maxBytes: number,
  reservation: BufferReservation,
): Promise<Buffer | typeof BUSY> {
  const tooLarge = { status: 413, text: `Requests have at most ${maxBytes} bytes\n` };
  if (Number(request.headers["content-length"] ?? 0) > maxBytes) return tooLarge;
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of request as AsyncIterable<Buffer>) {
    size += chunk.length;
    if (size > maxBytes) return tooLarge;
    if (!reservation.add(chunk.length) && size > SMALL_BYTES) return BUSY;
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

/** Always sends Content-Length, since simple clients can't read chunked encoding. Returns the length. */
export function end(response: ServerResponse, status: number, body: RestReply["body"], type = JSON_TYPE): number {
  const chunks = typeof body === "string" ? [Buffer.from(body)] : body;
  const length = chunks.reduce((sum, chunk) => sum + chunk.length, 0);
  response.writeHead(status, { "content-type": type, "content-length": length });
  response.cork();
  for (const chunk of chunks) response.write(chunk);
  response.end();
  return length;
}
