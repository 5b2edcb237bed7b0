/** `eth_subscribe`: sends the chain's events to WebSocket clients. */
import { setImmediate as turn } from "node:timers/promises";
import type { Backend, ChainEvent } from "../../backend.ts";
import { busy, failed } from "../errors.ts";
import type { RpcLimits } from "../limits.ts";
import type { Client } from "../server/websocket.ts";
import { newId } from "./filters.ts";
import { MAX_WATCHED_VALUES } from "./log-filter.ts";
import type { SubscriptionSource } from "./sources.ts";

/** With more unprocessed events than this, subscribers are disconnected, so that they don't silently miss some. */
const MAX_WAITING_EVENTS = 1_000;

/** A source's cost against `MAX_WATCHED_VALUES`: its addresses and topics, but at least 10, as it reads every block. */
const weightOf = ({ values = 0 }: SubscriptionSource): number => Math.max(values, 10);

interface Subscriber {
  readonly client: Client;
  /** The number of the first event after the subscription. */
  readonly from: number;
}

/** One kind of subscription, such as a log filter, with all its subscribers. Results are computed once for all. */
class Feed {
  readonly members = new Map<string, Subscriber>();
  readonly weight: number;
  readonly #source: SubscriptionSource;
  readonly #unsubscribe: () => void;
  /** Processes events one after the other, so that results stay in order even if some must be loaded. */
  #queueTail: Promise<void> = Promise.resolve();
  #receivedCount = 0;
  #processedCount = 0;

  constructor(source: SubscriptionSource, subscribe: Backend["subscribe"]) {
    this.weight = weightOf(source);
    this.#source = source;
    this.#unsubscribe = subscribe((event) => this.#onEvent(event));
  }

  add(id: string, client: Client): void {
    this.members.set(id, { client, from: this.#receivedCount });
  }

  close(): void {
    this.#unsubscribe();
    this.members.clear();
  }

  #disconnectAll(reason: string): void {
    for (const { client } of [...this.members.values()]) client.dismiss(reason);
  }

  #onEvent(event: ChainEvent): void {
    if (event.type === "behind") {
      this.#disconnectAll(`${event.reason}: connect again, to another node`);
      return;
    }
    const number = this.#receivedCount++;
    if (this.#receivedCount - this.#processedCount > MAX_WAITING_EVENTS) {
      this.#disconnectAll("events come faster than they can be sent: connect again");
      return;
    }
    this.#queueTail = this.#queueTail
      .then(async () => {
        // Yield, so that other requests are answered even if there are many sources.
        await turn();
        const results = await this.#source.read(event);
        const readers = new Map([...this.members].filter(([, { from }]) => number >= from));
        // One result at a time, because the logs of a block may be larger than anybody reads.
        for (const result of results) {
          const text = JSON.stringify(result);
          for (const [id, { client }] of readers) if (!client.send(notification(id, text))) readers.delete(id);
          if (readers.size === 0) break;
        }
      })
      // Disconnect the subscribers, because they could not notice a missing event.
      .catch(() => this.#disconnectAll("an event could not be read: connect again"))
      .finally(() => {
        this.#processedCount++;
      });
  }
}

/** The subscriptions of all clients. They end when the client disconnects. */
export class Subscriptions {
  readonly #backend: Pick<Backend, "subscribe">;
  readonly #cap: number;
  readonly #feeds = new Map<string, Feed>();
  /** For each client, the keys of its subscriptions by id. */
  readonly #clients = new Map<Client, Map<string, string>>();
  #totalWeight = 0;

  constructor(backend: Pick<Backend, "subscribe">, limits: Pick<RpcLimits, "subscriptionCap">) {
    this.#backend = backend;
    this.#cap = limits.subscriptionCap;
  }

  add(client: Client, source: SubscriptionSource): string {
    const keysById = this.#subscriptionsOf(client);
    if (keysById.size >= this.#cap) throw failed(`too many subscriptions: at most ${this.#cap} on one connection`);
    const feed = this.#feeds.get(source.key) ?? this.#open(source);
    this.#feeds.set(source.key, feed);
    const id = newId();
    feed.add(id, client);
    keysById.set(id, source.key);
    return id;
  }

  remove(client: Client, id: string): boolean {
    const keysById = this.#clients.get(client);
    const key = keysById?.get(id);
    if (key === undefined) return false;
    keysById?.delete(id);
    const feed = this.#feeds.get(key);
    feed?.members.delete(id);
    if (feed?.members.size === 0) {
      feed.close();
      this.#totalWeight -= feed.weight;
      this.#feeds.delete(key);
    }
    return true;
  }

  close(): void {
    for (const client of [...this.#clients.keys()]) this.#drop(client);
  }

  #subscriptionsOf(client: Client): Map<string, string> {
    const known = this.#clients.get(client);
    if (known) return known;
    const keysById = new Map<string, string>();
    this.#clients.set(client, keysById);
    client.onClose(() => this.#drop(client));
    return keysById;
  }

  #open(source: SubscriptionSource): Feed {
    if (this.#totalWeight + weightOf(source) > MAX_WATCHED_VALUES)
      throw busy(`all subscriptions together may name ${MAX_WATCHED_VALUES} addresses and topics`);
    this.#totalWeight += weightOf(source);
    return new Feed(source, (listener) => this.#backend.subscribe(listener));
  }

  #drop(client: Client): void {
    for (const id of [...(this.#clients.get(client)?.keys() ?? [])]) this.remove(client, id);
    this.#clients.delete(client);
  }
}

const notification = (id: string, result: string): string =>
  `{"jsonrpc":"2.0","method":"eth_subscription","params":{"subscription":"${id}","result":${result}}}`;
