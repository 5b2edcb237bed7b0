/**
 * A fast path for small HTTP requests that arrive in one piece. They are answered directly on the socket, because
 * Node.js's HTTP server takes longer for a request than most methods do. Accepts only the simplest form of requests, so
 * that nothing can be interpreted in two ways. On any other request, the connection is handed to Node.js's server for
 * good.
 */
import type { IncomingHttpHeaders, Server } from "node:http";
import type { Socket } from "node:net";
import type { RpcLimits } from "../limits.ts";
import type { Access } from "./access.ts";
import type { Backlog } from "./backlog.ts";
import type { Dispatch } from "./dispatch.ts";
import { BLOCK_HEIGHT_HEADER, refusalOf } from "./http.ts";

export interface FastPathOptions {
  readonly access: Access;
  readonly backlog: Backlog;
  readonly height: (() => bigint) | undefined;
  readonly isDraining?: () => boolean;
  readonly limits: Pick<RpcLimits, "httpTimeoutMs" | "httpIdleTimeoutMs" | "maxBodyBytes">;
}

/** Takes over new connections of the server. The returned function closes those that are still handled here. */
export function serveFastPath(server: Server, dispatch: Dispatch<never>, options: FastPathOptions): () => void {
  const [nodeListener] = server.listeners("connection") as [(this: Server, socket: Socket) => void];
  const sockets = new Set<Socket>();
  const serveOptions = { ...options, requests: new SimpleRequestParser(options.limits.maxBodyBytes) };
  server.off("connection", nodeListener);
  server.on("connection", (socket: Socket) => {
    sockets.add(socket);
    serve(socket, dispatch, serveOptions, (unread) => {
      sockets.delete(socket);
      if (!unread) return;
      socket.pause().unshift(unread);
      nodeListener.call(server, socket);
      socket.resume();
    });
  });
  return () => {
    for (const socket of sockets) socket.destroy();
  };
}

/** Serves one connection. Calls `release` when it has closed, or with the unread bytes that Node.js must handle. */
function serve(
  socket: Socket,
  dispatch: Dispatch<never>,
  {
    access,
    backlog,
    height,
    limits,
    requests,
    isDraining,
  }: FastPathOptions & { readonly requests: SimpleRequestParser },
  release: (unread?: Buffer) => void,
): void {
  const { httpTimeoutMs, httpIdleTimeoutMs } = limits;
  const keepAlive = `Connection: keep-alive\r\nKeep-Alive: timeout=${Math.floor(httpIdleTimeoutMs / 1000)}\r\n\r\n`;
  const pipelined: Buffer[] = [];
  let isBusy = false;
  let isFirst = true;
  const isGone = () => !socket.writable;

  const onData = (chunk: Buffer): void => {
    if (isBusy) {
      pipelined.push(chunk);
      socket.pause();
      return;
    }
    const request = requests.read(chunk);
    if (!request || isDraining?.() || access.refusal(request)) {
      handOver(chunk);
      return;
    }
    if (isFirst) socket.setTimeout(httpIdleTimeoutMs);
    isFirst = false;
    isBusy = true;
    const blockHeight = height?.();
    const text = dispatch(request.body, undefined, isGone);
    if (text instanceof Promise) text.then((text) => answer(text, blockHeight)).catch(destroy);
    else answer(text, blockHeight);
  };
  const answer = (text = "", blockHeight: bigint | undefined): void => {
    isBusy = false;
    if (!socket.writable) return;
    const size = Buffer.byteLength(text);
    const heightLine = blockHeight === undefined ? "" : `${BLOCK_HEIGHT_HEADER}: ${blockHeight}\r\n`;
    const head = `HTTP/1.1 200 OK\r\ncontent-type: application/json\r\ncontent-length: ${size}\r\n${heightLine}Date: ${dateNow()}\r\n`;
    // If all characters are ASCII, both encodings give the same bytes, and latin1 is faster.
    socket.write(head + keepAlive + text, size === text.length ? "latin1" : "utf8");
    // Usually the operating system has already taken everything by now. If not, an empty write tells when it has.
    if (socket.writableLength > 0) socket.write("", backlog.add(size, destroy));
    if (pipelined.length > 0) handOver(Buffer.concat(pipelined));
  };
  const destroy = () => socket.destroy();
  const end = () => socket.end();
  const closed = () => release();
  const handOver = (unread: Buffer): void => {
    socket.off("data", onData).off("end", end).off("timeout", destroy).off("error", destroy).off("close", closed);
    socket.setTimeout(0);
    release(unread);
  };
  // The time that Node.js's server allows for a request's head.
  socket.setTimeout(httpTimeoutMs);
  socket.on("data", onData).on("end", end).on("timeout", destroy).on("error", destroy).on("close", closed);
}

