/**
 * Server-Sent Events, so that browsers need not poll.
 *
 * The last events are kept and numbered within this process. A client that reconnects with `Last-Event-ID` gets those
 * that it missed. If they are no longer kept, or if another webserver numbered them, it gets `reset` and must load
 * everything again.
 *
 * A client that doesn't read is disconnected. Otherwise everything that it has not read would stay in memory.
 */
import { randomBytes } from "node:crypto";
import type { ServerResponse } from "node:http";
import { BlockchainError } from "../errors.ts";
import type { NodeEvent, WebBackend } from "./backend.ts";

export interface EventsOptions {
  readonly maxClients: number;
  /**
   * The maximum number of clients per IP address. High enough for many users behind one proxy, but low enough that one
   * address can't take all slots.
   */
  readonly maxPerAddress: number;
  readonly heartbeatMs: number;
  /** How many events to keep for clients that reconnect. */
  readonly kept: number;
  /** A client with more unread bytes than this is disconnected. */
  readonly maxUnreadBytes: number;
}

const defaults: EventsOptions = {
  /** @limit blockchain: event streams per webserver | further clients get status 503 */
  maxClients: 500,
  /** @limit blockchain: event streams from one webserver to one IP address | further clients get status 503 */
  maxPerAddress: 100,
  heartbeatMs: 15_000,
  kept: 256,
  maxUnreadBytes: 256 * 1024,
};

/** `public` excludes events about the node's wallets. */
export type Audience = "public" | "wallet";

export interface EventHub {
  /** Throws BlockchainError("busy") if there are too many clients. Call this before `join`. */
  admit(address: string): void;
  /** Takes over a response whose headers have not been written. */
  join(response: ServerResponse, listener: Listener): void;
  readonly clients: number;
  stop(): void;
}

export interface Listener {
  readonly address: string;
  readonly audience: Audience;
  /** The id of the last event that the client received. */
  readonly lastId: string | undefined;
}

interface BufferedEvent {
  readonly number: number;
  readonly isPublic: boolean;
  readonly text: string;
}

interface Client extends Listener {
  readonly response: ServerResponse;
}

export function createEventHub(backend: Pick<WebBackend, "subscribe">, options: Partial<EventsOptions> = {}): EventHub {
  const { maxClients, maxPerAddress, heartbeatMs, kept, maxUnreadBytes } = { ...defaults, ...options };
  const instanceId = randomBytes(6).toString("hex");
  const clients = new Set<Client>();
  const recent: BufferedEvent[] = [];
  let number = 0;

  const send = (client: Client, text: string): void => {
    if (client.response.writableLength > maxUnreadBytes) drop(client);
    else client.response.write(text);
  };
  const drop = (client: Client): void => {
    clients.delete(client);
    client.response.destroy();
  };
  const publish = (event: NodeEvent): void => {
    number++;
    const { kind, ...data } = event;
    const isPublic = kind !== "payment";
    const text = `id: ${instanceId}-${number}\nevent: ${kind}\ndata: ${JSON.stringify(data)}\n\n`;
    recent.push({ number, isPublic, text });
    if (recent.length > kept) recent.shift();
    for (const client of clients) if (isPublic || client.audience === "wallet") send(client, text);
  };
  const unsubscribe = backend.subscribe(publish);
  const heartbeat = setInterval(() => {
    for (const client of clients) send(client, ": alive\n\n");
  }, heartbeatMs).unref();

  /** Undefined if it can't be known what the client missed. */
  const missedSince = (lastId: string, audience: Audience): readonly string[] | undefined => {
    const [givenInstanceId, digits = ""] = lastId.split("-");
    const last = /^\d{1,15}$/.test(digits) ? Number(digits) : -1;
    const oldest = number - recent.length;
    if (givenInstanceId !== instanceId || last < oldest || last > number) return undefined;
    const missed = recent.filter((each) => each.number > last && (each.isPublic || audience === "wallet"));
    return missed.map(({ text }) => text);
  };

  return {
    get clients() {
      return clients.size;
    },
    admit(address) {
      if (clients.size >= maxClients) throw new BlockchainError("busy", "too many listeners: try again later");
      const fromThere = [...clients].filter((client) => client.address === address).length;
      if (fromThere >= maxPerAddress)
        throw new BlockchainError("busy", "too many listeners from your address: close some of them");
    },
    join(response, listener) {
      // The client may have left while its request waited for the rate limits. No `close` would follow then.
      if (response.destroyed) return;
      const { audience, lastId } = listener;
      const client = { ...listener, response };
      clients.add(client);
      response.once("close", () => clients.delete(client));
      response.writeHead(200, {
        "Content-Type": "text/event-stream; charset=utf-8",
        "Cache-Control": "no-store, no-transform",
        "X-Accel-Buffering": "no",
        // Close the connection after the stream, so that a stopping server need not wait for it.
        Connection: "close",
      });
      // Send the current number first. So a client that is cut off before the first event can say where it was.
      send(client, `retry: 2000\nid: ${instanceId}-${number}\nevent: hello\ndata: {}\n\n`);
      if (lastId === undefined) return;
      const missed = missedSince(lastId, audience);
      if (missed === undefined) send(client, "event: reset\ndata: {}\n\n");
      else for (const text of missed) send(client, text);
    },
    stop() {
      unsubscribe();
      clearInterval(heartbeat);
      for (const client of clients) client.response.end();
      clients.clear();
    },
  };
}
