/** An incremental parser of SPDY/3.1 frames. */
import { StreamError } from "../errors.ts";
import { checkVersion, decodeControl, FRAME_HEADER_BYTES, type Frame } from "./frames.ts";

/** Control frames contain little more than headers. */
const MAX_CONTROL_BYTES = 64 * 1024;

/**
 * Splits a byte stream into frames, regardless of how it is divided into chunks. Buffers at most one control frame. The
 * payload of DATA frames is passed on as it arrives, so that even a frame of 16 MiB needs no memory.
 */
export class FrameParser {
  #pending: Buffer = Buffer.alloc(0);
  /** The DATA frame that is being received. */
  #data: { readonly streamId: number; readonly fin: boolean; left: number } | undefined;

  /**
   * Returns the frames that `chunk` completes. @throws StreamError Protocol, TooLarge: the connection can't be used any
   * more.
   */
  *push(chunk: Buffer): Generator<Frame> {
    this.#pending = this.#pending.length === 0 ? chunk : Buffer.concat([this.#pending, chunk]);
    for (let frame = this.#next(); frame; frame = this.#next()) yield frame;
  }

  #next(): Frame | undefined {
    if (this.#data) return this.#dataPart(this.#data);
    if (this.#pending.length < FRAME_HEADER_BYTES) return undefined;
    // The header: a control bit, then the version and type or else a stream id (31), flags (8), length (24 bits).
    const firstWord = this.#pending.readUInt32BE(0);
    const length = this.#pending.readUIntBE(5, 3);
    const flags = this.#pending.readUInt8(4);
    if ((firstWord & 0x80000000) !== 0) return this.#control(firstWord, flags, length);
    this.#take(FRAME_HEADER_BYTES);
    this.#data = { streamId: firstWord, fin: (flags & 1) !== 0, left: length };
    return this.#dataPart(this.#data);
  }

  #control(firstWord: number, flags: number, length: number): Frame | undefined {
    checkVersion(firstWord >>> 16);
    if (length > MAX_CONTROL_BYTES)
      throw new StreamError("TooLarge", `SPDY control frame of ${length} bytes exceeds ${MAX_CONTROL_BYTES}`);
    if (this.#pending.length < FRAME_HEADER_BYTES + length) return undefined;
    const frame = this.#take(FRAME_HEADER_BYTES + length);
    return decodeControl(firstWord & 0xffff, flags, frame.subarray(FRAME_HEADER_BYTES));
  }

  #dataPart(frame: { readonly streamId: number; readonly fin: boolean; left: number }): Frame | undefined {
    if (this.#pending.length === 0 && frame.left > 0) return undefined;
    const data = this.#take(Math.min(frame.left, this.#pending.length));
    frame.left -= data.length;
    const isLast = frame.left === 0;
    if (isLast) this.#data = undefined;
    return { type: "data", streamId: frame.streamId, fin: isLast && frame.fin, data };
  }

  #take(bytes: number): Buffer {
    const taken = this.#pending.subarray(0, bytes);
    this.#pending = this.#pending.subarray(bytes);
    return taken;
  }
}
