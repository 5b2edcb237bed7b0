/**
 * The publisher's side of ZeroMQ's protocol, ZMTP 3.1 (rfc.zeromq.org/spec/37), without security (NULL mechanism).
 *
 * Both sides first send a greeting of 64 bytes, and a READY command that names their type of socket. Then everything is
 * in frames: a byte of flags, the length, and the body. A message is one or more frames.
 */
import { BlockchainError } from "../errors.ts";

const GREETING_BYTES = 64;
const MAJOR_VERSION_OFFSET = 10;
const MECHANISM_OFFSET = 12;
const MECHANISM = "NULL".padEnd(20, "\0");

/** The flags of a frame: more frames follow, its length takes 8 bytes, and it is a command. */
const MORE = 1;
const LONG = 2;
const COMMAND = 4;

/** Subscribers only send topics and short commands. */
const MAX_FRAME_BYTES = 1024;

const refuse = (message: string): BlockchainError => new BlockchainError("malformed", message);

export const greeting: Buffer = Buffer.alloc(GREETING_BYTES);
// The signature (0xff, 8 bytes of padding, 0x7f), then the version: 3.1.
greeting.set([0xff, 0, 0, 0, 0, 0, 0, 0, 1, 0x7f, 3, 1]);
greeting.write(MECHANISM, MECHANISM_OFFSET, "latin1");

function checkGreeting(bytes: Buffer): void {
  if (bytes[0] !== 0xff || bytes[9] !== 0x7f || (bytes[MAJOR_VERSION_OFFSET] as number) < 3)
    throw refuse("it does not speak ZMTP 3");
  const mechanism = bytes.toString("latin1", MECHANISM_OFFSET, MECHANISM_OFFSET + MECHANISM.length);
  if (mechanism !== MECHANISM) throw refuse("it wants encryption or a password, which this node does not offer");
}

function frame(body: Buffer, flags: number): readonly Buffer[] {
  if (body.length < 256) return [Buffer.of(flags, body.length), body];
  const head = Buffer.alloc(9);
  head[0] = flags | LONG;
  head.writeBigUInt64BE(BigInt(body.length), 1);
  return [head, body];
}

export const encodeMessage = (parts: readonly Buffer[]): Buffer =>
  Buffer.concat(parts.flatMap((part, i) => frame(part, i < parts.length - 1 ? MORE : 0)));

/** A command's body begins with its name, preceded by the name's length. */
export function encodeCommand(name: string, data: Buffer): Buffer {
  const body = Buffer.concat([Buffer.of(name.length), Buffer.from(name, "latin1"), data]);
  return Buffer.concat(frame(body, COMMAND));
}

const property = (name: string, value: string): Buffer => {
  const length = Buffer.alloc(4);
  length.writeUInt32BE(value.length);
  return Buffer.concat([Buffer.of(name.length), Buffer.from(name, "latin1"), length, Buffer.from(value, "latin1")]);
};

export const ready: Buffer = encodeCommand("READY", property("Socket-Type", "PUB"));

export type Received =
  | { readonly kind: "command"; readonly name: string; readonly data: Buffer }
  | { readonly kind: "message"; readonly body: Buffer };

function received(flags: number, body: Buffer): Received {
  if ((flags & COMMAND) === 0) return { kind: "message", body };
  const end = 1 + (body[0] ?? 0);
  return { kind: "command", name: body.toString("latin1", 1, end), data: body.subarray(end) };
}

/** Splits what a subscriber sends into frames. Must not be used again after it has thrown. */
export class Decoder {
  #waiting: Buffer = Buffer.alloc(0);
  #isGreeted = false;

  /** Throws `malformed` if the other side is not a subscriber that this node can serve. */
  *push(chunk: Buffer): Generator<Received> {
    this.#waiting = Buffer.concat([this.#waiting, chunk]);
    if (!this.#isGreeted) {
      if (this.#waiting.length < GREETING_BYTES) return;
      checkGreeting(this.#waiting);
      this.#isGreeted = true;
      this.#waiting = this.#waiting.subarray(GREETING_BYTES);
    }
    for (let next = this.#take(); next; next = this.#take()) yield next;
  }

  #take(): Received | undefined {
    const bytes = this.#waiting;
    const flags = bytes[0] ?? 0;
    const headBytes = flags & LONG ? 9 : 2;
    if (bytes.length < headBytes) return undefined;
    const size = flags & LONG ? Number(bytes.readBigUInt64BE(1)) : (bytes[1] as number);
    if (size > MAX_FRAME_BYTES) throw refuse(`it sends ${size} bytes at once`);
    const end = headBytes + size;
    if (bytes.length < end) return undefined;
    this.#waiting = bytes.subarray(end);
    return received(flags, bytes.subarray(headBytes, end));
  }
}
