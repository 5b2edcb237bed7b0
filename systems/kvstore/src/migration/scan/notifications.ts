/** Subscribes to a primary's keyspace notifications (notify.c), of whichever kind it sends. */
import type { Socket } from "node:net";
import { encodeRequest } from "../../client/client.ts";
import { addressOf, DEFAULT_TIMEOUT_MS, dialRedis, type RedisAddress, refusedBy } from "../../redis/connection.ts";
import { SocketReader } from "../../redis/socket-reader.ts";
import { itemsOf, type Reply, ReplyError } from "../../reply.ts";
import { ReplyParser } from "../../resp/replies.ts";
import type { KeyId } from "../key-id.ts";

type OnChange = (id: KeyId, event: string) => void;

export const PATTERN = "__key*@*__:*";
const CHANNEL = /^__key(space|event)@(\d+)__:(.*)$/s;
/** Without traffic, a dead connection would look like a source without writes. */
const PING_MS = 5000;

export class Notifications implements Disposable {
  readonly #socket: Socket;
  readonly #callers: { resolve(reply: Reply): void; reject(error: unknown): void }[] = [];
  readonly #timer = setInterval(() => this.catchUp().catch(() => {}), PING_MS);
  #failure: unknown;

  private constructor(socket: Socket, node: RedisAddress, onChange: OnChange) {
    this.#socket = socket;
    this.#listen(new SocketReader(socket, `The Redis at ${addressOf(node)}`), onChange).catch((error: unknown) => {
      this.#failure = error;
      for (const { reject } of this.#callers.splice(0)) reject(error);
    });
  }

  /** A source that forbids the subscription is like one whose notifications are off: nothing arrives. */
  static async open(node: RedisAddress, onChange: OnChange, signal?: AbortSignal): Promise<Notifications> {
    const notifications = new Notifications(await dialRedis(node, DEFAULT_TIMEOUT_MS, signal), node, onChange);
    try {
      for (const words of node.login) {
        const reply = await notifications.#call(words);
        if (reply instanceof ReplyError) throw refusedBy(node, "the login", reply.message);
      }
      await notifications.#call(["PSUBSCRIBE", PATTERN]);
      return notifications;
    } catch (error) {
      notifications[Symbol.dispose]();
      throw error;
    }
  }

  /** Resolves once those of all earlier writes have arrived. Rejects with `connection` if some may be lost. */
  async catchUp(): Promise<void> {
    await this.#call(["PING"]);
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
    this.#socket.destroy();
  }

  #call(words: readonly string[]): Promise<Reply> {
    if (this.#failure) return Promise.reject(this.#failure);
    this.#socket.write(encodeRequest(words));
    return new Promise((resolve, reject) => this.#callers.push({ resolve, reject }));
  }

  async #listen(reader: SocketReader, onChange: OnChange): Promise<never> {
    for (const parser = new ReplyParser(); ; parser.push(await reader.read()))
      for (let reply = parser.next(); reply !== undefined; reply = parser.next()) this.#dispatch(reply, onChange);
  }

  #dispatch(reply: Reply, onChange: OnChange): void {
    const [, , channel, message] = itemsOf(reply) as readonly Buffer[];
    if (!channel || !message) return void this.#callers.shift()?.resolve(reply);
    const [, kind, database, rest = ""] = CHANNEL.exec(channel.toString("latin1")) ?? [];
    const text = message.toString("latin1");
    if (kind) onChange(`${Number(database)} ${kind === "space" ? rest : text}`, kind === "space" ? text : rest);
  }
}
