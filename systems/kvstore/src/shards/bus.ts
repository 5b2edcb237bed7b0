/**
 * The cluster bus: connects the members of all shards, over `@coracle/wire`. A message is its topic's length (8 bit),
 * the topic, and the body.
 */
import type { Logger } from "@coracle/pod";
import { createEndpoint, type WireEndpoint, type WireOptions } from "@coracle/wire";
import { KvStoreError, messageOf } from "../errors.ts";
import type { ShardGroup } from "./topology.ts";
import type { ClusterBus } from "./types.ts";

export interface BusOptions extends Pick<WireOptions, "id" | "host" | "port" | "proof" | "tls"> {
  readonly maxMessageBytes: number;
  readonly logger: Pick<Logger, "warn">;
}

/** Every other member opens one connection. */
const MAX_CONNECTIONS = 4096;

type Listener = Parameters<ClusterBus["onMessage"]>[1];
type Handler = Parameters<ClusterBus["onRequest"]>[1];

export class WireBus implements ClusterBus {
  /** Called for each new connection to a member. */
  onConnected: ((member: string) => void) | undefined;
  readonly #endpoint: WireEndpoint;
  readonly #options: BusOptions;
  readonly #listeners = new Map<string, Listener>();
  readonly #handlers = new Map<string, Handler>();
  #others: readonly string[] = [];

  constructor(options: BusOptions) {
    const { logger, maxMessageBytes, ...wire } = options;
    this.#options = options;
    this.#endpoint = createEndpoint({
      ...wire,
      protocol: "kvstore-shards/1",
      cluster: "kvstore",
      limits: { maxFrameBytes: maxMessageBytes, maxConnections: MAX_CONNECTIONS },
      handlers: {
        message: (from, payload) => this.#dispatch(from, payload),
        request: async (from, topic, body) => {
          const handler = this.#handlers.get(topic);
          if (!handler) throw new KvStoreError("protocol", `${wire.id} does not know the request ${topic}.`);
          return handler(from, body);
        },
        up: (member) => this.onConnected?.(member),
        refused: (address, { message }) =>
          logger.warn("refused a connection to the port of shards", { address, reason: message }),
      },
    });
  }

  get port(): number {
    return this.#endpoint.port;
  }

  /** Rejects if the port is taken. */
  open(): Promise<void> {
    return this.#endpoint.start();
  }

  connectTo(groups: readonly ShardGroup[]): void {
    const others = groups.flatMap(({ members }) => members).filter(({ id }) => id !== this.#options.id);
    this.#others = others.map(({ id }) => id);
    this.#endpoint.setPeers(others.filter(({ bus }) => bus.port !== 0).map(({ id, bus }) => ({ id, ...bus })));
  }

  close(): Promise<void> {
    return this.#endpoint.stop();
  }

  send(member: string, topic: string, body: Uint8Array): boolean {
    return this.#endpoint.send(member, prefixOf(topic), body);
  }

  broadcast(topic: string, body: Uint8Array): void {
    const prefix = prefixOf(topic);
    for (const member of this.#others) this.#endpoint.send(member, prefix, body);
  }

  readonly request: ClusterBus["request"] = (member, topic, body, options) =>
    this.#endpoint.request(member, topic, body, options);

  onMessage(topic: string, listener: Listener): void {
    this.#listeners.set(topic, listener);
  }

  onRequest(topic: string, handler: Handler): void {
    this.#handlers.set(topic, handler);
  }

  #dispatch(from: string, payload: Buffer): void {
    const end = 1 + (payload[0] ?? 0);
    const topic = payload.toString("latin1", 1, end);
    try {
      this.#listeners.get(topic)?.(from, payload.subarray(end));
    } catch (error) {
      this.#options.logger.warn("dropped a message of another member", { from, topic, reason: messageOf(error) });
    }
  }
}

const prefixOf = (topic: string): Buffer => Buffer.from(String.fromCharCode(topic.length) + topic, "latin1");
