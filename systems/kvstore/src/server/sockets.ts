/** Socket helpers that the Redis port and the Sentinel port share. */
import type { Server } from "node:net";
import type { Duplex } from "node:stream";
import { acceptInBatches } from "@coracle/base/accept";
import { KvStoreError } from "../errors.ts";

const LINGER_MS = 1000;

/**
 * Passed to `socket.destroy`. Otherwise Node creates an error with a stack trace for each unsent write, which takes
 * seconds for a few dozen stalled subscribers.
 */
export const DROPPED = new KvStoreError("closed", "The server has dropped the connection.");

/** Resolves with the port. */
export function listen(server: Server, host: string, port: number): Promise<number> {
  acceptInBatches(server);
  return new Promise((resolve, reject) => {
    server.once("error", reject);
    server.listen({ host, port }, () => {
      const address = server.address();
      resolve(typeof address === "object" && address ? address.port : 0);
    });
  });
}

/** Sends an error and closes the socket. Input is drained for up to `LINGER_MS`, or the socket would stay open. */
export function rejectConnection(socket: Duplex, error: string): void {
  socket.resume();
  socket.end(`-${error}\r\n`);
  const deadline = setTimeout(() => socket.destroy(), LINGER_MS).unref();
  socket.on("close", () => clearTimeout(deadline));
}

export const isEncrypted = (socket: Duplex): boolean => "encrypted" in socket;

/** Resolves when the socket has sent all of its buffered data, or is closed. */
export function drained(socket: Duplex): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      socket.off("drain", done).off("close", done);
      resolve();
    };
    if (socket.destroyed || !socket.writableNeedDrain) resolve();
    else socket.on("drain", done).on("close", done);
  });
}

/** Up to this size, joining pieces costs less than passing each through Node's stream. */
const MAX_JOINED_BYTES = 40 * 1024;

let joined: Buffer | undefined;

/** Sends the pieces with one system call. */
export function writePieces(socket: Duplex, pieces: readonly Uint8Array[]): void {
  if (pieces.length === 1) return void socket.write(pieces[0] as Uint8Array);
  const sizeBytes = pieces.reduce((sum, { length }) => sum + length, 0);
  if (sizeBytes <= MAX_JOINED_BYTES && socket.writableLength === 0 && !isEncrypted(socket)) {
    writeJoined(socket, pieces);
    return;
  }
  socket.cork();
  for (const piece of pieces) socket.write(piece);
  socket.uncork();
}

function writeJoined(socket: Duplex, pieces: readonly Uint8Array[]): void {
  joined ??= Buffer.alloc(MAX_JOINED_BYTES);
  let end = 0;
  for (const piece of pieces) {
    joined.set(piece, end);
    end += piece.length;
  }
  socket.write(joined.subarray(0, end));
  // The kernel has not taken all of it, so the socket keeps the buffer.
  if (socket.writableLength > 0) joined = undefined;
}
