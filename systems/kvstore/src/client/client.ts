/** The command line's connection to a server. It sends commands and follows redirections to the primary. */
import { connect, type Socket } from "node:net";
import { createSerialQueue } from "@coracle/base/async";
import { KvStoreError, messageOf, TlsError } from "../errors.ts";
import { type Reply, ReplyError, SimpleString } from "../reply.ts";
import { ReplyParser } from "../resp/replies.ts";
import { DATABASES } from "../store/databases/directory.ts";
import { hedgedConnect } from "./hedged-connect.ts";
import { type EncodedWords, encodePipeline, encodeWords } from "./request.ts";
import type { TlsTarget } from "./tls-target.ts";

export interface Target {
  readonly host: string;
  readonly port: number;
  readonly password?: string | undefined;
  readonly timeoutMs: number;
  /** The database to select. Default: 0. */
  readonly database?: number | undefined;
  /** For CLIENT SETNAME. */
  readonly clientName?: string | undefined;
  /** Default: a plain connection. */
  readonly tls?: TlsTarget | undefined;
  readonly tunnel?: Tunnel | undefined;
  /** Whether the address came from a member, and not from the user. */
  readonly isAnnounced?: boolean;
  /** The address that the user named, if its member has redirected to this one. */
  readonly redirectedBy?: string | undefined;
}

/** Reaches members from outside their network. Hosts are then the members' ids, or DNS names that begin with them. */
export interface Tunnel {
  members(): Promise<readonly string[]>;
  /** A local address that leads to the host. Rejects with `connection`. */
  open(host: string): Promise<{ readonly host: string; readonly port: number }>;
}

type Word = string | Uint8Array;

/** Per command. One is not enough: a former primary may point to a member that has just been replaced too. */
const MAX_REDIRECTIONS = 5;

export class Client implements AsyncDisposable {
  readonly #socket: Socket;
  readonly #timeoutMs: number;
  readonly #parser = new ReplyParser();
  #wakeReader: (() => void) | undefined;
  #failure: KvStoreError | undefined;
  /** Replies come in the order of the commands, so their callers take turns in reading them. */
  readonly #inOrder = createSerialQueue();

