/** Encodes replies as RESP2, RESP3 or plain lines of text. */

import { latin1 } from "../buffers.ts";
import {
  EncodedReply,
  MultipleReplies,
  NULL_ARRAY,
  PushMessage,
  type Reply,
  ReplyBoolean,
  ReplyByKey,
  ReplyDouble,
  ReplyError,
  ReplyMap,
  ReplyPairs,
  ReplySet,
  SimpleString,
  VerbatimString,
} from "../reply.ts";
import { escaped } from "./inline.ts";
import type { OutputBuffer } from "./output.ts";

export type RespVersion = 2 | 3;

export function writeReply(out: OutputBuffer, reply: Reply, version: RespVersion): void {
  if (reply === null) out.ascii(version === 3 ? "_\r\n" : "$-1\r\n");
  else if (reply === NULL_ARRAY) out.ascii(version === 3 ? "_\r\n" : "*-1\r\n");
  else if (reply instanceof Uint8Array) out.bulk(reply);
  else if (reply instanceof SimpleString) out.line("+", reply.text);
  else if (typeof reply === "number" || typeof reply === "bigint") out.line(":", `${reply}`);
  else if (typeof reply === "string") writeText(out, reply);
  else if (Array.isArray(reply)) writeList(out, reply, version);
  else if (reply instanceof ReplyDouble) writeDecimal(out, reply, version);
  else if (reply instanceof ReplyError) writeLine(out, `-${reply.message}`);
  else if (reply instanceof VerbatimString) writeVerbatim(out, reply, version);
  else if (reply instanceof ReplyMap) writeMap(out, reply, version);
  else if (reply instanceof ReplyPairs)
    if (version === 3) writeList(out, reply.pairs, 3);
    else writeMap(out, reply, 2);
  else if (reply instanceof ReplyByKey)
    if (version === 3) writeMap(out, reply, 3);
    else writeList(out, reply.pairs, 2);
  else if (reply instanceof ReplySet) writeList(out, reply.items, version, version === 3 ? "~" : "*");
  else if (reply instanceof ReplyBoolean) writeBoolean(out, reply, version);
  else if (reply instanceof PushMessage) writeList(out, reply.items, version, version === 3 ? ">" : "*");
  else if (reply instanceof EncodedReply) out.bytes(reply.bytes);
  else if (reply instanceof MultipleReplies) for (const one of reply.replies) writeReply(out, one, version);
  else reply satisfies readonly Reply[];
}

function writeDecimal(out: OutputBuffer, { text }: ReplyDouble, version: RespVersion): void {
  if (version === 3) out.line(",", text);
  else writeAscii(out, text);
}

function writeBoolean(out: OutputBuffer, { bit }: ReplyBoolean, version: RespVersion): void {
  if (version === 3) out.line("#", bit ? "t" : "f");
  else out.line(":", `${bit}`);
}

const SHORT_ASCII = /^[ -~]{0,32}$/;

/** For a word, making a buffer would take several times as long as writing it. */
function writeText(out: OutputBuffer, text: string): void {
  if (SHORT_ASCII.test(text)) writeAscii(out, text);
  else out.bulk(Buffer.from(text));
}

function writeAscii(out: OutputBuffer, text: string): void {
  out.line("$", `${text.length}`);
  out.ascii(text);
  out.ascii("\r\n");
}

/** RESP3 calls this a verbatim string; `txt` is its format. */
function writeVerbatim(out: OutputBuffer, { text }: VerbatimString, version: RespVersion): void {
  const bytes = Buffer.from(version === 3 ? `txt:${text}` : text);
  out.ascii(`${version === 3 ? "=" : "$"}${bytes.length}\r\n`);
  out.bytes(bytes);
  out.ascii("\r\n");
}

/** UTF-8, since errors may quote what the client sent. */
function writeLine(out: OutputBuffer, line: string): void {
  out.bytes(Buffer.from(`${line}\r\n`));
}

function writeMap(out: OutputBuffer, { pairs }: Pick<ReplyMap, "pairs">, version: RespVersion): void {
  out.ascii(version === 3 ? `%${pairs.length}\r\n` : `*${pairs.length * 2}\r\n`);
  writePairs(out, pairs, version);
}

/** Without a flat copy, which would take much time and memory for a large reply. */
function writePairs(out: OutputBuffer, pairs: ReplyMap["pairs"], version: RespVersion): void {
  for (const [first, second] of pairs) {
    writeReply(out, first, version);
    writeReply(out, second, version);
  }
}

function writeList(out: OutputBuffer, list: readonly Reply[], version: RespVersion, prefix = "*"): void {
  out.line(prefix, `${list.length}`);
  for (const reply of list) writeReply(out, reply, version);
}

/**
 * Writes a reply as one line of text, in which the items of lists are separated by `||`. Numbers become OK, or
 * NOT_FOUND if they are 0.
 */
export function writePlain(out: OutputBuffer, reply: Reply): void {
  out.bytes(reply instanceof EncodedReply ? reply.bytes : Buffer.from(`${plain(reply)}\n`, "latin1"));
}

function plain(reply: Reply): string {
  if (reply === null || reply === NULL_ARRAY || reply === 0) return "NOT_FOUND";
  if (typeof reply === "number" || typeof reply === "bigint") return "OK";
  if (reply instanceof ReplyBoolean) return plain(reply.bit);
  if (reply instanceof SimpleString) return reply.text;
  if (reply instanceof ReplyError) return `ERROR: ${reply.message}`;
  if (reply instanceof ReplyMap || reply instanceof ReplyPairs || reply instanceof ReplyByKey)
    return reply.pairs.flat().map(plain).join("||");
  if (reply instanceof ReplySet || reply instanceof PushMessage) return reply.items.map(plain).join("||");
  if (reply instanceof MultipleReplies) return reply.replies.map(plain).join("\n");
  if (reply instanceof VerbatimString || reply instanceof ReplyDouble) return escaped(reply.text);
  if (reply instanceof EncodedReply) return latin1(reply.bytes);
  if (typeof reply === "string") return escaped(reply);
  return reply instanceof Uint8Array ? escaped(latin1(reply)) : reply.map(plain).join("||");
}
