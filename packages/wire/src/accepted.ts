/**
 * Tracks inbound sockets. Anyone can open one, so sockets that have not finished the handshake have their own limits in
 * number and time, and can't keep members out.
 */
import type { Duplex } from "node:stream";
import type { WireLimits } from "./options.ts";

type Limits = Pick<WireLimits, "maxConnections" | "maxHandshakes" | "handshakeMs">;

export class AcceptedSockets {
  readonly #limits: Limits;
  readonly #peers = new Set<Duplex>();
  /** Sockets before the end of the handshake, oldest first. Each has a timer that closes it if it takes too long. */
  readonly #handshaking = new Map<Duplex, NodeJS.Timeout>();

  constructor(limits: Limits) {
    this.#limits = limits;
  }

  /** Adds a socket. If there are too many that have not finished the handshake, closes the oldest of them. */
  add(socket: Duplex): void {
    const [oldest] = this.#handshaking.keys();
    if (oldest && this.#handshaking.size >= this.#limits.maxHandshakes) {
      this.#endHandshake(oldest);
      oldest.destroy();
    }
    this.#handshaking.set(
      socket,
      setTimeout(() => socket.destroy(), this.#limits.handshakeMs),
    );
    socket.once("close", () => {
      this.#endHandshake(socket);
      this.#peers.delete(socket);
    });
  }

  /**
   * Call this when a socket has finished the handshake. Returns false if there are too many connections; the socket is
   * then destroyed.
   */
  markAsPeer(socket: Duplex): boolean {
    this.#endHandshake(socket);
    if (this.#peers.size >= this.#limits.maxConnections) {
      socket.destroy();
      return false;
    }
    this.#peers.add(socket);
    return true;
  }

  #endHandshake(socket: Duplex): void {
    clearTimeout(this.#handshaking.get(socket));
    this.#handshaking.delete(socket);
  }

  destroy(): void {
    for (const socket of [...this.#handshaking.keys(), ...this.#peers]) socket.destroy();
  }
}
