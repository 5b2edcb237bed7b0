/** The event subscriptions of the WebSocket clients of CometBFT's RPC. */
import { MezoError } from "../errors.ts";
import type { Blocks } from "./blocks.ts";
import type { BlockEvent } from "./feed.ts";
import { blockIdJson, blockJson, headerJson } from "./format/block.ts";
import { base64 } from "./format/encodings.ts";
import { blockEvents, eventsOf, hashOf, resultJson } from "./format/transaction.ts";
import { isMatch, parseQuery, type Query, type Tags, tagsOf } from "./query.ts";

export interface Subscriber {
  /** Sends a further answer to the request that started the subscription. */
  readonly send: (result: string) => void;
}

export interface SubscriptionLimits {
  readonly clients: number;
  readonly perClient: number;
}

/** `data` is lazy, because a block can have thousands of events that match no subscription. */
interface PublishedEvent {
  readonly tags: Tags;
  readonly data: () => object;
}

const EVENTS = ["NewBlock", "NewBlockHeader", "NewBlockEvents", "Tx"];
/** The number of events after which other clients get their turn. */
const EVENTS_PER_TURN = 100;

interface Subscription extends Subscriber {
  readonly text: string;
  readonly query: Query;
}

export class Subscriptions {
  readonly #blocks: Blocks;
  readonly #chainId: string;
  readonly #limits: SubscriptionLimits;
  readonly #byClient = new Map<object, Map<string, Subscription>>();

  constructor(blocks: Blocks, chainId: string, limits: SubscriptionLimits) {
    this.#blocks = blocks;
    this.#chainId = chainId;
    this.#limits = limits;
  }

  /** Throws MezoError `usage` if the query can't match anything, or if there are too many subscriptions. */
  add(client: object, text: string, subscriber: Subscriber): void {
    const ofClient = this.#byClient.get(client) ?? new Map<string, Subscription>();
    if (ofClient.size === 0 && this.#byClient.size >= this.#limits.clients)
      throw new MezoError("usage", `max_subscription_clients ${this.#limits.clients} reached`);
    if (ofClient.size >= this.#limits.perClient)
      throw new MezoError("usage", `max_subscriptions_per_client ${this.#limits.perClient} reached`);
    if (ofClient.has(text)) throw new MezoError("usage", "already subscribed");
    const query = parseQuery(text);
    const event = query.find(({ tag, operator }) => tag === "tm.event" && operator === "=")?.operand;
    if (event !== undefined && !EVENTS.includes(event))
      throw new MezoError("usage", `there are no events ${event.slice(0, 50)} here: take one of ${EVENTS.join(", ")}`);
    ofClient.set(text, { text, query, ...subscriber });
    this.#byClient.set(client, ofClient);
  }

  /** Throws MezoError `missing` if there is no such subscription. */
  remove(client: object, text: string): void {
    const ofClient = this.#byClient.get(client);
    if (!ofClient?.delete(text)) throw new MezoError("missing", "subscription not found");
    if (ofClient.size === 0) this.#byClient.delete(client);
  }

  removeAll(client: object): void {
    this.#byClient.delete(client);
  }

  async publish({ height }: Pick<BlockEvent, "height">): Promise<void> {
    if (this.#byClient.size === 0) return;
    let count = 0;
    for await (const event of this.#eventsOf(height)) {
      if (++count % EVENTS_PER_TURN === 0) await new Promise((resolve) => setImmediate(resolve));
      this.#notify(event);
    }
  }

  #notify({ tags, data }: PublishedEvent): void {
    let sharedJson: string | undefined;
    for (const subscription of [...this.#byClient.values()].flatMap((ofClient) => [...ofClient.values()])) {
      if (!isMatch(subscription.query, tags)) continue;
      sharedJson ??= `"data":${JSON.stringify(data())},"events":${JSON.stringify(Object.fromEntries(tags))}}`;
      subscription.send(`{"query":${JSON.stringify(subscription.text)},${sharedJson}`);
    }
  }

  async *#eventsOf(height: number): AsyncGenerator<PublishedEvent> {
    const decided = await this.#blocks.decided(height);
    if (!decided || !this.#blocks.isKept(height)) return;
    const executed = this.#blocks.executed(height);
    const { transactions } = executed.block;
    const events = blockEvents(executed);
    const event = (name: string, value: () => object, tags = tagsOf(events, { "tm.event": name })): PublishedEvent => ({
      tags,
      data: () => ({ type: `tendermint/event/${name}`, value: value() }),
    });
    yield event("NewBlock", () => ({
      block: blockJson(
        decided,
        transactions.map(({ encoded }) => base64(encoded)),
        this.#chainId,
      ),
      block_id: blockIdJson(decided.commit.hash),
      result_finalize_block: {
        events,
        tx_results: transactions.map((_, index) => resultJson(executed, index)),
        validator_updates: [],
        app_hash: base64(executed.hash),
      },
    }));
    const header = () => ({ header: headerJson(decided.header, this.#chainId) });
    yield event("NewBlockHeader", header, tagsOf([], { "tm.event": "NewBlockHeader" }));
    yield event("NewBlockEvents", () => ({ height: String(height), events, num_txs: String(transactions.length) }));
    for (const [index, transaction] of transactions.entries()) {
      const names = { "tm.event": "Tx", "tx.hash": hashOf(transaction), "tx.height": String(height) };
      const value = () => ({
        TxResult: {
          height: String(height),
          index,
          tx: base64(transaction.encoded),
          result: resultJson(executed, index),
        },
      });
      yield event("Tx", value, tagsOf(eventsOf(executed, index), names));
    }
  }
}
