/** A ZeroMQ publisher (PUB socket) on one address. */
import { once } from "node:events";
import { lstat, rm } from "node:fs/promises";
import { connect, createServer, type ListenOptions, type Server } from "node:net";
import type { Logger } from "@coracle/pod";
import { BlockchainError, messageOf } from "../errors.ts";
import { Subscriber } from "./subscriber.ts";
import { encodeMessage } from "./zmtp.ts";

const MAX_SUBSCRIBERS = 64;

/** `tcp://HOST:PORT` or `ipc://PATH`. A star means all addresses, or any free port. */
function listenOptions(address: string): ListenOptions {
  const [, path] = /^ipc:\/\/(.+)$/.exec(address) ?? [];
  if (path !== undefined) return { path };
  const [, bracketed, plain, port] = /^tcp:\/\/(?:\[([^\]]+)\]|([^:/]+)):(\d{1,5}|\*)$/.exec(address) ?? [];
  const host = bracketed ?? plain;
  if (host === undefined || Number(port) > 65_535)
    throw new BlockchainError("bad-config", `${address} is not an address for ZeroMQ, such as tcp://127.0.0.1:28332`);
  return { host: host === "*" ? "0.0.0.0" : host, port: port === "*" ? 0 : Number(port) };
}

export class Publisher {
  /** With the port that was chosen. */
  readonly address: string;
  readonly #server: Server;
  readonly #subscribers: ReadonlySet<Subscriber>;

  private constructor(address: string, server: Server, subscribers: ReadonlySet<Subscriber>) {
    this.address = address;
    this.#server = server;
    this.#subscribers = subscribers;
  }

  /** Rejects with `bad-config` if it can't listen there. */
  static async open(address: string, logger: Logger): Promise<Publisher> {
    const options = listenOptions(address);
    const subscribers = new Set<Subscriber>();
    const server = createServer({ noDelay: true, keepAlive: true }, (socket) => {
      const subscriber = new Subscriber(socket, (reason) => {
        subscribers.delete(subscriber);
        if (reason) logger.warn("a ZeroMQ connection was refused", { address, reason });
      });
      subscribers.add(subscriber);
    });
    server.maxConnections = MAX_SUBSCRIBERS;
    try {
      if (options.path) await removeUnused(options.path);
      server.listen(options);
      await once(server, "listening");
    } catch (cause) {
      throw new BlockchainError("bad-config", `ZeroMQ can't use ${address}: ${messageOf(cause)}`, { cause });
    }
    const at = server.address();
    const port = typeof at === "object" && at ? at.port : undefined;
    return new Publisher(port ? address.replace(/[^:]+$/, String(port)) : address, server, subscribers);
  }

  /** Sends a message of several parts to those who want the topic. `parts` is called only if anybody does. */
  publish(topic: string, highWaterMark: number, parts: () => readonly Buffer[]): void {
    let message: Buffer | undefined;
    for (const subscriber of this.#subscribers) {
      if (!subscriber.wants(topic)) continue;
      message ??= encodeMessage([Buffer.from(topic, "latin1"), ...parts()]);
      subscriber.send(message, highWaterMark);
    }
  }

  /** What still waits for subscribers is lost, as in Bitcoin Core. */
  async close(): Promise<void> {
    for (const subscriber of this.#subscribers) subscriber.close();
    await new Promise((resolve) => this.#server.close(resolve));
  }
}

/** Removes the socket's file if the process that made it is gone. A killed node leaves it behind. */
async function removeUnused(path: string): Promise<void> {
  // A plain file refuses connections too, but may hold anything.
  const found = await lstat(path).catch(() => undefined);
  if (!found?.isSocket()) return;
  const socket = connect({ path });
  try {
    await once(socket, "connect");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ECONNREFUSED") await rm(path);
  } finally {
    socket.destroy();
  }
}
