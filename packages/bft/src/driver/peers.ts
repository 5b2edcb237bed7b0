/**
 * Connections to other nodes: dials those in `peers`, and accepts any node that proves its id. Consensus messages
 * travel as one-way messages. The application's broadcasts, lists of peers and state sync use requests.
 */
import { createEndpoint, type WireEndpoint, WireError, type WirePeer } from "@coracle/wire";
import type { Message, Status } from "../core/types.ts";
import { BftError } from "../errors.ts";
import type { BftOptions, Settings } from "../options.ts";
import type { Application } from "../types.ts";
import { BroadcastBatcher, decodeBatch } from "./broadcast.ts";
import { decodeMessage, encodeMessage } from "./codec.ts";
import { identityOf, nodeIdOf } from "./keys.ts";
import { PeerLists } from "./peer-lists.ts";
import { StatusFilter } from "./status-filter.ts";

export const PROTOCOL = "bft/1";
/** The wire methods for `broadcast`, and for a node's list of peers. Earlier versions refuse the second. */
const BROADCAST = "tell";
const PEER_LIST = "peers";
const EMPTY = new Uint8Array(0);

export class Peers {
  readonly #endpoint: WireEndpoint;
  readonly #dialled: readonly WirePeer[];
  /** Connected peers, each with the height of the last block that it reports. */
  readonly #connected = new Map<string, number>();
  /** Peers in `#dialled` whose address refused the last connection. */
  readonly #down = new Set<string>();
  readonly #batcher = new BroadcastBatcher((batch) => this.#notifyAll(BROADCAST, batch));
  readonly #peerLists = new PeerLists();
  readonly #statusFilter = new StatusFilter();

  constructor(
    { genesis, nodeKey, listen, tls, peers = [], logger, application, connections }: Settings,
    onMessage: (from: string, message: Message, sizeBytes: number) => void,
    onRequest: (from: string, method: string, payload: Buffer) => Promise<Uint8Array>,
  ) {
    this.#dialled = otherPeers({ peers, nodeKey });
    this.#endpoint = createEndpoint({
      protocol: PROTOCOL,
      cluster: genesis.chainId,
      id: nodeIdOf(nodeKey.publicKey),
      ...listen,
      tls,
      proof: identityOf(nodeKey),
      limits: connections,
      handlers: {
        message: (from, bytes) => {
          const message = decodeMessage(bytes);
          if (message.type === "status") this.#onStatus(from, message);
          onMessage(from, message, bytes.length);
        },
        request: async (from, method, payload) => {
          if (method === BROADCAST) await this.#onBroadcast(from, payload, application);
          else if (method === PEER_LIST) this.#peerLists.onList(from, payload);
          else return onRequest(from, method, payload);
          return EMPTY;
        },
        up: (peer) => {
          this.#down.delete(peer);
          this.#onConnectionChange(peer);
          if (!this.#connected.has(peer)) this.#connected.set(peer, 0);
          logger.info({ peer, address: this.#addressOf(peer) }, "peer connected");
        },
        down: (peer, reason) => {
          if (isRefusal(reason)) this.#down.add(peer);
          else this.#down.delete(peer);
          if (!this.#connected.delete(peer)) return;
          this.#onConnectionChange(peer);
          logger.warn({ peer, address: this.#addressOf(peer), reason: reason.message }, "peer lost");
        },
        refused: (address, reason) => logger.warn({ address, reason: reason.message }, "peer refused"),
      },
    });
  }

  #onStatus(from: string, status: Status): void {
    this.#connected.set(from, status.height - 1);
    this.#statusFilter.onReceived(from, status);
  }

  #onBroadcast(from: string, batch: Buffer, application: Application): Promise<void> {
    const receive = application.onBroadcast ?? application.told; // Former name
    const context = { needsRelay: !this.#peerLists.reachesAll(from, this.connected) };
    return decodeBatch(batch, (item) => receive?.call(application, item, context));
  }

  #onConnectionChange(peer: string): void {
    this.#peerLists.onConnectionChange(peer);
    this.#statusFilter.forget(peer);
  }

  get port(): number {
    return this.#endpoint.port;
  }

  get connected(): readonly string[] {
    return [...this.#connected.keys()];
  }

  /** No peer is connected, and every dialled address refuses. So the peers are down, and this node is not cut off. */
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

  stream(to: string, header: Uint8Array, chunks: AsyncIterable<Uint8Array>, signal?: AbortSignal): Promise<void> {
    return this.#endpoint.stream(to, header, chunks, signal);
  }

  /** Sends data to the applications of all connected peers. Peers that are away or busy miss it. */
  broadcast(data: Uint8Array): void {
    this.#batcher.add(data);
  }

  /** Sends to `to`, or to all connected peers. Returns false if one did not get it; that peer will catch up later. */
  send(to: string | undefined, message: Message): boolean {
    const targets = to === undefined ? this.connected : [to];
    if (message.type === "status") return this.#sendStatus(targets, message);
    const bytes = encodeMessage(message);
    return targets.map((peer) => this.#endpoint.send(peer, bytes)).every(Boolean);
  }

  #sendStatus(targets: readonly string[], status: Status): boolean {
    const recipients = targets.filter((peer) => this.#statusFilter.isNeeded(peer, status));
    if (recipients.length === 0) return true;
    const bytes = encodeMessage(status);
    const reached = recipients.filter((peer) => this.#endpoint.send(peer, bytes));
    for (const peer of reached) this.#statusFilter.onSent(peer, status);
    return reached.length === recipients.length;
  }

  /** Call this once per tick. */
  sharePeerList(): void {
    const list = this.#peerLists.listToSend(this.connected);
    if (list) this.#notifyAll(PEER_LIST, list);
  }

  /** Sends a request to all connected peers, and ignores their answers. */
  #notifyAll(method: string, payload: Uint8Array): void {
    for (const peer of this.connected) this.#endpoint.request(peer, method, payload).catch(() => {});
  }
}

/** Skips this node itself, so that all validators can use the same list. */
export const otherPeers = ({ peers = [], nodeKey }: Pick<BftOptions, "peers" | "nodeKey">): readonly WirePeer[] =>
  peers.map(parsePeer).filter(({ id }) => id !== nodeIdOf(nodeKey.publicKey));

/** Connects to the peers without listening, for a node that takes no part in consensus yet. */
export function dialPeers(
  options: Pick<BftOptions, "peers" | "nodeKey" | "tls"> & { readonly genesis: { readonly chainId: string } },
  handlers: Parameters<typeof createEndpoint>[0]["handlers"],
): WireEndpoint {
  const { genesis, nodeKey, tls } = options;
  const [id, proof, peers] = [nodeIdOf(nodeKey.publicKey), identityOf(nodeKey), otherPeers(options)];
  const endpoint = createEndpoint({
    protocol: PROTOCOL,
    cluster: genesis.chainId,
    id,
    listen: false,
    tls,
    proof,
    handlers,
  });
  endpoint.setPeers(peers);
  return endpoint;
}

/** Whether the peer is down rather than cut off. In a network failure, attempts time out or find no route. */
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
