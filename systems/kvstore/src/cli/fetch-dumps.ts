/** Fetches an RDB dump from a running Redis or Valkey, which sends it as it would to a replica. */

import { mkdir } from "node:fs/promises";
import { connect, isIP, type Socket } from "node:net";
import { join } from "node:path";
import querystring from "node:querystring";
import { TLSSocket } from "node:tls";
import { replaceFile } from "@coracle/base/files";
import { encodeRequest } from "../client/client.ts";
import { connectTls } from "../client/tls-connect.ts";
import type { TlsTarget } from "../client/tls-target.ts";
import { KvStoreError, messageOf } from "../errors.ts";
import { itemsOf, type Reply, ReplyError } from "../reply.ts";
import { ReplyParser } from "../resp/replies.ts";

const IDLE_TIMEOUT_MS = 60_000;

interface RedisNode {
  readonly host: string;
  readonly port: number;
}

export interface RedisConnectionOptions extends RedisNode {
  readonly tls: TlsTarget | undefined;
  /** The command that logs in, if there is a password. */
  readonly login: readonly (readonly string[])[];
}

/**
 * Stores the dump in the folder, and resolves with its path. Of a cluster, it fetches the dump of every primary. `url` is
 * `redis://[user:password@]host[:port]`, or `rediss://` for TLS, to which `tls` applies.
 */
export async function fetchDumps(
  url: string,
  dir: string,
  tls: TlsTarget = {},
  now = new Date(),
): Promise<readonly string[]> {
  const primaries = await findPrimaries(url, tls);
  await mkdir(dir, { recursive: true });
  const name = `redis-${now.toISOString().replaceAll(/[-:]|\.\d+/g, "")}`;
  const files: string[] = [];
  for (const [index, node] of primaries.entries()) {
    const file = join(dir, `${name}${primaries.length > 1 ? `-${index}` : ""}.rdb`);
    await withConnection(node, (socket) => {
      socket.write(encodeRequest(["SYNC"]));
      return save(dumpIn(socket, node.login.length), file);
    });
    files.push(file);
  }
  return files;
}

export async function findPrimaries(url: string, tls: TlsTarget = {}): Promise<readonly RedisConnectionOptions[]> {
  const redis = parseUrl(url, tls);
  const primaries = await withConnection(redis, (socket) => primariesOf(redis, socket));
  return primaries.map((node) => atNode(redis, node));
}

/** Resolves with the reply to one command, which may be an error. */
export const askRedis = (redis: RedisConnectionOptions, words: readonly string[]): Promise<Reply> =>
  withConnection(redis, async (socket) => {
    socket.write(encodeRequest(words));
    return (await repliesFrom(socket, redis.login.length + 1)).at(-1) ?? null;
  });

function parseUrl(text: string, tls: TlsTarget): RedisConnectionOptions {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (!url || !/^rediss?:$/.test(url.protocol) || url.hostname === "")
    throw new KvStoreError(
      "bad-config",
      "That is no address of a Redis. Expected: redis://[user:password@]host[:port]",
    );
  const { hostname, port, username, password, protocol } = url;
  return {
    host: hostname.replace(/^\[|\]$/g, ""),
    port: Number(port || 6379),
    tls: protocol === "rediss:" ? tls : undefined,
    login:
      password === ""
        ? []
        : [["AUTH", ...[username, password].filter(Boolean).map((text) => querystring.unescape(text))]],
  };
}

/** Certificates seldom name addresses. So a node that is announced by its address must have the host name of the URL. */
function atNode(redis: RedisConnectionOptions, node: RedisNode): RedisConnectionOptions {
  const name = isIP(node.host) && !isIP(redis.host) ? redis.host : node.host;
  return { ...redis, ...node, tls: redis.tls && { ...redis.tls, name: redis.tls.name ?? name } };
}

const TLS_HINT = " --from-cacert names the CA of its certificate, and --from-sni the name in it.";

/** Connects and sends the log-in, whose reply is the first that `work` reads. */
async function withConnection<T>(
  { host, port, tls, login }: RedisConnectionOptions,
  work: (socket: Socket) => Promise<T>,
): Promise<T> {
  const socket = tls ? connectTls(host, port, tls) : connect({ host, port });
  // Prevents an unhandled "error" event. `work` still gets the error when it reads the socket.
  socket.on("error", () => {});
  socket.setTimeout(IDLE_TIMEOUT_MS, () =>
    socket.destroy(new KvStoreError("connection", `no data came for ${IDLE_TIMEOUT_MS / 1000} s`)),
  );
  try {
    for (const words of login) socket.write(encodeRequest(words));
    return await work(socket);
  } catch (cause) {
    const code = cause instanceof KvStoreError ? cause.code : "connection";
    const why = messageOf(cause).replace(/\.$/, "");
    const hint = socket instanceof TLSSocket && socket.authorizationError ? TLS_HINT : "";
    throw new KvStoreError(
      code,
      `No dump came from the Redis at ${host}:${port}: ${why}. Nothing was changed.${hint}`,
      {
        cause,
      },
    );
  } finally {
    socket.destroy();
  }
}