interface SimpleRequest {
  readonly method: "POST";
  readonly headers: IncomingHttpHeaders;
  readonly body: Uint8Array;
}

const START = "POST / HTTP/1.1\r\n";
const HEAD_END = "\r\n\r\n";
const HEADER_FORM = /^([a-z][a-z0-9-]*): ?([\x21-\x7e](?:[\x20-\x7e]*[\x21-\x7e])?)$/i;
/** Headers that change how a request is read or how its connection is used, or that come from a web page. */
const unsupportedHeaders = ["transfer-encoding", "upgrade", "expect", "trailer", "te", "origin"] as const;

/** Node.js's own server accepts 16 KiB. */
const MAX_HEAD_BYTES = 8_192;
const MAX_HEADS = 64;

interface Head {
  readonly headers: IncomingHttpHeaders;
  readonly length: number;
}

/** Parses requests. Most have exactly the same head as an earlier one, so parsed heads are cached. */
class SimpleRequestParser {
  readonly #maxBodyBytes: number;
  readonly #heads = new Map<string, Head>();

  constructor(maxBodyBytes: number) {
    this.#maxBodyBytes = maxBodyBytes;
  }

  /** Returns undefined unless the chunk is exactly one complete request of the simplest form. */
  read(chunk: Buffer): SimpleRequest | undefined {
    const end = chunk.indexOf(HEAD_END);
    if (end < 0 || end > MAX_HEAD_BYTES) return undefined;
    const text = chunk.toString("latin1", 0, end);
    const head = this.#heads.get(text) ?? this.#cache(text, readHead(text, this.#maxBodyBytes));
    const bodyAt = end + HEAD_END.length;
    if (head?.length !== chunk.length - bodyAt) return undefined;
    return { method: "POST", headers: head.headers, body: chunk.subarray(bodyAt) };
  }

  #cache(text: string, head: Head | undefined): Head | undefined {
    if (!head) return undefined;
    if (this.#heads.size >= MAX_HEADS) this.#heads.clear();
    this.#heads.set(text, head);
    return head;
  }
}

/** Returns undefined if Node.js's server must parse or refuse the request. */
function readHead(head: string, maxBodyBytes: number): Head | undefined {
  if (!head.startsWith(START)) return undefined;
  const headers: IncomingHttpHeaders = {};
  for (const line of head.slice(START.length).split("\r\n")) {
    const [, name = "", value] = HEADER_FORM.exec(line) ?? [];
    const key = name.toLowerCase();
    // The header occurs twice, or has the name of a property that every object has.
    if (key === "" || key in headers) return undefined;
    headers[key] = value;
  }
  const { host, connection = "keep-alive", "content-length": length = "" } = headers;
  if (host === undefined || connection.toLowerCase() !== "keep-alive") return undefined;
  if (!/^\d{1,9}$/.test(length) || unsupportedHeaders.some((name) => headers[name] !== undefined)) return undefined;
  return refusalOf({ method: "POST", headers }, maxBodyBytes) ? undefined : { headers, length: Number(length) };
}

let date = "";
let dateUntil = 0;
/** Returns the time in HTTP's format, which is exact to the second. */
function dateNow(): string {
  const now = Date.now();
  if (now >= dateUntil) {
    date = new Date(now).toUTCString();
    dateUntil = now - (now % 1000) + 1000;
  }
  return date;
}
