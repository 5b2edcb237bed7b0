/**
 * Watches and logs over WebSocket, as the Java client asks for them by default. Their handlers write to a response as
 * usual; each piece that they write becomes a message.
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Duplex } from "node:stream";
import { Writable } from "node:stream";
import { type WebSocket, WebSocketServer } from "ws";

/** A request to switch protocols, with the data that came after it. */
export interface Upgrade {
  readonly request: IncomingMessage;
  readonly socket: Duplex;
  readonly head: Buffer;
}

/** Small, since clients send no data on these connections. */
const MAX_MESSAGE_BYTES = 4096;
const TOKEN_PROTOCOL = "base64url.bearer.authorization.k8s.io.";
const BASE64_PROTOCOL = "base64.binary.k8s.io";

/** Stands in for a ServerResponse. It upgrades on the first write or flush; until then, errors can go over HTTP. */
class WebSocketResponse extends Writable {
  statusCode = 200;
  readonly #upgrade: Upgrade;
  readonly #isText: boolean;
  #client: WebSocket | undefined;

  constructor(upgrade: Upgrade, isText: boolean) {
    super();
    this.#upgrade = upgrade;
    this.#isText = isText;
    upgrade.socket.once("close", () => this.destroy());
  }

  get headersSent(): boolean {
    return this.#client !== undefined;
  }

  /** A handshake has no room for the headers of an ordinary response. */
  setHeader(): this {
    return this;
  }

  getHeader(): undefined {
    return undefined;
  }

  writeHead(): this {
    return this;
  }

  flushHeaders(): void {
    if (this.#client !== undefined || this.destroyed) return;
    const server = new WebSocketServer({
      noServer: true,
      maxPayload: MAX_MESSAGE_BYTES,
      perMessageDeflate: false,
      handleProtocols: (offered) => [...offered].find((name) => !name.startsWith(TOKEN_PROTOCOL)) ?? false,
    });
    const { request, socket, head } = this.#upgrade;
    server.handleUpgrade(request, socket, head, (client) => {
      client.on("error", () => client.terminate());
      this.#client = client;
    });
  }

  override _write(chunk: Buffer, _: BufferEncoding, done: (error?: Error) => void): void {
    this.flushHeaders();
    const client = this.#client;
    if (client === undefined) {
      done(); // the handshake was invalid, and the client has been told
      return;
    }
    const isEncoded = client.protocol === BASE64_PROTOCOL;
    client.send(isEncoded ? chunk.toString("base64") : chunk, { binary: !this.#isText && !isEncoded }, done);
  }

  override _final(done: () => void): void {
    this.flushHeaders();
    this.#client?.close(1000);
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    // After a regular end, the client still has to agree to close.
    if (!this.writableFinished) this.#client?.terminate();
    done(error);
  }
}

/** The cast is safe: the handlers only use the members that `WebSocketResponse` implements. */
export const overWebSocket = (upgrade: Upgrade, isText: boolean): ServerResponse =>
  new WebSocketResponse(upgrade, isText) as unknown as ServerResponse;
