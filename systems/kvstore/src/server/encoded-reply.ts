/** Encodes a reply to RESP early, since encoding many replies at the end would block the event loop. */
import { EncodedReply, type Reply } from "../reply.ts";
import { type RespVersion, writeReply } from "../resp/encode.ts";
import { OutputBuffer } from "../resp/output.ts";

/** Shared by all replies. That is safe, since the buffer never overwrites bytes that were taken from it. */
const OUTPUT = new OutputBuffer();

export function encoded(reply: Reply, version: RespVersion): EncodedReply {
  writeReply(OUTPUT, reply, version);
  const pieces = OUTPUT.take();
  return new EncodedReply(pieces.length === 1 ? (pieces[0] as Uint8Array) : Buffer.concat(pieces));
}
