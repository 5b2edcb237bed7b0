/** The WebSocket transport of the JSON-RPC server. */
import type { WebSocket } from "ws";
import type { RpcLimits } from "../limits.ts";
import type { Backlog } from "./backlog.ts";
import type { Dispatch } from "./dispatch.ts";

/** The owner of subscriptions, to whom events are sent. */
export interface Client {
  /** Returns false if the client has disconnected, or was disconnected because it does not read. */
  send(text: string): boolean;
  /** Closes the connection in a way that makes the client connect again. */
  dismiss(reason: string): void;
  /** Calls the listener once when the connection ends, or immediately if it has already ended. */
  onClose(listener: () => void): void;
}

/** While this many requests or bytes wait for their turn, the socket is not read. */
const MAX_WAITING = 16;
const MAX_WAITING_BYTES = 1 << 20;

/** Serves one connection until it ends. Answers are sent in the order of the requests. */
export function serveSocket(
  socket: WebSocket,
  dispatch: Dispatch<Client>,
  backlog: Backlog,
  limits: Pick<RpcLimits, "maxUnreadBytes" | "pingIntervalMs">,
): void {
  const client = clientOf(socket, backlog, limits.maxUnreadBytes);
  const queue = new RequestQueue(socket, backlog);
  let isDraining = false;
  let isAnswering = false;
  const drainQueue = async () => {
    if (isDraining) return;
    isDraining = true;
    for (let next = queue.take(); next !== undefined; next = queue.take()) {
      isAnswering = true;
      const text = await dispatch(next.body, client, () => socket.readyState !== socket.OPEN);
      isAnswering = false;
      next.release();
      if (socket.readyState !== socket.OPEN) break;
      if (text !== undefined) await sendAndFlush(socket, backlog, text);
    }
    isDraining = false;
  };
  socket.on("message", (data) => {
    queue.add(data as Buffer);
    void drainQueue();
  });
  // A `close` event follows. The reason does not matter here.
  socket.on("error", () => socket.terminate());
  keepAlive(socket, limits.pingIntervalMs, () => isAnswering);
}

interface QueuedRequest {
  readonly body: Buffer;
  /** Removes the request from the backlog. */
  readonly release: () => void;
}

/** The waiting requests of one connection. For back-pressure, the socket is paused while there are too many. */
class RequestQueue {
  readonly #socket: WebSocket;
  readonly #backlog: Backlog;
  readonly #waiting: QueuedRequest[] = [];
  #bytes = 0;

  constructor(socket: WebSocket, backlog: Backlog) {
    this.#socket = socket;
    this.#backlog = backlog;
    socket.once("close", () => {
      for (let next = this.take(); next !== undefined; next = this.take()) next.release();
    });
  }

  add(body: Buffer): void {
    const release = this.#backlog.add(body.length, () => this.#socket.terminate());
    this.#waiting.push({ body, release });
    this.#bytes += body.length;
    if (this.#isFull) this.#socket.pause();
  }

  take(): QueuedRequest | undefined {
    const next = this.#waiting.shift();
    if (!next) return undefined;
    this.#bytes -= next.body.length;
    if (this.#socket.isPaused && !this.#isFull) this.#socket.resume();
    return next;
  }

  get #isFull(): boolean {
    return this.#waiting.length >= MAX_WAITING || this.#bytes >= MAX_WAITING_BYTES;
  }
}

/** Resolves when the socket has taken the text. Awaiting this stops the work for a client that does not read. */
const sendAndFlush = (socket: WebSocket, backlog: Backlog, text: string): Promise<void> =>
  new Promise((resolve) => {
    const release = backlog.add(text.length, () => socket.terminate());
    const end = () => {
      socket.off("close", end);
      release();
      resolve();
    };
    socket.once("close", end);
    socket.send(text, end);
  });

/**
 * "Service restart" in IANA's list of close codes. With 1000 or 1001, web3.js and Python's websockets would not connect
 * again, and the subscription would stay silent.
 */
const SERVICE_RESTART = 1012;
/** How long the client has to answer the close message. */
const CLOSE_TIMEOUT_MS = 500;

/** Asks the client to connect again. Closes the connection soon afterwards, even if the client does not react. */
export function closeForReconnect(socket: WebSocket, reason: string): void {
  socket.close(SERVICE_RESTART, reason);
  const timer = setTimeout(() => socket.terminate(), CLOSE_TIMEOUT_MS);
  socket.once("close", () => clearTimeout(timer));
}

function clientOf(socket: WebSocket, backlog: Backlog, maxUnreadBytes: number): Client {
  return {
    send: (text) => {
      if (socket.readyState !== socket.OPEN) return false;
      if (socket.bufferedAmount > maxUnreadBytes) {
        socket.terminate();
        return false;
      }
      // The callback is also called, with an error, if the connection has already ended.
      socket.send(
        text,
        backlog.add(text.length, () => socket.terminate()),
      );
      return true;
    },
    dismiss: (reason) => closeForReconnect(socket, reason),
    onClose: (listener) => {
      if (socket.readyState === socket.CLOSED) listener();
      else socket.once("close", listener);
    },
  };
}

/**
 * Detects clients that disappeared without closing the connection, for example because their network failed. Does not
 * ping while a request is being answered, because the pong could wait unread behind other requests.
 */
function keepAlive(socket: WebSocket, intervalMs: number, isAnswering: () => boolean): void {
  let isAlive = true;
  socket.on("pong", () => {
    isAlive = true;
  });
  const timer = setInterval(() => {
    if (isAnswering()) return;
    if (!isAlive) return socket.terminate();
    isAlive = false;
    socket.ping();
  }, intervalMs);
  timer.unref();
  socket.once("close", () => clearInterval(timer));
}
