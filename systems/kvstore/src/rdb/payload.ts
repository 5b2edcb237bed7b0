/**
 * A single value in the format of DUMP and RESTORE: the value as in a dump file, then the file's version (16 bit) and a
 * checksum.
 */

import { allocate, concat } from "../buffers.ts";
import { Views } from "../store/encoding/views.ts";
import { chargeMemory, chargeSteps, OBJECT_BYTES, withTemporaryMemory } from "../store/meter.ts";
import { Crc64 } from "./crc64.ts";
import { badDump, type Dialect, dialectOf, isLaterVersion, OPCODE } from "./format.ts";
import { NO_EVICTION, type Parser, readKeyMetadata, unsupported } from "./primitives.ts";
import type { RdbElement, RdbValue } from "./types.ts";
import { isKnownType, readValue } from "./values.ts";
import { encoded, encodeLength, type WithCount } from "./writer.ts";

const FOOTER_BYTES = 10;
/** Of Redis 7.0, the first that keeps the counters of a stream. */
const PAYLOAD_VERSION = 10;

/** The checksum is slow: this many bytes cost one step of the work limit (store/meter.ts). */
const STEP_BYTES = 128;
/** A part, its copy in the payload, and that in the reply. */
const COPIES = 3;

/** Short parts are joined into pieces of this size, before they survive a garbage collection. */
const PIECE_BYTES = 4096;

/** A payload is in memory as a whole, so one walk both counts and encodes. The caller charges the result's memory. */
const collectWithCount: WithCount = (_, items, partsOf) =>
  withTemporaryMemory(() => {
    const pieces: Buffer[] = [];
    const short: Buffer[] = [];
    let [count, shortBytes] = [0, 0];
    for (const item of items) {
      count++;
      for (const part of partsOf(item)) {
        chargeSteps(0.25);
        chargeMemory(COPIES * part.length);
        shortBytes += part.length;
        if (shortBytes < PIECE_BYTES) short.push(part);
        else {
          // A short part would keep its whole pool (buffers.ts) in memory.
          if (part.length < PIECE_BYTES) pieces.push(concat([...short.splice(0), part]));
          else pieces.push(concat(short.splice(0)), part);
          shortBytes = 0;
        }
      }
    }
    return [encodeLength(count), ...pieces, concat(short)];
  });

/** The payload gets the lowest RDB version that has the value's encoding, so that older servers accept it too. */
export function payloadOf(value: RdbValue): Buffer {
  const { code, version, parts } = encoded(value, PAYLOAD_VERSION, collectWithCount);
  const all: Uint8Array[] = [Buffer.of(code)];
  for (const part of parts) {
    chargeSteps(0.25 + part.length / STEP_BYTES);
    chargeMemory(OBJECT_BYTES / 2 + COPIES * part.length);
    all.push(part);
  }
  return joinWithFooter(all, version);
}

export const withFooter = (content: Buffer, version: number): Buffer => joinWithFooter([content], version);

function joinWithFooter(parts: readonly Uint8Array[], version: number): Buffer {
  const payload = concat([...parts, allocate(FOOTER_BYTES)]);
  const at = payload.writeUInt16LE(version, payload.length - FOOTER_BYTES);
  payload.set(checksumOf(payload.subarray(0, at)), at);
  return payload;
}

function checksumOf(body: Buffer): Buffer {
  const crc = new Crc64();
  crc.add(body);
  return crc.bytes;
}

/** Undefined if the payload is invalid. The walk throws `bad-snapshot` if the value is damaged. */
export function elementsInPayload(payload: Buffer): Iterable<RdbElement> | undefined {
  const opened = openPayload(payload);
  return opened && opened.content.length > 0 ? elementsIn(opened) : undefined;
}

function* elementsIn({ content, dialect, version }: OpenPayload): Generator<RdbElement> {
  const [code, rest] = [content[0] as number, content.subarray(1)];
  const isLater = isLaterVersion(version, dialect);
  if (dialect === "redis" && code === OPCODE.keyMetadata) yield* parseAll(reportKeyMetadata(), rest);
  else if (dialect === "redis" && code === OPCODE.noEviction) yield NO_EVICTION;
  else if (isLater && !isKnownType(code, dialect))
    yield unsupported("key", `has a value of kind ${code}, from a later release (RDB version ${version})`);
  else {
    const readBytes = yield* parseAll(readValue(code, dialect), rest);
    // Redis ignores what follows a value. In a later version, that may be a part of it.
    if (isLater && readBytes < rest.length)
      yield unsupported("key", `has more than its value, from a later release (RDB version ${version})`);
  }
}

function* reportKeyMetadata(): Parser {
  yield yield* readKeyMetadata();
}

interface OpenPayload {
  /** What precedes the version and the checksum. */
  readonly content: Buffer;
  readonly dialect: Dialect;
  readonly version: number;
}

/** Undefined if the checksum is wrong, or the version is neither Redis' nor Valkey's. */
export function openPayload(payload: Buffer): OpenPayload | undefined {
  if (payload.length < FOOTER_BYTES) return undefined;
  const body = payload.subarray(0, -8);
  const version = body.readUInt16LE(body.length - 2);
  const dialect = dialectOf(version);
  return dialect && checksumOf(body).equals(payload.subarray(-8))
    ? { content: body.subarray(0, -2), dialect, version }
    : undefined;
}

/** Runs the parser on bytes that are all present. Returns how many it has read. */
export function* parseAll(parser: Parser, bytes: Buffer): Generator<RdbElement, number> {
  const views = new Views(bytes);
  let at = 0;
  for (let next = parser.next(); !next.done;) {
    const start = at;
    if (typeof next.value === "number") at += next.value;
    else yield next.value;
    if (at > bytes.length) throw badDump("is cut short");
    chargeSteps(0.25);
    next = parser.next(views.of(start, at - start));
  }
  return at;
}