const refused = (why: string): KvStoreError => new KvStoreError("refused", `it refused: ${why}`);

/** The cluster's primaries, or the server itself if it is standalone. HELLO tells which, even if CLUSTER is denied. */
async function primariesOf(redis: RedisConnectionOptions, socket: Socket): Promise<readonly RedisNode[]> {
  socket.write(
    Buffer.concat(
      [
        ["HELLO", "2"],
        ["CLUSTER", "SLOTS"],
      ].map(encodeRequest),
    ),
  );
  const replies = await repliesFrom(socket, redis.login.length + 2);
  // The reply to AUTH comes first, if there is one, so count from the end.
  const [slots = null, hello = null, login] = replies.toReversed();
  if (login instanceof ReplyError) throw refused(login.message);
  if (slots instanceof ReplyError) {
    if (itemsOf(hello).some((word) => String(word) === "cluster")) throw refused(slots.message);
    return [redis];
  }
  const nodes = itemsOf(slots).map((range): RedisNode => {
    const [host, port] = itemsOf(itemsOf(range)[2] ?? null);
    // A node that does not know its address leaves it out.
    return { host: String(host ?? "") || redis.host, port: Number(port) };
  });
  if (nodes.length === 0) throw new KvStoreError("refused", "its cluster has no slots");
  return [...new Map(nodes.map((node) => [`${node.host}:${node.port}`, node])).values()];
}

async function repliesFrom(socket: Socket, count: number): Promise<readonly Reply[]> {
  const [parser, replies]: [ReplyParser, Reply[]] = [new ReplyParser(), []];
  for await (const chunk of socket) {
    parser.push(chunk as Buffer);
    for (let reply = parser.next(); reply !== undefined; reply = parser.next()) replies.push(reply);
    if (replies.length >= count) return replies;
  }
  const error = replies.find((reply) => reply instanceof ReplyError);
  throw error ? refused(error.message) : new KvStoreError("connection", "it closed the connection");
}

const save = (chunks: AsyncIterable<Buffer>, file: string): Promise<void> =>
  replaceFile(file, chunks, { draft: `${file}.partial` });

const EOF_MARK_BYTES = 40;

/**
 * The dump as Redis sends it to replicas, after the replies to `earlierReplies` other commands. It begins either with
 * `$length`, or with `$EOF:mark`, and then ends with that mark.
 */
async function* dumpIn(socket: Socket, earlierReplies: number): AsyncGenerator<Buffer> {
  let buffered: Buffer = Buffer.alloc(0);
  let [bytesLeft, repliesToSkip]: [number | undefined, number] = [undefined, earlierReplies];
  let mark: Buffer | undefined;
  for await (const chunk of socket) {
    buffered = Buffer.concat([buffered, chunk as Buffer]);
    while (bytesLeft === undefined && !mark) {
      const end = buffered.indexOf("\n");
      if (end < 0) break;
      const line = buffered.toString("latin1", 0, end).trim();
      buffered = buffered.subarray(end + 1);
      // Redis sends blank lines while it is still writing the dump.
      if (line === "") continue;
      if (line.startsWith("-")) throw refused(line.slice(1));
      if (repliesToSkip-- > 0) continue;
      if (line.startsWith("$EOF:")) mark = Buffer.from(line.slice(5), "latin1");
      else bytesLeft = Number(line.slice(1));
    }
    if (mark) {
      const isLast = buffered.length >= EOF_MARK_BYTES && buffered.subarray(-EOF_MARK_BYTES).equals(mark);
      const ready = buffered.subarray(0, Math.max(0, buffered.length - EOF_MARK_BYTES));
      if (ready.length > 0) yield ready;
      buffered = buffered.subarray(ready.length);
      if (isLast) return;
    } else if (bytesLeft !== undefined) {
      const ready = buffered.subarray(0, bytesLeft);
      bytesLeft -= ready.length;
      buffered = buffered.subarray(ready.length);
      if (ready.length > 0) yield ready;
      if (bytesLeft === 0) return;
    }
  }
  throw new KvStoreError("connection", "the connection ended before the dump did");
}
