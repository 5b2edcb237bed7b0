/** Serializes replies for worker threads, since structured cloning drops classes and can't copy symbols. */
import {
  EncodedReply,
  MultipleReplies,
  NULL_ARRAY,
  OK,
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
} from "../../reply.ts";

/** Each has one field, which is what its constructor takes. */
const CLASSES = [
  ...[SimpleString, ReplyError, ReplyMap, ReplyPairs, ReplyByKey, ReplySet],
  ...[ReplyDouble, PushMessage, MultipleReplies, VerbatimString, EncodedReply, ReplyBoolean],
] as readonly (new (
  field: never,
) => Reply)[];

/** `true` stands for `OK`, and `undefined` for `NULL_ARRAY`. `kind` is an index into `CLASSES`. */
export type PackedReply =
  | number
  | bigint
  | string
  | Uint8Array
  | null
  | true
  | undefined
  | PackedReply[]
  | { readonly kind: number; readonly field: PackedReply };

export function packReply(reply: Reply): PackedReply {
  if (reply === NULL_ARRAY) return undefined;
  if (reply instanceof SimpleString && reply.text === OK.text) return true;
  if (reply === null || typeof reply !== "object" || reply instanceof Uint8Array) return reply;
  if (Array.isArray(reply)) return reply.map(packReply);
  return { kind: CLASSES.findIndex((kind) => reply instanceof kind), field: packReply(Object.values(reply)[0]) };
}

export function unpackReply(reply: PackedReply): Reply {
  if (reply === undefined) return NULL_ARRAY;
  // Commands compare their answers with this very object.
  if (reply === true) return OK;
  if (reply === null || typeof reply !== "object") return reply;
  if (reply instanceof Uint8Array) return Buffer.from(reply.buffer, reply.byteOffset, reply.length);
  if (Array.isArray(reply)) return reply.map(unpackReply);
  const Kind = CLASSES[reply.kind] as (typeof CLASSES)[number];
  return new Kind(unpackReply(reply.field) as never);
}
