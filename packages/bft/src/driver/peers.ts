/** Connections to other nodes: dials those in `peers`, and accepts any node that proves its id. */
import { createEndpoint, type WireEndpoint, WireError, type WirePeer } from "@coracle/wire";
import type { Message } from "../core/types.ts";
import { BftError } from "../errors.ts";
import type { Settings } from "../options.ts";
import { BroadcastBatcher, decodeBatch } from "./broadcast.ts";
import { decodeMessage, encodeMessage } from "./codec.ts";
import { identityOf, nodeIdOf } from "./keys.ts";

export const PROTOCOL = "bft/1";
/** The wire method that `broadcast` uses. */
const BROADCAST = "tell";

export class Peers {
  readonly #endpoint: WireEndpoint;
  readonly #dialled: readonly WirePeer[];
  /** Connected peers, each with the height of the last block that it reports. */
  readonly #connected = new Map<string, number>();
  /** Peers in `#dialled` whose address refused the last connection. */
  readonly #down = new Set<string>();
  readonly #batcher = new BroadcastBatcher((batch) => {
    for (const peer of this.connected) this.#endpoint.request(peer, BROADCAST, batch).catch(() => {});
  });

  constructor(
    { genesis, nodeKey, listen, tls, peers = [], logger, application, connections }: Settings,
    onMessage: (from: string, message: Message, sizeBytes: number) => void,
    onRequest: (from: string, method: string, payload: Buffer) => Promise<Uint8Array>,
  ) {
    const ownId = nodeIdOf(nodeKey.publicKey);
    // Skip this node itself, so that all validators can use the same list.
    this.#dialled = peers.map(parsePeer).filter(({ id }) => id !== ownId);
    this.#endpoint = createEndpoint({
      protocol: PROTOCOL,
      cluster: genesis.chainId,
      id: ownId,
      ...listen,
      tls,
      proof: identityOf(nodeKey),
      limits: connections,
      handlers: {
        message: (from, bytes) => {
          const message = decodeMessage(bytes);
          if (message.type === "status") this.#connected.set(from, message.height - 1);
          onMessage(from, message, bytes.length);
        },
        request: async (from, method, payload) => {
          if (method !== BROADCAST) return onRequest(from, method, payload);
          const receive = application.onBroadcast ?? application.told; // Former name
          await decodeBatch(payload, (item) => receive?.call(application, item));
          return new Uint8Array(0);
        },
        up: (peer) => {
          this.#down.delete(peer);
          if (!this.#connected.has(peer)) this.#connected.set(peer, 0);
          logger.info({ peer, address: this.#addressOf(peer) }, "peer connected");
        },
        down: (peer, reason) => {
          if (isRefusal(reason)) this.#down.add(peer);
          else this.#down.delete(peer);
          if (this.#connected.delete(peer))
            logger.warn({ peer, address: this.#addressOf(peer), reason: reason.message }, "peer lost");
        },
        refused: (address, reason) => logger.warn({ address, reason: reason.message }, "peer refused"),
      },
    });
  }

  get port(): number {
    return this.#endpoint.port;
  }

  get connected(): readonly string[] {
    return [...this.#connected.keys()];
  }

  /**
   * No peer is connected, and nobody listens at any of the dialled addresses. So the others are down, and this node is
   * not cut off.
   */
  get areDown(): boolean {
    return (
      this.#connected.size === 0 && this.#dialled.length > 0 && this.#dialled.every(({ id }) => this.#down.has(id))
    );
  }

  get heights(): ReadonlyMap<string, number> {
    return this.#connected;
  }

  /** Undefined for a peer that connected to this node. */
  #addressOf(peer: string): string | undefined {
    const dialled = this.#dialled.find(({ id }) => id === peer);
    return dialled && `${dialled.host}:${dialled.port}`;
  }

  async start(): Promise<void> {
    await this.#endpoint.start();
    this.#endpoint.setPeers(this.#dialled);
  }

  stop(): Promise<void> {
    return this.#endpoint.stop();
  }

  stream(to: string, header: Uint8Array, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    return this.#endpoint.stream(to, header, chunks);
  }

  /** Sends data to the applications of all connected peers. Peers that are away or busy miss it. */
  broadcast(data: Uint8Array): void {
    this.#batcher.add(data);
  }

  /**
   * Sends a message, to every connected peer if `to` is undefined. Returns false if one did not take it; that peer will
   * ask for what it lacks.
   */
  send(to: string | undefined, message: Message): boolean {
    const bytes = encodeMessage(message);
    const targets = to === undefined ? this.connected : [to];
    return targets.map((peer) => this.#endpoint.send(peer, bytes)).every(Boolean);
  }
}

/**
 * Whether the address was reachable but refused the connection. If the network fails instead, attempts time out or find
 * no route.
 */
function isRefusal(reason: Error): boolean {
  if (!(reason instanceof WireError) || reason.code !== "unreachable") return false;
  const { code } = (reason.cause ?? {}) as { readonly code?: unknown };
  return code === undefined || code === "ECONNREFUSED" || code === "ECONNRESET" || code === "ENOTFOUND";
}

/** Parses `id@host:port`, with IPv6 addresses in brackets. Throws BftError `invalid`. */
export function parsePeer(text: string): WirePeer {
  const [, id, bracketed, plain, port] = /^([0-9a-f]{40})@(?:\[([^\]]+)\]|([^:@[\]]+)):(\d{1,5})$/.exec(text) ?? [];
  const host = bracketed ?? plain;
  if (!id || !host || Number(port) > 65535)
    throw new BftError("invalid", `"${text}" is not a peer: write id@host:port, the id in 40 hex digits`);
  return { id, host, port: Number(port) };
}
