/**
 * One process's end of the network of peers. It accepts connections, and runs a `Dialer` that keeps one open to each
 * peer. Every socket goes through a handshake (session.ts) and then becomes a `Connection`. Two peers may dial each
 * other and so have two connections: each side prefers the one that it dialled for sending.
 */

import { createServer, type Server, Socket } from "node:net";
import type { Duplex } from "node:stream";
import { createServer as createTlsServer, TLSSocket, type Server as TlsServer } from "node:tls";
import { defined } from "@coracle/base";
import { AcceptedSockets } from "./accepted.ts";
import { BUSY_SUFFIX, BusySignal } from "./busy-signal.ts";
import { acceptChannel, type Channel } from "./channel.ts";
import type { Connection } from "./connection.ts";
import { Dialer } from "./dialer.ts";
import { WireError } from "./errors.ts";
import { isPeerId } from "./hello.ts";
import {
  DEFAULT_LIMITS,
  speaksTls,
  type WireHandlers,
  type WireLimits,
  type WireOptions,
  type WirePeer,
} from "./options.ts";
import { runSession, type SessionContext } from "./session.ts";
import { readTls, tlsVersion } from "./tls.ts";
import { sendAtEndOfTurn } from "./turn.ts";

export interface WireEndpoint {
  /** The port listened on; 0 before `start`. */
  readonly port: number;
  /** Resolves once listening; rejects if the address is taken. */
  start(): Promise<void>;
  /** Closes everything. Idempotent. */
  stop(): Promise<void>;
  /** Sets the peers to keep connections to. Connections that other peers opened are kept. */
  setPeers(peers: readonly WirePeer[]): void;
  /** Takes a connection that another listener of the program accepted. `head` is what was already read from it. */
  accept(socket: Duplex, head?: Uint8Array): void;
  /**
   * With the option `busy`: announces that this will be called again within `withinMs`, usually from a timer. If it is
   * not, the event loop counts as busy.
   */
  expectTurn(withinMs: number): void;
  isConnected(peer: string): boolean;
  /**
   * Sends a one-way message; messages arrive in order. Returns false if there is no connection or its buffer is full;
   * nothing was sent then. `true` does not mean that the message arrived.
   */
  send(peer: string, ...parts: Uint8Array[]): boolean;
  /** Sends a request. See WireError for how it may fail. Default timeout 5 s. */
  request(peer: string, method: string, payload: Uint8Array, options?: RequestOptions): Promise<Buffer>;
  /** Sends a stream. Resolves when the peer's handler has taken everything. */
  stream(peer: string, header: Uint8Array, chunks: AsyncIterable<Uint8Array>, signal?: AbortSignal): Promise<void>;
}

export interface RequestOptions {
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
}

const REFUSAL_REPORT_INTERVAL_MS = 60_000;

/** Whether this is not a peer, but a peer's busy-signal thread (`busy-signal.ts`). */
const isBusySignal = (id: string): boolean => id.endsWith(BUSY_SUFFIX);

export function createEndpoint(options: WireOptions): WireEndpoint {
  if (!isPeerId(options.id)) throw new WireError("protocol", `"${options.id}" is not a name for a peer`);
  return new Endpoint(options);
}

class Endpoint implements WireEndpoint {
  readonly #options: WireOptions;
  readonly #limits: WireLimits;
  readonly #dialers = new Map<string, Dialer>();
  /** Open connections per peer. Only the first is used for sending, so that messages stay in order. */
  readonly #connections = new Map<string, Connection[]>();
  readonly #accepted: AcceptedSockets;
  /** The TCP sockets of the TLS listener, which passes them to `accept` only after its own handshake. */
  readonly #tcpSockets = new Set<Duplex>();
  readonly #busySignal: BusySignal | undefined;
  /** When each connected peer last said that it is busy. */
  readonly #busyAt = new Map<string, number>();
  #refusalReportedAt = Number.NEGATIVE_INFINITY;
  #server: Server | TlsServer | undefined;
  #tlsReloadTimer: NodeJS.Timeout | undefined;
  #starting: Promise<void> | undefined;
  #stopping: Promise<void> | undefined;
  #isStopped = false;

