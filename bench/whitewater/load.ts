/**
 * Clients that speak just enough gRPC to send one request at a time. A general client library would need more CPU time
 * than the servers that are measured. Frames are those of HTTP/2 (RFC 9113). Header fields are sent uncompressed, and
 * answers are recognised only by the types of their frames.
 */

import { connect, type Socket } from "node:net";
import { inParallel, type Throughput, throughput } from "../harness/measure.ts";

export const DATA = 0;
export const HEADERS = 1;
const RESET = 3;
const PING = 6;
const GOAWAY = 7;
const END_STREAM = 1;
export const END_HEADERS = 4;
const ACK = 1;
const HEAD_BYTES = 9;
const FRAME_BYTES = 16_384;
export const VALUE = Buffer.alloc(1024, "v");

export interface LoadResult extends Throughput {
  readonly failed: number;
}

/** Opens `clients` connections, distributed over the ports. Each sends one request after another for `seconds`. */
export async function load(
  ports: readonly number[],
  clients: number,
  seconds: number,
  method: string,
  messageOf: (n: number) => Buffer,
): Promise<LoadResult> {
  const callers = await inParallel(clients, (i) => Caller.open(ports[i % ports.length] as number, method));
  let next = 0;
  const senders = callers.map((caller) => () => caller.ask(messageOf(next++)));
  const result = await closedLoop(senders, seconds);
  for (const caller of callers) caller.close();
  return result;
}

/** Sends one request, and resolves with whether it succeeded. */
type Send = () => Promise<boolean>;

/** Each sender sends one request after another for `seconds`. */
export async function closedLoop(senders: readonly Send[], seconds: number): Promise<LoadResult> {
  const latencies: number[] = [];
  let failed = 0;
  const startedAt = performance.now();
  const end = startedAt + seconds * 1000;
  const run = async (send: Send): Promise<void> => {
    while (performance.now() < end) {
      const sentAt = performance.now();
      if (await send()) latencies.push(performance.now() - sentAt);
      else failed++;
    }
  };
  await Promise.all(senders.map(run));
  return { ...throughput(latencies, (performance.now() - startedAt) / 1000), failed };
}

/** Puts `count` keys, from `clients` connections at once. */
export async function fill(ports: readonly number[], clients: number, count: number, keyOf: (n: number) => string) {
  let next = 0;
  await inParallel(clients, async (i) => {
    const caller = await Caller.open(ports[i % ports.length] as number, PUT);
    while (next < count) await caller.ask(putOf(keyOf(next++), VALUE));
    caller.close();
  });
}

/** Sends one put on a new connection, and gives up after the timeout. Returns whether it was acknowledged. */
export async function putOnce(port: number, message: Buffer, timeoutMs: number): Promise<boolean> {
  const caller = await Caller.open(port, PUT);
  const timer = setTimeout(() => caller.close(), timeoutMs);
  const isWritten = await caller.ask(message);
  clearTimeout(timer);
  caller.close();
  return isWritten;
}

/** Calls `onFrame` for each frame that arrives, except for pings, which it answers. */
export function readFrames(socket: Socket, onFrame: (type: number, flags: number, length: number) => void): void {
  let rest: Buffer = Buffer.alloc(0);
  socket.on("data", (chunk: Buffer) => {
    const bytes = rest.length > 0 ? Buffer.concat([rest, chunk]) : chunk;
    let at = 0;
    while (bytes.length - at >= HEAD_BYTES) {
      const length = bytes.readUIntBE(at, 3);
      const end = at + HEAD_BYTES + length;
      if (end > bytes.length) break;
      const type = bytes[at + 3] ?? 0;
      const flags = bytes[at + 4] ?? 0;
      if (type !== PING) onFrame(type, flags, length);
      else if ((flags & ACK) === 0) socket.write(frame(PING, ACK, 0, bytes.subarray(at + HEAD_BYTES, end)));
      at = end;
    }
    rest = bytes.subarray(at);
  });
}

/** A connection with at most one request under way. */
export class Caller {
  readonly #socket: Socket;
  readonly #headers: Buffer;
  #stream = -1;
  #hasMessage = false;
  /** Bytes of answers that the window does not cover again yet. */
  #taken = 0;
  #settle: ((isAnswered: boolean) => void) | undefined;

