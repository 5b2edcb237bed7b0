/**
 * Entries and messages as bytes, big-endian. Entries have the same bytes in the log and on the way to followers.
 *
 *     entries: count u32 | then each: term u48 | kind u8 | length u32 | content        (indexes follow from the first)
 *     content: a command; a membership as JSON; nothing
 */
import { WireError } from "@coracle/wire";
import type { Append, Message } from "../core/messages.ts";
import type { LogEntry, Membership } from "../core/types.ts";

const ENTRY_HEADER_BYTES = 11;
const EMPTY_KIND = 0;
const COMMAND_KIND = 1;
const MEMBERSHIP_KIND = 2;

/** Leaves the first `headBytes` bytes free, for the caller's header. */
export function encodeEntries(entries: readonly LogEntry[], headBytes = 0): Buffer {
  const contents = entries.map(contentOf);
  let size = headBytes + 4;
  for (const content of contents) size += ENTRY_HEADER_BYTES + content.length;
  const bytes = Buffer.allocUnsafe(size);
  let offset = bytes.writeUInt32BE(entries.length, headBytes);
  for (const [i, entry] of entries.entries()) {
    const content = contents[i] as Uint8Array;
    offset = bytes.writeUIntBE(entry.term, offset, 6);
    offset = bytes.writeUInt8(kindOf(entry), offset);
    offset = bytes.writeUInt32BE(content.length, offset);
    bytes.set(content, offset);
    offset += content.length;
  }
  return bytes;
}

const NOTHING = new Uint8Array(0);

const contentOf = ({ command, membership }: LogEntry): Uint8Array =>
  command ?? (membership ? Buffer.from(JSON.stringify(membership)) : NOTHING);

const kindOf = ({ command, membership }: LogEntry): number =>
  command ? COMMAND_KIND : membership ? MEMBERSHIP_KIND : EMPTY_KIND;

/**
 * Decodes the entries at `start`, the first of which has index `first`. They share the buffer's memory. Throws
 * RangeError or SyntaxError on malformed bytes.
 */
export function decodeEntries(bytes: Buffer, start: number, first: number): LogEntry[] {
  const count = bytes.readUInt32BE(start);
  const entries: LogEntry[] = [];
  let offset = start + 4;
  for (let index = first; index < first + count; index++) {
    const term = bytes.readUIntBE(offset, 6);
    const kind = bytes.readUInt8(offset + 6);
    const end = offset + ENTRY_HEADER_BYTES + bytes.readUInt32BE(offset + 7);
    if (end > bytes.length || kind > MEMBERSHIP_KIND) throw new RangeError("a malformed entry");
    const content = bytes.subarray(offset + ENTRY_HEADER_BYTES, end);
    if (kind === COMMAND_KIND) entries.push({ index, term, command: content });
    else if (kind === MEMBERSHIP_KIND) entries.push({ index, term, membership: readMembership(content) });
    else entries.push({ index, term });
    offset = end;
  }
  if (offset !== bytes.length) throw new RangeError("bytes after the last entry");
  return entries;
}

function readMembership(content: Buffer): Membership {
  const membership = JSON.parse(content.toString("utf8")) as Membership;
  if (!Array.isArray(membership.members) || !Array.isArray(membership.removed))
    throw new SyntaxError("a malformed membership");
  return membership;
}

const APPEND_KIND = 0;
const APPEND_HEAD_BYTES = 1 + 4 * 6;
const NUMBER_BYTES = 6;

type FixedSizeType = Exclude<Message["type"], "append">;
type Field = readonly [name: string, type: "number" | "boolean"];
type Shape = readonly [type: FixedSizeType, fields: readonly Field[]];

const shapeOf = (type: FixedSizeType, fields: Readonly<Record<string, Field[1]>>): Shape => [
  type,
  Object.entries(fields),
];
/**
 * The fields of each message except appends; every number is a term, an index or a round. On the wire, a message's kind
 * is its position in this list, counted from 1. Its fields follow in their order, as u48 or u8.
 */
const SHAPES = [
  shapeOf("vote", { term: "number", isPre: "boolean", isTransfer: "boolean", lastIndex: "number", lastTerm: "number" }),
  shapeOf("vote-reply", { term: "number", isPre: "boolean", isGranted: "boolean" }),
  shapeOf("append-reply", { term: "number", match: "number" }),
  shapeOf("append-reject", { term: "number", prevIndex: "number", hintIndex: "number", hintTerm: "number" }),
  shapeOf("heartbeat", { term: "number", commit: "number", round: "number" }),
  shapeOf("heartbeat-reply", { term: "number", round: "number" }),
  shapeOf("timeout-now", { term: "number" }),
  shapeOf("stale", { term: "number" }),
  shapeOf("removed", { term: "number" }),
];

const KINDS = new Map<string, number>(SHAPES.map(([type], index) => [type, index + 1]));

const sizeOfField = ([, type]: Field): number => (type === "number" ? NUMBER_BYTES : 1);
const SIZES = SHAPES.map(([, fields]) => fields.reduce((sum, field) => sum + sizeOfField(field), 1));

export function encodeMessage(message: Message): Buffer {
  if (message.type !== "append") return encodeFixedSize(message);
  const bytes = encodeEntries(message.entries, APPEND_HEAD_BYTES);
  let offset = bytes.writeUInt8(APPEND_KIND, 0);
  for (const number of [message.term, message.prevIndex, message.prevTerm, message.commit])
    offset = bytes.writeUIntBE(number, offset, NUMBER_BYTES);
  return bytes;
}

function encodeFixedSize(message: Message): Buffer {
  const kind = KINDS.get(message.type) as number;
  const [, fields] = SHAPES[kind - 1] as Shape;
  const bytes = Buffer.allocUnsafe(SIZES[kind - 1] as number);
  const values = message as unknown as Readonly<Record<string, number | boolean>>;
  let offset = bytes.writeUInt8(kind, 0);
  for (const [name, type] of fields)
    offset =
      type === "number"
        ? bytes.writeUIntBE(Number(values[name]), offset, NUMBER_BYTES)
        : bytes.writeUInt8(values[name] ? 1 : 0, offset);
  return bytes;
}

/** Throws WireError `protocol` on malformed bytes, which closes the connection. */
export function decodeMessage(bytes: Buffer): Message {
  const kind = bytes[0] ?? -1;
  const shape = SHAPES[kind - 1];
  if (shape && bytes.length === SIZES[kind - 1]) return decodeFixedSize(bytes, shape);
  if (kind !== APPEND_KIND) throw new WireError("protocol", "a message of an unknown kind or a wrong length");
  try {
    return decodeAppend(bytes);
  } catch (cause) {
    throw new WireError("protocol", "a malformed message", { cause });
  }
}

function decodeFixedSize(bytes: Buffer, [type, fields]: Shape): Message {
  const message: Record<string, unknown> = { type };
  let offset = 1;
  for (const field of fields) {
    const isNumber = field[1] === "number";
    if (!isNumber && (bytes[offset] ?? 2) > 1) throw new WireError("protocol", "a malformed message");
    message[field[0]] = isNumber ? bytes.readUIntBE(offset, NUMBER_BYTES) : bytes[offset] === 1;
    offset += sizeOfField(field);
  }
  return message as unknown as Message;
}

function decodeAppend(bytes: Buffer): Append {
  const number = (i: number) => bytes.readUIntBE(1 + i * 6, 6);
  const prevIndex = number(1);
  const entries = decodeEntries(bytes, APPEND_HEAD_BYTES, prevIndex + 1);
  return { type: "append", term: number(0), prevIndex, prevTerm: number(2), entries, commit: number(3) };
}
