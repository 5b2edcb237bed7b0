/**
 * Tells other programs about blocks and transactions over ZeroMQ, with Bitcoin Core's topics.
 *
 * A message has three parts: topic, body, and the number of this notification's earlier messages. A subscriber that
 * finds a gap in these numbers has missed something. The numbers also count messages without subscribers.
 */
import type { Logger } from "@coracle/pod";
import type { Chain, ChainEvent } from "../chain/types.ts";
import type { Mempool, MempoolEvent } from "../mempool/types.ts";
import { Publisher } from "./publisher.ts";
import type { Notification } from "./settings.ts";
import { bodyOf, type NodeEvent } from "./topics.ts";

export interface NotifierOptions {
  readonly notifications: readonly Notification[];
  readonly chain: Pick<Chain, "subscribe" | "onSettled">;
  readonly mempool: Pick<Mempool, "subscribe" | "sequence">;
  /** New tips are not published while the node is syncing. */
  readonly isSyncing: () => boolean;
  readonly logger: Logger;
}

type ActiveNotification = Notification & { readonly publisher: Publisher; count: number };

export class Notifier {
  readonly #options: NotifierOptions;
  readonly #active: ActiveNotification[] = [];
  readonly #publishers = new Map<string, Publisher>();
  #unsubscribe: readonly (() => void)[] = [];
  #lastChainEvent: ChainEvent | undefined;
  /**
   * Mempool events that are not published yet. The mempool takes back the transactions of a disconnected block before
   * the block is announced here, but subscribers must hear of the block first.
   */
  #mempoolEvents: NodeEvent[] = [];

  private constructor(options: NotifierOptions) {
    this.#options = options;
  }

  /** As in Bitcoin Core, a notification whose address can't be used is left out, and the log says so. */
  static async open(options: NotifierOptions): Promise<Notifier> {
    const notifier = new Notifier(options);
    for (const notification of options.notifications) await notifier.#add(notification);
    if (notifier.#active.length > 0) notifier.#subscribe();
    return notifier;
  }

  /** The active notifications, with the addresses that were really bound. */
  get notifications(): readonly Notification[] {
    return this.#active.map(({ topic, publisher, highWaterMark }) => ({
      topic,
      address: publisher.address,
      highWaterMark,
    }));
  }

  async close(): Promise<void> {
    for (const unsubscribe of this.#unsubscribe) unsubscribe();
    for (const publisher of this.#publishers.values()) await publisher.close();
  }

  async #add(notification: Notification): Promise<void> {
    const { address, topic } = notification;
    const { logger } = this.#options;
    try {
      const publisher = this.#publishers.get(address) ?? (await Publisher.open(address, logger));
      this.#publishers.set(address, publisher);
      this.#active.push({ ...notification, publisher, count: 0 });
    } catch (error) {
      logger.error("a ZeroMQ notification is off", { topic, error });
    }
  }

  #subscribe(): void {
    const { chain, mempool } = this.#options;
    this.#unsubscribe = [
      chain.subscribe((event) => this.#onBlock(event)),
      chain.onSettled(() => this.#onTip()),
      mempool.subscribe((event) => this.#onPool(event)),
    ];
  }

  #notify(nodeEvent: NodeEvent): void {
    for (const active of this.#active) {
      const body = bodyOf(active.topic, nodeEvent);
      if (!body) continue;
      const count = Buffer.alloc(4);
      count.writeUInt32LE(active.count);
      active.count = (active.count + 1) >>> 0;
      active.publisher.publish(active.topic, active.highWaterMark, () => [body(), count]);
    }
  }

  #onBlock(event: ChainEvent): void {
    const { kind, block, hash } = event;
    if (kind === "connected") this.#notifyMempool();
    for (const transaction of block.transactions) this.#notify({ kind: "transaction", transaction });
    this.#notify({ kind: "sequence", label: kind === "connected" ? "C" : "D", hash });
    this.#notifyMempool();
    this.#lastChainEvent = event;
  }

  /** Publishes the tip only if the last event connected it, so not after `invalidateblock`. */
  #onTip(): void {
    const last = this.#lastChainEvent;
    this.#lastChainEvent = undefined;
    if (last?.kind === "connected" && !this.#options.isSyncing())
      this.#notify({ kind: "tip", hash: last.hash, block: last.block });
  }

  #onPool(event: MempoolEvent): void {
    if (event.kind === "removed" && event.reason === "block") return;
    const { tx: transaction, txid: hash } = event.entry;
    const { sequence } = this.#options.mempool;
    if (this.#mempoolEvents.length === 0) queueMicrotask(() => this.#notifyMempool());
    if (event.kind === "added") this.#mempoolEvents.push({ kind: "transaction", transaction });
    this.#mempoolEvents.push({ kind: "sequence", label: event.kind === "added" ? "A" : "R", hash, sequence });
  }

  #notifyMempool(): void {
    for (const nodeEvent of this.#mempoolEvents.splice(0)) this.#notify(nodeEvent);
  }
}