  constructor(options: WireOptions) {
    this.#options = options;
    this.#limits = { ...DEFAULT_LIMITS, ...defined(options.limits ?? {}) };
    this.#accepted = new AcceptedSockets(this.#limits);
    this.#busySignal = options.busy && new BusySignal(options, options.busy, (peer) => this.isConnected(peer));
  }

  get port(): number {
    const address = this.#server?.address();
    return typeof address === "object" && address ? address.port : 0;
  }

  start(): Promise<void> {
    this.#starting ??= this.#start();
    return this.#starting;
  }

  async #start(): Promise<void> {
    if (this.#isStopped || this.#options.listen === false) return;
    const server = this.#createServer();
    this.#server = server;
    await new Promise<void>((resolve, reject) => {
      server.once("error", reject);
      server.listen(this.#options.port ?? 0, this.#options.host, () => {
        server.off("error", reject);
        resolve();
      });
    });
    server.on("error", () => {}); // A failed accept, for example for lack of file descriptors, concerns only that connection.
  }

  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  async #stop(): Promise<void> {
    this.#isStopped = true;
    clearInterval(this.#tlsReloadTimer);
    for (const dialer of this.#dialers.values()) dialer.stop();
    const reason = new WireError("closed", "this endpoint was stopped");
    for (const connection of [...this.#connections.values()].flat()) connection.close(reason);
    this.#accepted.destroy();
    for (const socket of this.#tcpSockets) socket.destroy();
    const server = this.#server;
    // A listener can be closed only once it is open. The caller of `start` gets its error.
    if (server?.listening === false) await this.#starting?.catch(() => undefined);
    if (server?.listening) await new Promise<void>((resolve) => server.close(() => resolve()));
    await this.#busySignal?.stop();
  }

  setPeers(peers: readonly WirePeer[]): void {
    if (this.#isStopped) return;
    const wanted = new Map(peers.filter((peer) => peer.id !== this.#options.id).map((peer) => [peer.id, peer]));
    for (const [id, dialer] of this.#dialers) {
      if (wanted.has(id)) continue;
      dialer.stop();
      this.#dialers.delete(id);
    }
    for (const [id, peer] of wanted) {
      const dialer = this.#dialers.get(id);
      if (dialer) dialer.move(peer);
      else this.#dialers.set(id, new Dialer(peer, this.#sessionContext(true, id), this.#options));
    }
    this.#busySignal?.setPeers([...wanted.values()]);
  }

  expectTurn(withinMs: number): void {
    this.#busySignal?.expectTurn(withinMs);
  }

  accept(socket: Duplex, head?: Uint8Array): void {
    if (this.#isStopped) {
      socket.destroy();
      return;
    }
    this.#accepted.add(socket);
    if (speaksTls(this.#options) && !(socket instanceof TLSSocket))
      acceptChannel(socket, head, (channel) => this.#startSession(socket, channel));
    else this.#startSession(socket, { socket, head, speaksTls: false });
  }

  /** `socket` is the accepted socket. The channel's socket may be a TLS one on top of it. */
  #startSession(socket: Duplex, channel: Channel): void {
    const address = socket instanceof Socket ? socket.remoteAddress : undefined;
    const context = this.#sessionContext(false);
    const opened: SessionContext["opened"] = (connection, isProven) => {
      if (this.#accepted.markAsPeer(socket)) context.opened(connection, isProven);
    };
    const closed: SessionContext["closed"] = (reason, connection) => {
      if (!connection) this.#reportRefusal(address, reason);
      context.closed(reason, connection);
    };
    runSession(channel, { ...context, opened, closed }, undefined);
  }

  isConnected(peer: string): boolean {
    return this.#connections.has(peer);
  }

  send(peer: string, ...parts: Uint8Array[]): boolean {
    return this.#connections.get(peer)?.[0]?.send(parts) ?? false;
  }

  async request(peer: string, method: string, payload: Uint8Array, options: RequestOptions = {}): Promise<Buffer> {
    return this.#connection(peer).request(method, payload, options.timeoutMs ?? 5000, options.signal);
  }

  async stream(
    peer: string,
    header: Uint8Array,
    chunks: AsyncIterable<Uint8Array>,
    signal?: AbortSignal,
  ): Promise<void> {
    return this.#connection(peer).stream(header, chunks, signal);
  }

  #connection(peer: string): Connection {
    const connection = this.#connections.get(peer)?.[0];
    if (!connection) throw new WireError("unreachable", `there is no connection to ${peer}`);
    return connection;
  }

  #createServer(): Server | TlsServer {
    const { tls } = this.#options;
    const accept = (socket: Duplex) => this.accept(socket);
    if (!tls) return createServer(accept);
    let version = tlsVersion(tls);
    const server = createTlsServer(
      { ...readTls(tls), requestCert: true, rejectUnauthorized: true, handshakeTimeout: this.#limits.handshakeMs },
      accept,
    );
    server.on("tlsClientError", (_error, socket) => socket.destroy());
    server.on("connection", (socket) => {
      this.#tcpSockets.add(socket);
      socket.once("close", () => this.#tcpSockets.delete(socket));
    });
    const reload = () => {
      try {
        const current = tlsVersion(tls);
        if (current === version) return;
        server.setSecureContext(readTls(tls));
        version = current;
      } catch {
        // The files are being replaced: keep the old certificate until the next check.
      }
    };
    this.#tlsReloadTimer = setInterval(reload, 5000);
    this.#tlsReloadTimer.unref();
    return server;
  }

  #sessionContext(isDialled: boolean, dialledPeer?: string): SessionContext {
    const { protocol, cluster, id, handlers, flush, proof, busy } = this.#options;
    return {
      ownHello: { protocol, cluster, id },
      limits: this.#limits,
      proof,
      handlersOf: (peer) => (isBusySignal(peer) ? this.#busyHandlers : handlers),
      // Busy signals extend a connection's life by at most `maxMs`: a busy peer's connection may also be dead.
      aliveAt: (peer, heardAt) =>
        Math.max(heardAt, Math.min(this.#busyAt.get(peer) ?? 0, heardAt + (busy?.maxMs ?? 0))),
      flushLater: flush === "turn" ? sendAtEndOfTurn : process.nextTick,
      opened: (connection, isProven) => {
        this.#onOpened(connection, isDialled);
        if (isDialled && proof && "dialled" in proof) proof.dialled?.(connection.peer, isProven);
      },
      closed: (reason, connection) => this.#onClosed(reason, connection, dialledPeer),
    };
  }

  readonly #busyHandlers: WireHandlers = {
    request: async (from) => {
      const peer = from.slice(0, -BUSY_SUFFIX.length);
      if (this.isConnected(peer)) this.#busyAt.set(peer, performance.now());
      this.#options.handlers.busy?.(peer);
      return new Uint8Array(0);
    },
  };

  #onOpened(connection: Connection, isDialled: boolean): void {
    if (isBusySignal(connection.peer)) return;
    const open = this.#connections.get(connection.peer) ?? [];
    if (isDialled) open.unshift(connection);
    else open.push(connection);
    this.#connections.set(connection.peer, open);
    this.#busySignal?.update();
    // Called for each new connection, since messages sent over an older one may be lost.
    this.#options.handlers.up?.(connection.peer);
  }

  /** Reports a refused connection, but only now and then, because anyone can cause this as often as they like. */
  #reportRefusal(address: string | undefined, reason: Error): void {
    const now = performance.now();
    if (!(reason instanceof WireError) || reason.code !== "refused") return;
    if (this.#isStopped || now - this.#refusalReportedAt < REFUSAL_REPORT_INTERVAL_MS) return;
    this.#refusalReportedAt = now;
    this.#options.handlers.refused?.(address, reason);
  }

  #onClosed(reason: Error, connection: Connection | undefined, dialledPeer: string | undefined): void {
    const peer = connection?.peer ?? dialledPeer;
    if (this.#isStopped || peer === undefined || isBusySignal(peer)) return;
    const open = (this.#connections.get(peer) ?? []).filter((other) => other !== connection);
    if (open.length > 0) this.#connections.set(peer, open);
    else {
      this.#connections.delete(peer);
      this.#busyAt.delete(peer);
      this.#busySignal?.update();
      this.#options.handlers.down?.(peer, reason);
    }
  }
}
