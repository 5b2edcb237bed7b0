/**
 * Holds new connections while a restarted member catches up. A gRPC client treats a connection as ready only after the
 * server's HTTP/2 preface, so meanwhile it uses other members. etcd delays opening its port for the same reason.
 *
 * HTTP/1 has no preface. Its clients are disconnected on their first request, so that they try another member at once.
 */
import type { Socket } from "node:net";

/** HTTP/2 begins with `PRI`. No HTTP/1 method that is served here begins with `PR`. */
const HTTP2_START = "PR";
/** A paused socket does not notice that its client has left, and a damaged member may wait for days. */
const MAX_HOLD_MS = 90_000;

export class ConnectionGate {
  readonly #accept: (socket: Socket) => void;
  /** The listener that waits for each connection's first bytes. */
  readonly #waiting = new Map<Socket, (first: Buffer) => void>();
  #isOpen = false;

  /** Passes each connection on to `accept` once `ready` has resolved. `ready` must not reject. */
  constructor(ready: Promise<void>, accept: (socket: Socket) => void) {
    this.#accept = accept;
    void ready.then(() => this.#open());
  }

  readonly onConnection = (socket: Socket): void => {
    if (this.#isOpen) {
      this.#accept(socket);
      return;
    }
    const onData = (first: Buffer): void => {
      socket.pause();
      socket.unshift(first);
      if (!HTTP2_START.startsWith(first.toString("latin1", 0, HTTP2_START.length))) socket.destroy();
    };
    this.#waiting.set(socket, onData);
    socket.once("data", onData);
    socket.on("error", () => socket.destroy());
    const timer = setTimeout(() => this.#waiting.has(socket) && socket.destroy(), MAX_HOLD_MS).unref();
    socket.once("close", () => {
      clearTimeout(timer);
      this.#waiting.delete(socket);
    });
  };

  /** Disconnects those that still wait. */
  close(): void {
    for (const socket of this.#waiting.keys()) socket.destroy();
  }

  #open(): void {
    this.#isOpen = true;
    const waiting = [...this.#waiting].filter(([socket]) => !socket.destroyed);
    this.#waiting.clear();
    for (const [socket, onData] of waiting) {
      socket.off("data", onData);
      this.#accept(socket);
      socket.resume();
    }
  }
}