  private constructor(socket: Socket, target: Target) {
    this.#socket = socket;
    this.#timeoutMs = target.timeoutMs;
    socket.on("data", (chunk: Buffer) => {
      try {
        this.#parser.push(chunk);
      } catch (error) {
        this.#fail(messageOf(error), "protocol");
      }
      // Back-pressure: pause while nobody awaits a reply, since a snapshot may arrive faster than it is used.
      if (!this.#wakeReader) socket.pause();
      this.#wakeReader?.();
    });
    socket.on("close", () => this.#fail(`${addressOf(target)} closed the connection.`));
    socket.on("error", (error) => this.#fail(`The connection to ${addressOf(target)} broke: ${error.message}.`));
    socket.on("timeout", () => this.#fail(`${addressOf(target)} did not answer within ${target.timeoutMs} ms.`));
  }

  /** Takes over a socket that is connected. */
  static over(socket: Socket, target: Target): Client {
    return new Client(socket, target);
  }

  static async open(target: Target): Promise<Client> {
    const client = new Client(await dial(target), target);
    try {
      if (target.password !== undefined) await client.call("AUTH", target.password);
      if (target.clientName) await client.call("CLIENT", "SETNAME", target.clientName);
      if (target.database) await client.call("SELECT", String(target.database));
      return client;
    } catch (error) {
      await client[Symbol.asyncDispose]();
      throw error;
    }
  }

  /**
   * Resolves with the reply to one command. Rejects with `refused` for an error reply, and with `connection` if the
   * connection is lost. Several calls may be under way at once.
   */
  async call(...words: readonly Word[]): Promise<Reply> {
    this.#socket.write(encodeRequest(words));
    return this.#nextUnlessError();
  }

  /** Like `call`, for a command whose last words are encoded already. */
  callWith(first: readonly Word[], rest: EncodedWords): Promise<Reply> {
    const head = Buffer.from(`*${first.length + rest.count}\r\n`);
    this.#socket.write(Buffer.concat([head, encodeWords(first).bytes, rest.bytes]));
    return this.#nextUnlessError();
  }

  async #nextUnlessError(): Promise<Reply> {
    const reply = await this.next();
    if (reply instanceof ReplyError) throw new KvStoreError("refused", reply.message);
    return reply;
  }

  /**
   * Sends all commands at once and resolves with their replies in order. Rejects as `call` does. The caller must limit
   * the amount of data.
   */
  async callAll(commands: readonly (readonly Word[])[]): Promise<Reply[]> {
    const replies = await this.callEach(commands);
    const refusal = replies.find((reply) => reply instanceof ReplyError);
    if (refusal) throw new KvStoreError("refused", refusal.message);
    return replies;
  }

  /** Like `callAll`, but error replies are among the results. */
  async callEach(commands: readonly (readonly Word[])[]): Promise<Reply[]> {
    this.#socket.write(encodePipeline(commands));
    return this.#inOrder(async () => {
      const replies: Reply[] = [];
      while (replies.length < commands.length) {
        const arrived = this.#parser.next();
        replies.push(arrived === undefined ? await this.#read() : arrived);
      }
      return replies;
    });
  }

  /** @deprecated Use `call`. */
  readonly ask = this.call;
  /** @deprecated Use `callAll`. */
  readonly askAll = this.callAll;
  /** @deprecated Use `callEach`. */
  readonly askEach = this.callEach;

  /** Resolves with the next reply, whichever command it belongs to. */
  next(): Promise<Reply> {
    return this.#inOrder(() => this.#read());
  }

  async #read(): Promise<Reply> {
    for (;;) {
      const reply = this.#parser.next();
      if (reply !== undefined) return reply;
      if (this.#failure) throw this.#failure;
      // The time-out only applies while a reply is expected.
      this.#socket.setTimeout(this.#timeoutMs).resume();
      await new Promise<void>((resolve) => {
        this.#wakeReader = resolve;
      });
      this.#wakeReader = undefined;
      this.#socket.setTimeout(0);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#socket.destroy();
  }

  #fail(message: string, code: "connection" | "protocol" = "connection"): void {
    this.#failure ??= new KvStoreError(code, message);
    this.#socket.destroy();
    this.#wakeReader?.();
  }
}

/** Runs one command. If the server points to the primary, runs it there. */
export const callOnce = (target: Target, ...words: readonly Word[]): Promise<Reply> =>
  followRedirects(target, (client) => client.call(...words));

/**
 * Runs `work` with a connection to `target`. If the server points to the primary, runs it again from its beginning with
 * a connection there. `work` also receives the address.
 */
export async function followRedirects<T>(target: Target, work: (client: Client, at: Target) => Promise<T>): Promise<T> {
  const redirectedBy = target.isAnnounced ? undefined : addressOf(target);
  let current = target;
  for (let left = MAX_REDIRECTIONS; ; left--) {
    try {
      await using client = await Client.open(current);
      return await work(client, current);
    } catch (error) {
      const moved = /^MOVED \d+ (.+):(\d+)$/.exec(messageOf(error));
      if (!moved?.[1] || left === 0) throw error;
      current = { ...target, host: moved[1], port: Number(moved[2]), isAnnounced: true, redirectedBy };
    }
  }
}

/** The number of keys in all databases. INFO would leave out the newest ones. Selects database 0. */
export async function countKeys(client: Client): Promise<number> {
  const hasOthers = await client.call("SELECT", "1").then(
    () => true,
    (error: unknown) => (messageOf(error).startsWith("ERR DB index") ? false : Promise.reject(error)),
  );
  if (!hasOthers) return Number(await client.call("DBSIZE"));
  const commands = Array.from({ length: DATABASES }, (_, n) => [["SELECT", String(DATABASES - 1 - n)], ["DBSIZE"]]);
  const replies = await client.callAll(commands.flat());
  return replies.reduce((sum: number, reply) => sum + (typeof reply === "number" ? reply : 0), 0);
}

/** Connects, with TLS if the target has it. Sends nothing. */
export async function dial(target: Target): Promise<Socket> {
  const { tls, tunnel } = target;
  const { host, port } = tunnel ? await tunnel.open(target.host) : target;
  const open = tls
    ? await import("./tls-connect.ts").then(
        ({ connectTls }) =>
          () =>
            connectTls(host, port, tls),
      )
    : () => connect({ host, port, noDelay: true });
  const noAnswer = `no answer within ${target.timeoutMs} ms`;
  const socket = await hedgedConnect(open, target.timeoutMs).catch((error: unknown) => {
    throw error instanceof KvStoreError ? error : unreachable(target, messageOf(error) || "connection refused");
  });
  if (!socket) throw unreachable(target, noAnswer);
  if (!tls) return socket;
  return new Promise((resolve, reject) => {
    const fail = (why: string): void => {
      socket.destroy();
      reject(noTls(target, why));
    };
    socket.setTimeout(target.timeoutMs, () => fail(noAnswer));
    socket.once("error", (error: Error & { reason?: string }) => fail(error.reason ?? messageOf(error)));
    socket.once("secureConnect", () => {
      socket.removeAllListeners("error");
      socket.removeAllListeners("timeout");
      resolve(socket);
    });
  });
}

const noTls = (target: Target, why: string): KvStoreError =>
  new TlsError(
    "connection",
    `No TLS with ${addressOf(target)}: ${why}. No command was sent. Does the server have a certificate? --cacert names its CA, and --sni the name in it.`,
  );

const addressOf = ({ host, port }: Target): string => `${host}:${port}`;

export const NAME_THE_HOST =
  "Name it with --host and --port, or run this in a member's pod: kubectl exec POD -- kvstore ...";

function adviceFor({ isAnnounced, redirectedBy, tunnel }: Target): string {
  if (tunnel || (isAnnounced && process.env.KUBERNETES_SERVICE_HOST)) return "See: coracle status kvstore";
  if (!isAnnounced) return NAME_THE_HOST;
  if (redirectedBy)
    return (
      `The member at ${redirectedBy} redirected the command to that primary. If you use a port-forward, ` +
      "forward to the primary's pod, or run this in a member's pod: kubectl exec POD -- kvstore ..."
    );
  return (
    "Another member gave that address, and a port-forward does not lead there. From outside Kubernetes, use kubectl exec, " +
    "coracle backup kvstore --out FOLDER, or coracle restore kvstore --from FILE."
  );
}

const unreachable = (target: Target, why: string): KvStoreError =>
  new KvStoreError(
    "connection",
    `Can't reach a kvstore at ${addressOf(target)}: ${why}. Is it running? ${adviceFor(target)}`,
  );

export function encodeRequest(words: readonly Word[]): Buffer {
  const parts: Uint8Array[] = [];
  let text = `*${words.length}\r\n`;
  for (const word of words) {
    if (typeof word === "string") text += `$${Buffer.byteLength(word)}\r\n${word}\r\n`;
    else {
      parts.push(Buffer.from(`${text}$${word.length}\r\n`), word);
      text = "\r\n";
    }
  }
  parts.push(Buffer.from(text));
  return Buffer.concat(parts);
}

export function formatReply(reply: Reply): string {
  if (reply instanceof SimpleString) return reply.text;
  if (reply instanceof Uint8Array) return (Buffer.isBuffer(reply) ? reply : Buffer.from(reply)).toString("utf8");
  return String(reply);
}

/** The data that follows the reply to SNAPSHOT. */
export async function* chunksFrom(client: Client): AsyncGenerator<Buffer> {
  for (;;) {
    const chunk = await client.next();
    if (chunk instanceof ReplyError) throw new KvStoreError("refused", chunk.message);
    if (!(chunk instanceof Uint8Array)) throw new KvStoreError("protocol", "The server ended the snapshot early.");
    if (chunk.length === 0) return;
    yield Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length);
  }
}
