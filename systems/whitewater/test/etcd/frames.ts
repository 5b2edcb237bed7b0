/** Writes and reads HTTP/2 frames by hand, so that tests can send what no library would. */
import { connect } from "node:net";

export const preface = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");

export function frame(type: number, flags: number, stream: number, payload: Buffer | string = ""): Buffer {
  const content = Buffer.from(payload);
  const head = Buffer.alloc(9);
  head.writeUIntBE(content.length, 0, 3);
  head[3] = type;
  head[4] = flags;
  head.writeUInt32BE(stream, 5);
  return Buffer.concat([head, content]);
}

export const settings = frame(4, 0, 0);

/** Sends the bytes. Resolves with everything that the server sent until it closed the connection. */
export function sendTo(port: number, ...parts: Buffer[]): Promise<Buffer> {
  const socket = connect(port, "127.0.0.1");
  const received: Buffer[] = [];
  socket.on("data", (chunk) => received.push(chunk));
  socket.on("error", () => undefined);
  socket.write(Buffer.concat(parts));
  return new Promise((resolve) => socket.once("close", () => resolve(Buffer.concat(received))));
}

/** Returns the code of the GOAWAY frame at the end of the received bytes. */
export function goaway(received: Buffer): number {
  let at = 0;
  let code = -1;
  while (at + 9 <= received.length) {
    const length = received.readUIntBE(at, 3);
    if (received[at + 3] === 7) code = received.readUInt32BE(at + 13);
    at += 9 + length;
  }
  return code;
}

/** Counts the bytes of content in DATA frames. */
export function dataBytes(received: Buffer): number {
  let bytes = 0;
  for (let at = 0; at + 9 <= received.length;) {
    const length = received.readUIntBE(at, 3);
    if (received[at + 3] === 0) bytes += Math.min(length, received.length - at - 9);
    at += 9 + length;
  }
  return bytes;
}

/** Encodes a call's headers without compression. */
export function headers(rows: readonly (readonly [string, string])[]): Buffer {
  const text = (value: string): Buffer => Buffer.concat([Buffer.from([value.length]), Buffer.from(value)]);
  return Buffer.concat(rows.flatMap(([name, value]) => [Buffer.from([0]), text(name), text(value)]));
}
export const call = headers([
  [":method", "POST"],
  [":path", "/etcdserverpb.KV/Range"],
  ["content-type", "application/grpc"],
]);
