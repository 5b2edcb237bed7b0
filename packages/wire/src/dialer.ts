/** Keeps a connection to one peer. Reconnects with jittered exponential backoff, resolving the address each time. */
import { connect } from "node:net";
import type { Duplex } from "node:stream";
import { connect as connectTls, TLSSocket } from "node:tls";
import { messageOf } from "@coracle/base";
import { type Channel, dialChannel } from "./channel.ts";
import type { Connection } from "./connection.ts";
import { WireError } from "./errors.ts";
import { speaksTls, type WireLimits, type WireOptions, type WirePeer } from "./options.ts";
import { runSession, type SessionContext } from "./session.ts";
import { readTls } from "./tls.ts";

export class Dialer {
  readonly #context: SessionContext;
  readonly #limits: WireLimits;
  readonly #connect: (peer: WirePeer, signal: AbortSignal) => Duplex | Promise<Duplex>;
  readonly #speaksTls: boolean;
  readonly #random: () => number;
  #peer: WirePeer;
  #socket: Duplex | undefined;
  #attempt = new AbortController();
  #retry: NodeJS.Timeout | undefined;
  #timeout: NodeJS.Timeout | undefined;
  #failures = 0;
  #isStopped = false;

  constructor(
    peer: WirePeer,
    context: SessionContext,
    options: Pick<WireOptions, "connect" | "tls" | "proof" | "random">,
  ) {
    this.#peer = peer;
    this.#connect = options.connect ?? ((to) => dial(to, options.tls));
    this.#speaksTls = speaksTls(options);
    this.#random = options.random ?? Math.random;
    this.#limits = context.limits;
    this.#context = {
      ...context,
      opened: (connection, isProven) => {
        this.#failures = 0;
        context.opened(connection, isProven);
      },
      closed: (reason, connection) => this.#closed(reason, connection, context),
    };
    this.#dial();
  }

  /** Sets a new address for the next attempt. If there is no connection, that attempt is made at once. */
  move(peer: WirePeer): void {
    if (peer.host === this.#peer.host && peer.port === this.#peer.port) return;
    this.#peer = peer;
    if (this.#retry) this.#dial();
  }

  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#retry);
    clearTimeout(this.#timeout);
    this.#attempt.abort(new WireError("closed", "the peer is no longer wanted"));
    this.#socket?.destroy();
  }

  #dial(): void {
    clearTimeout(this.#retry);
    this.#retry = undefined;
    this.#open(this.#startAttempt()).then(this.#run, this.#failed);
  }

  /**
   * Connects with TLS, and again without it if the peer does not answer in TLS: it may be a member that does not
   * support it. A member that does refuses a plain channel.
   */
  async #open(signal: AbortSignal): Promise<Channel> {
    const socket = await this.#connect(this.#peer, signal);
    if (!this.#speaksTls || socket instanceof TLSSocket) return { socket, speaksTls: false };
    const channel = await dialChannel(socket, signal);
    return channel ?? { socket: await this.#connect(this.#peer, signal), speaksTls: true };
  }

  /** Starts the time limit for making a connection, which is as long as that for a handshake. */
  #startAttempt(): AbortSignal {
    const attempt = new AbortController();
    this.#attempt = attempt;
    const giveUp = (): void => attempt.abort(new WireError("unreachable", "no connection was made in time"));
    this.#timeout = setTimeout(giveUp, this.#limits.handshakeMs);
    this.#timeout.unref();
    return attempt.signal;
  }

  readonly #run = (channel: Channel): void => {
    clearTimeout(this.#timeout);
    this.#socket = channel.socket;
    if (this.#isStopped) channel.socket.destroy();
    else runSession(channel, this.#context, this.#peer.id);
  };

  readonly #failed = (error: unknown): void => {
    clearTimeout(this.#timeout);
    if (this.#isStopped) return;
    const message = messageOf(error);
    this.#context.closed(new WireError("unreachable", message, { cause: error }), undefined);
  };

  #closed(reason: Error, connection: Connection | undefined, context: SessionContext): void {
    context.closed(reason, connection);
    if (this.#isStopped || this.#retry) return;
    const pauseMs = Math.min(this.#limits.retryMaxMs, this.#limits.retryMinMs * 2 ** Math.min(this.#failures++, 16));
    this.#retry = setTimeout(() => this.#dial(), pauseMs * (0.5 + this.#random() / 2));
    this.#retry.unref();
  }
}

function dial({ host, port }: WirePeer, tls: WireOptions["tls"]): Duplex {
  if (!tls) return connect({ host, port });
  return connectTls({ host, port, ...readTls(tls), checkServerIdentity: () => undefined });
}
