/** Collects HTTP/2 header blocks. One may come in several frames, but no other frames may come between them. */
import { ConnectionError } from "./connection-error.ts";
import { flag, frameType, http2Error } from "./frames.ts";

export interface HeaderBlock {
  readonly stream: number;
  readonly flags: number;
  readonly bytes: Buffer;
}

const MAX_PARTS = 16;

export class HeaderBlocks {
  readonly #maxBytes: number;
  #partialBlock: { stream: number; flags: number; parts: Buffer[]; size: number } | undefined;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** Throws ConnectionError if another frame arrives in the middle of a block. */
  checkOrder(type: number, stream: number): void {
    const expectsMore = this.#partialBlock !== undefined;
    if (expectsMore !== (type === frameType.continuation)) throw new ConnectionError(http2Error.protocol);
    if (expectsMore && stream !== this.#partialBlock?.stream) throw new ConnectionError(http2Error.protocol);
  }

  /**
   * Returns the block once it is complete. There are limits, so that a client can't make us keep an endless one, or one
   * of endlessly many empty parts.
   */
  add(type: number, flags: number, stream: number, payload: Buffer): HeaderBlock | undefined {
    if (type === frameType.headers) this.#begin(flags, stream, payload);
    const block = this.#partialBlock!;
    if (type === frameType.continuation) block.parts.push(payload);
    block.size += payload.length;
    if (block.size > this.#maxBytes || block.parts.length > MAX_PARTS)
      throw new ConnectionError(http2Error.enhanceYourCalm);
    if ((flags & flag.endHeaders) === 0) return undefined;
    this.#partialBlock = undefined;
    const { parts } = block;
    return { stream, flags: block.flags, bytes: parts.length === 1 ? parts[0]! : Buffer.concat(parts) };
  }

  #begin(flags: number, stream: number, payload: Buffer): void {
    // Streams that a client opens have odd ids.
    if (stream % 2 === 0) throw new ConnectionError(http2Error.protocol);
    const content = unpadded(flags, payload);
    // The priority fields, which are ignored, take five bytes.
    this.#partialBlock = {
      stream,
      flags,
      parts: [(flags & flag.priority) === 0 ? content : content.subarray(5)],
      size: 0,
    };
  }
}

export function unpadded(flags: number, payload: Buffer): Buffer {
  if ((flags & flag.padded) === 0) return payload;
  const padding = payload[0] ?? 0;
  if (padding >= payload.length) throw new ConnectionError(http2Error.protocol);
  return payload.subarray(1, payload.length - padding);
}
