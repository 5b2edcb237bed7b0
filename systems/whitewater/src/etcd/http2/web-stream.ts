/** A stream with plain HTTP instead of gRPC. `curl` sends this if TLS offers both versions of HTTP. */
import type { Exchange, ExchangeHandler, HttpHeaders } from "./exchange.ts";
import { flag, frame, frameType } from "./frames.ts";
import { encodeHeaders } from "./hpack.ts";
import { Stream } from "./stream.ts";

export class WebStream extends Stream<ExchangeHandler> implements Exchange {
  get method(): string {
    return this.headers.get(":method") ?? "";
  }

  get target(): string {
    return this.headers.get(":path") ?? "/";
  }

  receive(bytes: Buffer): void {
    if (!this.isClosed) this.handler?.data(bytes);
  }

  begin(status: number, headers: HttpHeaders): void {
    if (this.isClosed || this.hasSentHeaders) return;
    this.hasSentHeaders = true;
    const block = encodeHeaders([[":status", String(status)], ...Object.entries(headers)]);
    this.connection.write(frame(frameType.headers, flag.endHeaders, this.id, block));
  }

  write(bytes: Buffer): boolean {
    if (this.isClosed || this.finalFrame !== undefined) return true;
    this.enqueue(bytes);
    return this.hasRoom();
  }

  end(bytes?: Buffer): void {
    if (this.isClosed || this.finalFrame !== undefined) return;
    if (bytes !== undefined && bytes.length > 0) this.enqueue(bytes);
    this.finalFrame = frame(frameType.data, flag.endStream, this.id, Buffer.alloc(0));
    this.pump();
  }
}
