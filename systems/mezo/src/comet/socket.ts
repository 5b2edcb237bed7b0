/** Serves one WebSocket of CometBFT's RPC: answers requests in order, and sends subscribed events in between. */
import type { Backlog } from "@coracle/evm";
import type { WebSocket } from "ws";
import { type Dispatch, resultText } from "./dispatch.ts";

export interface SocketLimits {
  /** How many events may wait for a client that reads slowly. */
  readonly waitingEvents: number;
  /** How many requests may wait for earlier answers before the socket is no longer read. */
  readonly waitingAnswers: number;
  /** Whether to close the connection of a client that is too slow. Otherwise it only loses its subscriptions. */
  readonly closesSlow: boolean;
}

const PING_MS = 27_000;
/**
 * The maximum number of bytes that may wait, whatever the limits above are. Events can be blocks of several megabytes.
 */
const MAX_BYTES = 64 << 20;

export function serveSocket(
  socket: WebSocket,
  dispatch: Dispatch,
  { backlog, ...limits }: SocketLimits & { readonly backlog: Backlog },
  onDisconnect: (client: object) => void,
): void {
  const requests: { readonly body: string; readonly release: () => void }[] = [];
  const reserve = (text: string) => backlog.add(text.length, () => socket.terminate());
  let unsentCount = 0;
  let isBusy = false;
  const send = (text: string): Promise<void> =>
    new Promise((resolve) => {
      unsentCount++;
      const release = reserve(text);
      socket.once("close", resolve);
      socket.send(text, () => {
        unsentCount--;
        release();
        socket.off("close", resolve);
        resolve();
      });
    });
  /** The error text is CometBFT's. */
  const dropSlowClient = (id: string | number): void => {
    onDisconnect(socket);
    const error = { code: -32000, message: "Server error", data: "subscription was canceled (reason: slow client)" };
    void send(JSON.stringify({ jsonrpc: "2.0", id, error }));
    if (limits.closesSlow) socket.close();
  };
  const callerFor = (id: string | number) => ({
    client: socket,
    send: (result: string) => {
      if (socket.readyState !== socket.OPEN) return;
      if (unsentCount >= limits.waitingEvents || socket.bufferedAmount > MAX_BYTES) dropSlowClient(id);
      else void send(resultText(id, result));
    },
  });
  const answerRequests = async (): Promise<void> => {
    if (isBusy) return;
    isBusy = true;
    for (let next = requests.shift(); next !== undefined; next = requests.shift()) {
      if (requests.length < limits.waitingAnswers && socket.isPaused) socket.resume();
      const { text } = await dispatch.byBody(next.body, callerFor).finally(next.release);
      if (socket.readyState !== socket.OPEN) break;
      // Wait until the answer was sent, so that no more are produced for a client that does not read.
      if (text !== undefined) await send(text);
    }
    isBusy = false;
  };
  socket.on("message", (data) => {
    const body = String(data);
    requests.push({ body, release: reserve(body) });
    // Stop reading, so that TCP slows the client down.
    if (requests.length >= limits.waitingAnswers) socket.pause();
    void answerRequests();
  });
  // A `close` event follows. The reason does not matter here.
  socket.on("error", () => socket.terminate());
  const stopPinging = keepAlive(socket);
  socket.once("close", () => {
    stopPinging();
    for (const { release } of requests.splice(0)) release();
    onDisconnect(socket);
  });
}

/** Detects clients that disappeared without closing the connection, for example because their network failed. */
function keepAlive(socket: WebSocket): () => void {
  let isAlive = true;
  socket.on("pong", () => {
    isAlive = true;
  });
  const timer = setInterval(() => {
    if (!isAlive && !socket.isPaused) return socket.terminate();
    // While it is paused, a pong would wait unread behind its requests.
    isAlive = socket.isPaused;
    if (!socket.isPaused) socket.ping();
  }, PING_MS);
  return () => clearInterval(timer);
}
