/** Opens, reads and closes the connections to peers. Passes each decoded message to `onMessage`. */
import type { Logger } from "@coracle/pod";
import { messageOf } from "../errors.ts";
import type { NetClock } from "./clock.ts";
import { P2pError } from "./errors.ts";
import type { Target } from "./net/dialer.ts";
import type { Transport } from "./net/transport.ts";
import { Peer } from "./peer.ts";
import type { PermissionsOf } from "./permissions.ts";
import type { ConnectionKind } from "./types.ts";
import type { Protocol } from "./wire/channel.ts";
import type { Frame } from "./wire/frame.ts";
import { decodeMessage } from "./wire/messages.ts";
import type { Message } from "./wire/types.ts";

export interface ConnectionsOptions {
  readonly magic: Buffer;
  readonly clock: NetClock;
  readonly logger: Logger;
  readonly maxQueueBytes: number;
  readonly permissions: PermissionsOf;
  /** The peer's next message is read only once this has resolved. */
  onMessage(peer: Peer, message: Message): Promise<void>;
  /** Reading or handling a message failed. The connection is closed afterwards, unless the message could be ignored. */
  onError(peer: Peer, error: unknown): void;
  /** The peer is gone and no longer among `peers`. */
  onGone(peer: Peer): void;
}

export class Connections {
  readonly peers = new Map<number, Peer>();
  readonly #options: ConnectionsOptions;
  readonly #running = new Set<Promise<void>>();
  #nextId = 0;
  #bytesSent = 0;
  #bytesReceived = 0;

  constructor(options: ConnectionsOptions) {
    this.#options = options;
  }

  get bytesSent(): number {
    return this.#bytesSent;
  }

  get bytesReceived(): number {
    return this.#bytesReceived;
  }

  /** Whether the node that listens at this address is connected. `host` must be numeric. */
  isConnected(host: string, port: number): boolean {
    return [...this.peers.values()].some(({ target, transport, version, isReady }) => {
      if (target) return target.port === port && (target.host === host || transport.host === host);
      // An inbound peer counts only if the address that it claims is the one it comes from.
      const sender = version?.sender;
      return isReady && transport.host === host && sender?.host === host && sender.port === port;
    });
  }

  open(
    transport: Transport,
    protocol: Protocol,
    target?: Target,
    { isManual = false, kind = "full" }: { readonly isManual?: boolean; readonly kind?: ConnectionKind } = {},
  ): Peer {
    const { magic, clock, maxQueueBytes } = this.#options;
    const permissions = this.#options.permissions(transport.host, target === undefined);
    const onSent = (bytes: number): void => {
      this.#bytesSent += bytes;
    };
    const id = this.#nextId++;
    const peer = new Peer({
      id,
      transport,
      target,
      isManual,
      kind,
      permissions,
      protocol,
      magic,
      clock,
      onSent,
      maxQueueBytes,
    });
    this.peers.set(peer.id, peer);
    this.#options.logger.debug("connection opened", { id, peer: peer.address });
    const run = this.#serve(peer).finally(() => this.#running.delete(run));
    this.#running.add(run);
    return peer;
  }

  /** Returns false if there is no such peer. */
  sendTo(id: number, command: string, payload: Buffer): boolean {
    const peer = this.peers.get(id);
    peer?.sendRaw(command, payload);
    return peer !== undefined;
  }

  disconnect(peer: Peer, reason: string): void {
    if (peer.isClosed) return;
    peer.isClosed = true;
    const { logger } = this.#options;
    if (peer.hasVerack) logger.info("peer disconnected", { peer: peer.address, reason, id: peer.id });
    else logger.debug("peer not taken", { peer: peer.address, reason, id: peer.id });
    peer.transport.close();
  }

  /** Closes all connections. Resolves once no handler is running any more. */
  async close(reason: string): Promise<void> {
    for (const peer of this.peers.values()) this.disconnect(peer, reason);
    await Promise.all(this.#running);
  }

  /** Never rejects. */
  async #serve(peer: Peer): Promise<void> {
    try {
      await this.#read(peer);
    } catch (error) {
      if (!peer.isClosed) this.#options.onError(peer, error);
      this.disconnect(peer, messageOf(error));
    }
    this.disconnect(peer, "it hung up");
    this.peers.delete(peer.id);
    this.#options.onGone(peer);
  }

  /**
   * Undefined if this node does not understand the message. The sender may speak a later version of the protocol, so
   * the connection must stay open: otherwise the two nodes could never exchange anything.
   */
  #decode(peer: Peer, frame: Frame): Message | undefined {
    const { command, payload, fault } = frame;
    try {
      if (fault !== undefined) throw new P2pError("malformed", fault);
      this.#options.logger.debug("message received", { command, bytes: payload.length, peer: peer.id });
      return decodeMessage(frame);
    } catch (error) {
      if (!(error instanceof P2pError) || error.code !== "malformed") throw error;
      this.#options.onError(peer, error);
      return undefined;
    }
  }

  async #read(peer: Peer): Promise<void> {
    for await (const chunk of peer.transport.chunks) {
      this.#bytesReceived += chunk.length;
      peer.bytesReceived += chunk.length;
      peer.lastReceivedAt = this.#options.clock.wall();
      for (const frame of peer.channel.receive(chunk)) {
        peer.receivedByType.add(frame.command, peer.channel.bytesOf(frame));
        const message = this.#decode(peer, frame);
        if (message !== undefined) await this.#options.onMessage(peer, message);
        if (peer.isClosed) return;
      }
    }
  }
}
