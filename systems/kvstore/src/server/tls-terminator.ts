/**
 * Terminates TLS in front of a listener. One port accepts both plaintext and TLS clients, told apart by their first
 * byte. So clients can move to TLS one by one, and every address that a member announces is right for both kinds.
 *
 * A plaintext client is passed on with its original socket, so its commands have no overhead.
 *
 * Bounds: a connection stays here for at most `timeoutMs`, and the oldest times out early once `maxPending` are
 * waiting. Only a few handshakes begin in each turn of the event loop, since all clients connect at once after a
 * failover.
 */
import { constants } from "node:crypto";
import type { Socket } from "node:net";
import { createServer, type Server, type TLSSocket } from "node:tls";
import type { Logger } from "@coracle/pod";
import type { TlsCredentials } from "@coracle/pod/tls-files";
import { type TlsSettings, tlsPolicyOf } from "../tls/policy.ts";
import { ServerCertificate } from "../tls/server-certificate.ts";
import { MIN_COUNTED_BYTES } from "./output-budget.ts";
import { rejectConnection } from "./sockets.ts";

export interface HandshakeLimits {
  readonly timeoutMs: number;
  readonly maxPending: number;
}

const DEFAULT_LIMITS: HandshakeLimits = { timeoutMs: 10_000, maxPending: 2048 };
/** A handshake takes milliseconds of CPU time. */
const HANDSHAKES_PER_TURN = 8;
/** The type of TLS' first record (RFC 8446, 5.1). No request of Redis begins with this byte. */
const HANDSHAKE_RECORD = 0x16;
const WARN_EVERY_MS = 10_000;

const ONLY_TLS = "ERR this server takes only TLS connections: use rediss://, or --tls";

type SocketHandler = (socket: Socket) => void;

interface PendingHandshake {
  readonly socket: Socket;
  readonly accept: SocketHandler;
  readonly deadline: NodeJS.Timeout;
  hasSentData: boolean;
}

/** Undefined if the settings have no TLS. Throws `bad-config`. The caller must stop the terminator's `certificate`. */
export function openTlsTerminator(
  settings: TlsSettings,
  logger: Pick<Logger, "info" | "warn">,
): TlsTerminator | undefined {
  const policy = tlsPolicyOf(settings);
  return policy && new TlsTerminator(new ServerCertificate(policy, logger), logger);
}

export class TlsTerminator {
  readonly certificate: ServerCertificate;
  /** Connections that were refused here, or whose handshake failed. */
  refusals = 0;
  readonly #logger: Pick<Logger, "warn">;
  readonly #limits: HandshakeLimits;
  /** By the addresses of both ends, which a TLS socket shares with the socket below it. The oldest comes first. */
  readonly #pending = new Map<string, PendingHandshake>();
  /** Sockets whose handshake has yet to begin. */
  readonly #queue = new Set<Socket>();
  /** Destroying a refused socket also raises a handshake error, which must not count as a second refusal. */
  readonly #refused = new WeakSet<Socket>();
  #isScheduled = false;
  #server: { readonly credentials: TlsCredentials; readonly tls: Server } | undefined;
  #warnedAt = Number.NEGATIVE_INFINITY;

  constructor(certificate: ServerCertificate, logger: Pick<Logger, "warn">, limits: Partial<HandshakeLimits> = {}) {
    this.certificate = certificate;
    this.#logger = logger;
    this.#limits = { ...DEFAULT_LIMITS, ...limits };
  }

