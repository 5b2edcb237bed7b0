/** Serves HTTP/1 on connections that use it. Node's own server parses them, but it never listens itself. */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { Duplex } from "node:stream";
import { refuse } from "../../refusals.ts";
import { ConnectionBudget, type MemoryBudget } from "../http2/budget.ts";
import type { LimitedConnection } from "../http2/connection-limiter.ts";
import type { Exchange, ExchangeHandler, HttpHeaders } from "../http2/exchange.ts";
import type { Http2Limits } from "../http2/limits.ts";

const POLL_MS = 1000;

export class Http1Server {
  readonly #server: Server;
  readonly #budget: MemoryBudget;
  readonly #connections = new WeakMap<Duplex, Http1Connection>();

  constructor(limits: Http2Limits, budget: MemoryBudget) {
    this.#budget = budget;
    const { prefaceTimeoutMs, maxHeaderBytes } = limits;
    this.#server = createServer(
      {
        headersTimeout: prefaceTimeoutMs,
        // As in etcd, no time limit: the requests of a stream may arrive for as long as it lasts, and connections stay
        // open for the next request.
        requestTimeout: 0,
        keepAliveTimeout: 0,
        connectionsCheckingInterval: Math.min(POLL_MS, prefaceTimeoutMs),
        maxHeaderSize: maxHeaderBytes,
      },
      (request, response) => this.#connections.get(request.socket)?.beginExchange(request, response),
    );
    this.#server.on("clientError", (_error, socket) => refuseMalformed(socket));
    // This event makes the server start to check for requests whose headers arrive too slowly.
    this.#server.emit("listening");
  }

  /** Hands a socket to Node's server. `first` is the bytes already read from it; `open` gets each request. */
  take(socket: Duplex, first: Buffer, open: (exchange: Exchange) => void): LimitedConnection {
    const connection = new Http1Connection(socket, new ConnectionBudget(this.#budget), open);
    this.#connections.set(socket, connection);
    socket.pause();
    socket.unshift(first);
    this.#server.emit("connection", socket);
    // Resume in the next turn. In this one, the server would miss the bytes that were put back.
    process.nextTick(() => socket.resume());
    return connection;
  }

  stop(): void {
    this.#server.close();
  }
}

function refuseMalformed(socket: Duplex): void {
  if (socket.writable) socket.end("HTTP/1.1 400 Bad Request\r\nconnection: close\r\ncontent-length: 0\r\n\r\n");
  else socket.destroy();
}

class Http1Connection implements LimitedConnection {
  transferredBytes = 0;
  readonly budget: ConnectionBudget;
  readonly #socket: Duplex;
  readonly #open: (exchange: Exchange) => void;
  #openExchanges = 0;
  isDraining = false;

  constructor(socket: Duplex, budget: ConnectionBudget, open: (exchange: Exchange) => void) {
    this.#socket = socket;
    this.budget = budget;
    this.#open = open;
  }

  get isIdle(): boolean {
    return this.#openExchanges === 0;
  }

  get chargedBytes(): number {
    return this.budget.usedBytes;
  }

  beginExchange(request: IncomingMessage, response: ServerResponse): void {
    this.#openExchanges++;
    this.#open(new Http1Exchange(request, response, this));
  }

  endExchange(): void {
    this.#openExchanges--;
    if (this.isDraining) this.drain();
  }

  drain(): void {
    this.isDraining = true;
    if (this.isIdle) this.#socket.end();
  }

  destroy(): void {
    this.#socket.destroy();
  }
}

class Http1Exchange implements Exchange {
  readonly method: string;
  readonly target: string;
  readonly headers: ReadonlyMap<string, string>;
  handler: ExchangeHandler | undefined;
  isClosed = false;
  readonly #response: ServerResponse;
  readonly #connection: Http1Connection;
  #reservedBytes = 0;
  /** Bytes that are written but not yet taken by the client. */
  #unsentBytes = 0;

  constructor(request: IncomingMessage, response: ServerResponse, connection: Http1Connection) {
    this.method = request.method ?? "";
    this.target = request.url ?? "/";
    this.headers = new Map(Object.entries(request.headers).map(([name, value]) => [name, String(value)]));
    this.#response = response;
    this.#connection = connection;
    request.on("data", (bytes: Buffer) => {
      connection.transferredBytes += bytes.length;
      if (!this.isClosed) this.handler?.data(bytes);
    });
    request.on("end", () => {
      if (!this.isClosed) this.handler?.ended();
    });
    request.on("error", () => undefined);
    response.on("drain", () => this.handler?.drained?.());
    response.on("error", () => undefined);
    response.on("close", () => this.#onClosed());
  }

  beginWork(): void {}

  reserve(bytes: number): void {
    if (!this.#connection.budget.hasRoomFor(bytes)) throw refuse("answers-unread");
    this.#reservedBytes += bytes;
    this.#connection.budget.charge(bytes);
  }

  charge(bytes: number): void {
    this.#connection.budget.charge(bytes);
  }

  endWork(): void {
    this.#connection.budget.charge(-this.#reservedBytes);
    this.#reservedBytes = 0;
  }

  begin(status: number, headers: HttpHeaders): void {
    if (this.isClosed) return;
    this.#response.writeHead(status, { ...headers, ...(this.#connection.isDraining && { connection: "close" }) });
  }

  write(bytes: Buffer): boolean {
    if (this.isClosed) return true;
    this.#addUnsent(bytes.length);
    return this.#response.write(bytes, () => this.#addUnsent(-bytes.length));
  }

  end(bytes?: Buffer): void {
    if (this.isClosed) return;
    this.#addUnsent(bytes?.length ?? 0);
    this.#response.end(bytes);
  }

  #addUnsent(bytes: number): void {
    if (this.isClosed) return;
    this.#unsentBytes += bytes;
    this.#connection.budget.charge(bytes);
    // Negative bytes have been sent.
    if (bytes < 0) this.#connection.transferredBytes -= bytes;
  }

  #onClosed(): void {
    this.#addUnsent(-this.#unsentBytes);
    this.isClosed = true;
    this.handler?.closed();
    this.#connection.endExchange();
  }
}
