/**
 * Limits the number of connections. Anybody may open some, since REST needs no password. So at the limit, a new
 * connection evicts the unauthenticated one that has been idle for longest. Authenticated ones are never evicted.
 */
import type { Socket } from "node:net";

export class Connections {
  readonly #max: number;
  readonly #open = new Set<Socket>();
  /** The unauthenticated connections, least recently active first. */
  readonly #unauthenticated = new Set<Socket>();

  constructor(max: number) {
    this.#max = max;
  }

  /** At the limit, closes the new connection itself if all others are authenticated. */
  add(socket: Socket): void {
    const [longestIdle = socket] = this.#unauthenticated;
    if (this.#open.size >= this.#max) this.#end(longestIdle);
    if (socket.destroyed) return;
    this.#open.add(socket);
    this.#unauthenticated.add(socket);
    socket.once("close", () => this.#forget(socket));
  }

  /** Moves an unauthenticated connection to the end of the eviction order. */
  markActive(socket: Socket): void {
    if (this.#unauthenticated.delete(socket)) this.#unauthenticated.add(socket);
  }

  markAuthenticated(socket: Socket): void {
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
