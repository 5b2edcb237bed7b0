/**
 * A server's listening ports, and what a connection's way there says about its client.
 *
 * Clients outside the cluster have a port of their own, as with Kafka's listeners. They must be told other addresses,
 * and their source does not give them away, since a load balancer or a node may have replaced it.
 */
import { createServer, type Server, type ServerOpts, type Socket } from "node:net";
import { TLSSocket } from "node:tls";
import { type SourceCheck, trustedNetworks } from "@coracle/pod";
import { listen } from "./sockets.ts";

export interface ListenerOptions {
  /** Who is served without a password. Default: private networks. */
  readonly isTrusted?: SourceCheck | undefined;
  /** 0 selects a free port. Default: there is none. */
  readonly externalPort?: number | undefined;
}

export interface Origin {
  /** It has come to the external port. */
  readonly isExternal: boolean;
  /** It may do without a password where none is set. */
  readonly isTrusted: boolean;
}

export class Listeners {
  externalPort: number | undefined;
  readonly #isTrusted: SourceCheck;
  readonly #main: Server;
  readonly #external: Server;

  constructor(options: ListenerOptions, socketOptions: ServerOpts, onSocket: (socket: Socket) => void) {
    this.externalPort = options.externalPort;
    this.#isTrusted = options.isTrusted ?? trustedNetworks();
    this.#main = createServer(socketOptions, onSocket);
    this.#external = createServer(socketOptions, onSocket);
  }

  /** Resolves with the main port. */
  async listen(host: string, port: number): Promise<number> {
    try {
      if (this.externalPort !== undefined) this.externalPort = await listen(this.#external, host, this.externalPort);
      return await listen(this.#main, host, port);
    } catch (error) {
      void this.close();
      throw error;
    }
  }

  originOf(socket: Socket): Origin {
    const isExternal = this.externalPort !== undefined && socket.localPort === this.externalPort;
    return { isExternal, isTrusted: (!isExternal && this.#isTrusted(socket)) || hasVerifiedCertificate(socket) };
  }

  /** Accepts no more connections at once, and resolves when all have ended. */
  async close(): Promise<void> {
    await Promise.all([this.#main, this.#external].map((server) => new Promise((resolve) => server.close(resolve))));
  }
}

const hasVerifiedCertificate = (socket: Socket): boolean =>
  socket instanceof TLSSocket && socket.authorized && socket.getPeerX509Certificate() !== undefined;
