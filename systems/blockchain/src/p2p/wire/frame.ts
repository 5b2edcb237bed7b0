/**
 * Frames of the plaintext P2P transport (v1): 4 bytes for the network's magic, 12 for the command, 4 for the length and
 * 4 for the checksum, followed by the payload. A length above the limit of its command is refused.
 */
import { sha256d } from "../../primitives/hash.ts";
import { P2pError } from "../errors.ts";
import { LIMITS } from "../limits.ts";
import { ByteQueue } from "./byte-queue.ts";

const HEADER_BYTES = 24;
export const COMMAND_BYTES = 12;
/** The command of the first message on every connection, as it is in the header. */
export const VERSION_COMMAND = Buffer.from("version".padEnd(COMMAND_BYTES, "\0"), "latin1");

export interface Frame {
  readonly command: string;
  readonly payload: Buffer;
  /** Why the message must be ignored, although it is clear where the next one begins. */
  readonly fault?: string;
}

/** The bytes that a message takes on a plain connection. */
export const frameBytes = (payloadBytes: number): number => HEADER_BYTES + payloadBytes;

export function encodeFrame(magic: Buffer, command: string, payload: Buffer): Buffer {
  const frame = Buffer.alloc(HEADER_BYTES + payload.length);
  magic.copy(frame, 0);
  frame.write(command, 4, COMMAND_BYTES, "latin1");
  frame.writeUInt32LE(payload.length, 16);
  sha256d(payload).copy(frame, 20, 0, 4);
  payload.copy(frame, HEADER_BYTES);
  return frame;
}

interface FrameHeader {
  readonly command: string | undefined;
  readonly checksum: Buffer;
}

/** Splits a stream into frames. Must not be used again after it has thrown. */
export class FrameDecoder {
  readonly #magic: Buffer;
  readonly #limitOf: (command: string) => number;
  readonly #received = new ByteQueue();
  #bytesNeeded = HEADER_BYTES;
  #header: FrameHeader | undefined;

  /** `limitOf` returns the longest payload allowed for a command. */
  constructor(magic: Buffer, limitOf: (command: string) => number = () => LIMITS.payloadBytes) {
    this.#magic = magic;
    this.#limitOf = limitOf;
  }

  /** The number of bytes that wait for the rest of their frame. */
  get heldBytes(): number {
    return this.#received.length;
  }

  /**
   * Yields the frames that `chunk` completes. Throws P2pError `malformed` if a message is too long, or `unsuitable` for
   * another network's magic.
   */
  *push(chunk: Buffer): Generator<Frame> {
    this.#received.append(chunk);
    while (this.#received.length >= this.#bytesNeeded) {
      const bytes = this.#received.take(this.#bytesNeeded);
      if (this.#header === undefined) this.#readHeader(bytes);
      else yield this.#readPayload(this.#header, bytes);
    }
  }

  #readHeader(bytes: Buffer): void {
    const magic = bytes.subarray(0, 4);
    if (!magic.equals(this.#magic))
      throw new P2pError("unsuitable", `Header error: Wrong MessageStart ${magic.toString("hex")} received`);
    const command = commandOf(bytes.subarray(4, 4 + COMMAND_BYTES));
    const length = bytes.readUInt32LE(16);
    const limit = Math.min(LIMITS.payloadBytes, this.#limitOf(command ?? ""));
    if (length > limit) throw new P2pError("malformed", `Header error: Size too large (${command}, ${length} bytes)`);
    this.#header = { command, checksum: Buffer.from(bytes.subarray(20, 24)) };
    this.#bytesNeeded = length;
  }

  #readPayload({ command, checksum }: FrameHeader, payload: Buffer): Frame {
    this.#header = undefined;
    this.#bytesNeeded = HEADER_BYTES;
    if (command === undefined) return { command: "", payload, fault: "Header error: Invalid message type" };
    const actual = sha256d(payload).subarray(0, 4);
    if (actual.equals(checksum)) return { command, payload: this.#received.detach(payload) };
    const found = `${command}, ${payload.length} bytes`;
    const hex = (bytes: Buffer): string => bytes.toString("hex");
    const fault = `Header error: Wrong checksum (${found}), expected ${hex(actual)} was ${hex(checksum)}`;
    return { command, payload, fault };
  }
}

/** Reads a command: text, padded with zeros. Undefined if the bytes are none. */
export function commandOf(bytes: Buffer): string | undefined {
  const end = bytes.indexOf(0);
  const text = bytes.toString("latin1", 0, end < 0 ? COMMAND_BYTES : end);
  const isPadded = end < 0 || bytes.subarray(end).every((byte) => byte === 0);
  return isPadded && /^[ -~]+$/.test(text) ? text : undefined;
}