  constructor(socket: Socket, method: string) {
    this.#socket = socket;
    this.#headers = callHeaders(method);
    socket.write(GREETING);
    readFrames(socket, (type, flags, length) => this.#take(type, flags, length));
    socket.on("error", () => {});
    socket.on("close", () => this.#settled(false));
  }

  static open(port: number, method: string, host = "127.0.0.1"): Promise<Caller> {
    return new Promise((resolve, reject) => {
      const socket = connect({ host, port, noDelay: true }, () => resolve(new Caller(socket, method)));
      socket.once("error", reject);
    });
  }

  /** Returns true if the request was answered and not refused. */
  ask(message: Buffer): Promise<boolean> {
    if (this.#socket.destroyed) return Promise.resolve(false);
    this.#stream += 2;
    this.#hasMessage = false;
    return new Promise((resolve) => {
      this.#settle = resolve;
      this.#socket.write(
        Buffer.concat([
          frame(HEADERS, END_HEADERS, this.#stream, this.#headers),
          ...dataFrames(this.#stream, prefixed(message)),
        ]),
      );
    });
  }

  close(): void {
    this.#socket.destroy();
  }

  #take(type: number, flags: number, length: number): void {
    if (type === DATA) {
      this.#hasMessage = true;
      this.#giveBack(length);
    } else if (type === RESET || type === GOAWAY) this.#settled(false);
    else if (type === HEADERS && (flags & END_STREAM) !== 0) this.#settled(this.#hasMessage);
  }

  /** The window of the connection covers many answers, but not all. */
  #giveBack(bytes: number): void {
    this.#taken += bytes;
    if (this.#taken < 1 << 28) return;
    this.#socket.write(windowUpdate(this.#taken));
    this.#taken = 0;
  }

  #settled(isAnswered: boolean): void {
    const settle = this.#settle;
    this.#settle = undefined;
    settle?.(isAnswered);
  }
}

export function frame(type: number, flags: number, stream: number, payload: Buffer): Buffer {
  const head = Buffer.alloc(HEAD_BYTES);
  head.writeUIntBE(payload.length, 0, 3);
  head[3] = type;
  head[4] = flags;
  head.writeUInt32BE(stream, 5);
  return Buffer.concat([head, payload]);
}

/** Ignores flow control, so `bytes` must fit into the server's first window of 64 KiB. */
function dataFrames(stream: number, bytes: Buffer): Buffer[] {
  if (bytes.length <= FRAME_BYTES) return [frame(DATA, END_STREAM, stream, bytes)];
  return [frame(DATA, 0, stream, bytes.subarray(0, FRAME_BYTES)), ...dataFrames(stream, bytes.subarray(FRAME_BYTES))];
}

/** gRPC puts a flag and the length before each message. */
export function prefixed(message: Buffer): Buffer {
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(message.length, 1);
  return Buffer.concat([prefix, message]);
}

function windowUpdate(bytes: number): Buffer {
  const payload = Buffer.alloc(4);
  payload.writeUInt32BE(bytes);
  return frame(8, 0, 0, payload);
}

const PREFACE = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
/** SETTINGS_INITIAL_WINDOW_SIZE: an answer may have any length. */
const WIDE_STREAMS = frame(4, 0, 0, Buffer.of(0, 4, 0x7f, 0xff, 0xff, 0xff));
/** What a client sends first on each connection. */
export const GREETING = Buffer.concat([PREFACE, WIDE_STREAMS, windowUpdate(0x7ffe0000)]);

/** Encodes header fields as HPACK literals without indexing (RFC 7541, 6.2.2). Each must have fewer than 127 bytes. */
function headerBlock(fields: readonly (readonly [string, string])[]): Buffer {
  const text = (value: string): Buffer[] => [Buffer.of(value.length), Buffer.from(value)];
  return Buffer.concat(fields.flatMap(([name, value]) => [Buffer.of(0), ...text(name), ...text(value)]));
}

export const callHeaders = (method: string): Buffer =>
  headerBlock([
    [":method", "POST"],
    [":scheme", "http"],
    [":path", method],
    [":authority", "bench"],
    ["content-type", "application/grpc"],
    ["te", "trailers"],
  ]);

export const bytesField = (number: number, value: Buffer): Buffer =>
  Buffer.concat([Buffer.of(number * 8 + 2), varint(value.length), value]);

function varint(value: number): Buffer {
  const bytes: number[] = [];
  let rest = value;
  for (; rest >= 128; rest >>>= 7) bytes.push((rest & 127) | 128);
  return Buffer.from([...bytes, rest]);
}

export const PUT = "/etcdserverpb.KV/Put";
export const RANGE = "/etcdserverpb.KV/Range";

export const putOf = (key: string, value: Buffer): Buffer =>
  Buffer.concat([bytesField(1, Buffer.from(key)), bytesField(2, value)]);

/** With `isSerializable`, the member answers from its own state. `end` makes it a range. */
export const rangeOf = (key: string, isSerializable: boolean, end = ""): Buffer =>
  Buffer.concat([
    bytesField(1, Buffer.from(key)),
    ...(end === "" ? [] : [bytesField(2, Buffer.from(end))]),
    ...(isSerializable ? [Buffer.of(7 * 8, 1)] : []),
  ]);
