/**
 * A single value in the format of DUMP and RESTORE: the value as in a dump file, then the file's version (16 bit) and a
 * checksum.
 */
import { hold, OBJECT_BYTES, spend } from "../store/meter.ts";
import { Crc64 } from "./crc64.ts";
import { badDump, type Parser } from "./reader.ts";
import type { RdbValue } from "./types.ts";
import { readValue } from "./values.ts";
import { DUMP_VERSION, typedValue } from "./writer.ts";

const FOOTER_BYTES = 10;
/** The newest version that can be read. */
const MAX_VERSION = 12;

/** The checksum is slow: this many bytes take a step of the meter. */
const STEP_BYTES = 128;

export function payloadOf(value: RdbValue): Buffer {
  const pieces: Uint8Array[] = [];
  for (const piece of typedValue(value)) {
    spend(0.25 + piece.length / STEP_BYTES);
    // The piece, and the copies in which the pieces are joined and sealed.
    hold(OBJECT_BYTES / 2 + 3 * piece.length);
    pieces.push(piece);
  }
  return sealedPayload(Buffer.concat(pieces), DUMP_VERSION);
}

export function sealedPayload(content: Buffer, version: number): Buffer {
  const footer = Buffer.alloc(2);
  footer.writeUInt16LE(version);
  const body = Buffer.concat([content, footer]);
  return Buffer.concat([body, checksumOf(body)]);
}

function checksumOf(body: Buffer): Buffer {
  const crc = new Crc64();
  crc.add(body);
  return crc.bytes;
}

/** Undefined if the payload is invalid or its version unknown. */
export function valueInPayload(payload: Buffer): RdbValue | undefined {
  const content = openPayload(payload);
  if (!content || content.length === 0) return undefined;
  return parsed(readValue(content[0] as number, Buffer.alloc(0)), content, 1)[0];
}

/** The content before the version and the checksum. Undefined if the payload is invalid or its version unknown. */
export function openPayload(payload: Buffer): Buffer | undefined {
  if (payload.length < FOOTER_BYTES) return undefined;
  const body = payload.subarray(0, -8);
  const isWhole = checksumOf(body).equals(payload.subarray(-8));
  return isWhole && body.readUInt16LE(body.length - 2) <= MAX_VERSION ? body.subarray(0, -2) : undefined;
}

/** Runs the parser on bytes that are all present, beginning at `start`. Returns its result and where it ended. */
export function parsed<T>(parser: Parser<T>, bytes: Buffer, start: number): readonly [T, end: number] {
  let at = start;
  let next = parser.next();
  while (!next.done) {
    const end = at + next.value;
    if (end > bytes.length) throw badDump("a value in it is cut short");
    next = parser.next(bytes.subarray(at, end));
    at = end;
  }
  return [next.value, at];
}
