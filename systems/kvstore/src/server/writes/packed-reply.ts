/** Serializes replies for worker threads, since structured cloning drops classes and can't copy symbols. */
import {
  Decimal,
  Encoded,
  NO_LIST,
  OK,
  Push,
  type Reply,
  ReplyByKey,
  ReplyError,
  ReplyMap,
  ReplyPairs,
  ReplySet,
  Report,
  Several,
  Status,
} from "../../reply.ts";

/** Each has one field, which is what its constructor takes. */
const CLASSES = [
  ...[Status, ReplyError, ReplyMap, ReplyPairs, ReplyByKey, ReplySet],
  ...[Decimal, Push, Several, Report, Encoded],
] as readonly (new (
  field: never,
) => Reply)[];

export type PackedReply =
  | number
  | bigint
  | string
  | Uint8Array
  | null
  | undefined
  | PackedReply[]
  | { readonly kind: number; readonly field: PackedReply };

export function packed(reply: Reply): PackedReply {
  if (reply === NO_LIST) return undefined;
  if (reply === null || typeof reply !== "object" || reply instanceof Uint8Array) return reply;
  if (Array.isArray(reply)) return reply.map(packed);
  return { kind: CLASSES.findIndex((kind) => reply instanceof kind), field: packed(Object.values(reply)[0]) };
}

export function unpacked(reply: PackedReply): Reply {
  if (reply === undefined) return NO_LIST;
  if (reply === null || typeof reply !== "object") return reply;
  if (reply instanceof Uint8Array) return Buffer.from(reply.buffer, reply.byteOffset, reply.length);
  if (Array.isArray(reply)) return reply.map(unpacked);
  const Kind = CLASSES[reply.kind] as (typeof CLASSES)[number];
  // Commands compare their answers with this very object.
  return Kind === Status && reply.field === OK.text ? OK : new Kind(unpacked(reply.field) as never);
}
