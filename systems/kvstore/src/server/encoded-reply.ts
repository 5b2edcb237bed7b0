/** Encodes a reply ahead of time, in a turn or on another thread, where encoding all replies at the end would take long. */
import { EncodedReply, type Reply } from "../reply.ts";
import { type RespVersion, writeReply } from "../resp/encode.ts";
import { OutputBuffer } from "../resp/output.ts";

/** Its pages are never written twice, so all replies can share it. */
const OUTPUT = new OutputBuffer();

export function encoded(reply: Reply, version: RespVersion): EncodedReply {
  writeReply(OUTPUT, reply, version);
  const pieces = OUTPUT.take();
  return new EncodedReply(pieces.length === 1 ? (pieces[0] as Uint8Array) : Buffer.concat(pieces));
}
