/** Sends a snapshot on a client's connection: bulk strings of any length, then an empty one as the end. */

import type { Duplex } from "node:stream";
import { damageIn } from "@coracle/base/integrity";
import { ReaderError } from "@coracle/base/readers";
import { messageOf } from "../errors.ts";
import { drained } from "./sockets.ts";

/** If the data turns out to be damaged, or the client is too slow, an error reply takes the place of the end. */
export async function streamSnapshot(socket: Duplex, chunks: AsyncIterable<Uint8Array>): Promise<void> {
  try {
    await sendChunks(socket, chunks);
  } catch (error) {
    const prefix = error instanceof ReaderError ? "ERR" : damageIn(error) && "MISCONF";
    if (!prefix) throw error;
    socket.write(`-${prefix} ${messageOf(error).replaceAll(/[\r\n]/g, " ")}\r\n`);
  }
}

async function sendChunks(socket: Duplex, chunks: AsyncIterable<Uint8Array>): Promise<void> {
  for await (const chunk of chunks) {
    if (socket.destroyed) return;
    socket.cork();
    socket.write(`$${chunk.length}\r\n`);
    socket.write(chunk);
    socket.write("\r\n");
    socket.uncork();
    if (socket.writableNeedDrain) await drained(socket);
  }
  socket.write("$0\r\n\r\n");
}
