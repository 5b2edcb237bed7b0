/**
 * Limits the number of connections. Anybody may open some, since REST needs no password. So at the limit, a new
 * connection evicts the unauthenticated one that has been idle for longest. Authenticated ones are never evicted.
 */
import type { Socket } from "node:net";

export class Connections {
  readonly #max: number;
  readonly #open = new Set<Socket>();
  /** Those without a password, the longest silent first. */
  readonly #unauthenticated = new Set<Socket>();

  constructor(max: number) {
    this.#max = max;
  }

  /** Closes the new connection if only those with a password are connected. */
  add(socket: Socket): void {
    const [silent = socket] = this.#unauthenticated;
    if (this.#open.size >= this.#max) this.#end(silent);
    if (socket.destroyed) return;
    this.#open.add(socket);
    this.#unauthenticated.add(socket);
    socket.once("close", () => this.#forget(socket));
  }

  /** An unauthenticated client sends a request. */
  heard(socket: Socket): void {
    if (this.#unauthenticated.delete(socket)) this.#unauthenticated.add(socket);
  }

  /** Somebody has shown a password. */
  trust(socket: Socket): void {
    this.#unauthenticated.delete(socket);
  }

  #end(socket: Socket): void {
    this.#forget(socket);
    socket.destroy();
  }

  #forget(socket: Socket): void {
    this.#open.delete(socket);
    this.#unauthenticated.delete(socket);
  }
}
