/**
 * Frames: `length u32 | type u8 | channel u32 | payload`, big-endian; `length` counts what follows it. `channel` is the
 * number that the side which began a request or a stream gave it; 0 for anything else. The parts of a payload are
 * written without being joined.
 */
import { WireError } from "./errors.ts";

export const FrameType = {
  hello: 0,
  welcome: 1,
  refuse: 2,
  ping: 3,
  pong: 4,
  message: 5,
  request: 6,
  response: 7,
  failure: 8,
  cancel: 9,
  streamOpen: 10,
  streamData: 11,
  streamEnd: 12,
  /** From the receiver: this many more bytes may be sent. */
  streamCredit: 13,
  /** From the receiver: everything was taken (empty payload), or the reason why not. */
  streamResult: 14,
  /** From the sender: the stream ends early. */
  streamAbort: 15,
  /** Part of the handshake if there is a secret. */
  challenge: 16,
  prove: 17,
} as const;
export type FrameType = (typeof FrameType)[keyof typeof FrameType];

export interface Frame {
  readonly type: number;
  readonly channel: number;
  readonly payload: Buffer;
}

const FRAME_HEADER_BYTES = 9;
const TYPE_AND_CHANNEL_BYTES = 5;

export function frameHeader(type: FrameType, channel: number, payloadBytes: number): Buffer {
  const header = Buffer.allocUnsafe(FRAME_HEADER_BYTES);
  header.writeUInt32BE(TYPE_AND_CHANNEL_BYTES + payloadBytes, 0);
  header[4] = type;
  header.writeUInt32BE(channel, 5);
  return header;
}

/**
 * Cuts a byte stream into frames. If a frame lies within one chunk, its payload is a view of that chunk, so chunks must
 * not be reused. Invariant: it never holds more than one frame's bytes, and refuses a frame longer than `maxFrameBytes`
 * before it buffers it.
 */
export class FrameParser {
  readonly #maxFrameBytes: () => number;
  #partialLength: Buffer = Buffer.alloc(0);
  /** The buffer of a frame that spans several chunks, and how much of it has arrived. */
  #partial: Buffer | undefined;
  #filled = 0;

  /** `maxFrameBytes` is called for each frame, because the limit is small until the handshake is done. */
  constructor(maxFrameBytes: () => number) {
    this.#maxFrameBytes = maxFrameBytes;
  }

  /** Passes each complete frame to `onFrame`. Throws WireError `protocol`; the parser can't be used after that. */
  push(chunk: Buffer, onFrame: (frame: Frame) => void): void {
    let at = this.#partial ? this.#continuePartial(chunk, onFrame) : 0;
    let data = chunk;
    if (this.#partialLength.length > 0) {
      data = Buffer.concat([this.#partialLength, chunk]);
      this.#partialLength = Buffer.alloc(0);
      at = 0;
    }
    while (data.length - at >= 4) {
      const end = at + 4 + this.#checkedLength(data.readUInt32BE(at));
      if (end > data.length) {
        this.#beginPartial(data.subarray(at), end - at);
        return;
      }
      onFrame(decode(data.subarray(at + 4, end)));
      at = end;
    }
    if (at < data.length) this.#partialLength = Buffer.from(data.subarray(at));
  }

  #checkedLength(length: number): number {
    const max = this.#maxFrameBytes();
    if (length < TYPE_AND_CHANNEL_BYTES) throw new WireError("protocol", `a frame of ${length} bytes is too short`);
    if (length > max) throw new WireError("protocol", `a frame of ${length} bytes is longer than the limit of ${max}`);
    return length;
  }

  #beginPartial(start: Buffer, frameBytes: number): void {
    this.#partial = Buffer.allocUnsafe(frameBytes);
    this.#filled = start.copy(this.#partial);
  }

  /** Adds bytes to the unfinished frame. Returns how many bytes of the chunk it took. */
  #continuePartial(chunk: Buffer, onFrame: (frame: Frame) => void): number {
    const partial = this.#partial as Buffer;
    const taken = chunk.copy(partial, this.#filled);
    this.#filled += taken;
    if (this.#filled === partial.length) {
      this.#partial = undefined;
      onFrame(decode(partial.subarray(4)));
    }
    return taken;
  }
}

function decode(body: Buffer): Frame {
  return { type: body[0] as number, channel: body.readUInt32BE(1), payload: body.subarray(TYPE_AND_CHANNEL_BYTES) };
}