  /** Calls `accept` with the socket itself or with a TLS socket on top of it, unless the client is refused. */
  admit(socket: Socket, accept: SocketHandler): void {
    if (!this.certificate.credentials) {
      accept(socket);
      return;
    }
    const id = idOf(socket);
    const [oldest] = this.#pending.keys();
    if (oldest !== undefined && this.#pending.size >= this.#limits.maxPending)
      this.#expire(oldest, "too many handshakes were under way");
    // The connection before this one may have had the same addresses, and its end may not have been reported yet.
    this.#removePending(id)?.socket.destroy();
    const deadline = setTimeout(() => this.#expire(id, "its handshake took too long"), this.#limits.timeoutMs).unref();
    const pending: PendingHandshake = { socket, accept, deadline, hasSentData: false };
    this.#pending.set(id, pending);
    const isPending = (): boolean => this.#pending.get(id) === pending;
    socket.on("error", () => socket.destroy());
    socket.once("end", () => isPending() && socket.destroy());
    socket.once("close", () => isPending() && this.#removePending(id));
    socket.once("data", (first: Buffer) => isPending() && this.#detectProtocol(id, pending, first));
  }

  /** Closes the pending connections that would be passed to `accept`. */
  drop(accept: SocketHandler): void {
    for (const [id, pending] of this.#pending) if (pending.accept === accept) this.#removePending(id)?.socket.destroy();
  }

  #removePending(id: string): PendingHandshake | undefined {
    const pending = this.#pending.get(id);
    if (!pending) return undefined;
    this.#pending.delete(id);
    this.#queue.delete(pending.socket);
    clearTimeout(pending.deadline);
    return pending;
  }

  /** Pooled connections may stay silent for long, so a silent client counts as plaintext unless TLS is required. */
  #expire(id: string, reason: string): void {
    const { socket, accept, hasSentData } = this.#removePending(id) as PendingHandshake;
    if (!hasSentData && !this.certificate.policy.isRequired) accept(socket);
    else this.#refuse(socket, reason);
  }

  #detectProtocol(id: string, pending: PendingHandshake, first: Buffer): void {
    const { socket, accept } = pending;
    pending.hasSentData = true;
    if (first[0] === HANDSHAKE_RECORD) {
      socket.pause().unshift(first);
      this.#queue.add(socket);
      this.#schedule();
      return;
    }
    this.#removePending(id);
    if (this.certificate.policy.isRequired) this.#refuse(socket, "it speaks no TLS", ONLY_TLS);
    else {
      accept(socket);
      socket.emit("data", first);
    }
  }

  #schedule(): void {
    if (this.#isScheduled || this.#queue.size === 0) return;
    this.#isScheduled = true;
    setImmediate(() => {
      this.#isScheduled = false;
      let begun = 0;
      for (const socket of this.#queue) {
        if (begun++ === HANDSHAKES_PER_TURN) break;
        this.#queue.delete(socket);
        if (!socket.destroyed) this.#tlsServer().emit("connection", socket);
      }
      this.#schedule();
    });
  }

  /** A TLS server that only does handshakes. It is replaced when the certificate changes, which ends resumption. */
  #tlsServer(): Server {
    const credentials = this.certificate.credentials as TlsCredentials;
    if (this.#server?.credentials === credentials) return this.#server.tls;
    const requestCert = credentials.ca !== undefined;
    const tls = createServer({
      ...credentials,
      minVersion: "TLSv1.2",
      requestCert,
      // `#onHandshakeDone` checks the certificate, and can tell the client what is wrong with it.
      rejectUnauthorized: false,
      // No session tickets: resumption would skip the check of the client's certificate, even once it has expired.
      secureOptions: requestCert ? constants.SSL_OP_NO_TICKET : 0,
      // TLS writes never complete at once. This mark ensures a `drain` event after each that `OutputBudget` counts.
      highWaterMark: MIN_COUNTED_BYTES,
    });
    tls.on("secureConnection", (socket) => this.#onHandshakeDone(socket));
    tls.on("tlsClientError", (error: Error & { reason?: string }, socket) =>
      this.#refuse(socket, error.reason ?? error.message),
    );
    this.#server = { credentials, tls };
    return tls;
  }

  #onHandshakeDone(socket: TLSSocket): void {
    socket.on("error", () => socket.destroy());
    socket.disableRenegotiation();
    const pending = this.#removePending(idOf(socket));
    const problem = this.#certificateProblem(socket);
    if (!pending) socket.destroy();
    else if (problem !== undefined) this.#refuse(socket, problem, `ERR ${problem}`);
    else pending.accept(socket);
  }

  #certificateProblem(socket: TLSSocket): string | undefined {
    if (socket.getPeerX509Certificate() === undefined)
      return this.certificate.policy.needsClientCertificate ? "a client certificate is required" : undefined;
    return socket.authorized ? undefined : `the client certificate is not accepted: ${socket.authorizationError}`;
  }

  #refuse(socket: Socket, reason: string, reply?: string): void {
    // A closed TLS socket has no remote address any more, but its underlying TCP socket does.
    const tcpSocket = (socket as { _parent?: Socket })._parent ?? socket;
    if (this.#refused.has(tcpSocket)) return;
    this.#refused.add(tcpSocket);
    this.refusals++;
    if (performance.now() - this.#warnedAt >= WARN_EVERY_MS) {
      this.#warnedAt = performance.now();
      const facts = { client: tcpSocket.remoteAddress, reason, sinceStart: this.refusals };
      this.#logger.warn("TLS for clients: a connection was refused", facts);
    }
    if (reply === undefined) socket.destroy();
    else rejectConnection(socket, reply);
  }
}

const idOf = (socket: Socket): string =>
  `${socket.remoteAddress}:${socket.remotePort} ${socket.localAddress}:${socket.localPort}`;
