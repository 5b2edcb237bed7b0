/** Decodes Protocol Buffers from untrusted bytes. Every length is checked against the input before it is used. */
import { WhitewaterError } from "../errors.ts";
import { refuse } from "../refusals.ts";
import type { FieldEntry, Message } from "./message.ts";

/** How deep messages may be nested. etcd's own limit is Go's default of 10,000, which no request needs. */
const MAX_DEPTH = 64;

const malformed = (why: string): WhitewaterError =>
  new WhitewaterError("malformed", `the message is not valid Protocol Buffers: ${why}`);

/** The format's wire types: 0 is a varint, 2 a length followed by that many bytes. 1 and 5 are 8 and 4 bytes. */
const wireTypes = { bytes: 2, key: 2, text: 2, message: 2, int: 0, id: 0, uid: 0, bool: 0 } as const;

export class Reader {
  readonly end: number;
  #offset = 0;
  readonly #input: Buffer;
  readonly #onUnknownField: ((number: number) => void) | undefined;
  #messagesLeft: number;

  constructor(input: Uint8Array, maxMessages = input.length + 1, onUnknownField?: (number: number) => void) {
    this.#onUnknownField = onUnknownField;
    this.#messagesLeft = maxMessages;
    this.#input = Buffer.isBuffer(input) ? input : Buffer.from(input.buffer, input.byteOffset, input.byteLength);
    this.end = this.#input.length;
  }

  message(type: Message<unknown>, end: number, depth: number): Record<string, unknown> {
    if (depth > MAX_DEPTH) throw malformed("nested too deep");
    if (--this.#messagesLeft < 0) throw refuse("too-many-ops");
    const decoded = type.createDefault();
    while (this.#offset < end) {
      const tag = this.#readVarint(end);
      const field = type.fieldsByNumber[tag >>> 3];
      const wireType = tag & 7;
      if (field === undefined) this.#skip(tag, end);
      else if (wireType === wireTypes[field.kind]) this.#readField(decoded, field, end, depth);
      else if (wireType === 2 && field.isRepeated) this.#readPacked(decoded, field, end);
      else throw malformed(`field ${field.name} of ${type.name} has another type`);
    }
    return decoded;
  }

  #readField(decoded: Record<string, unknown>, field: FieldEntry, end: number, depth: number): void {
    const value = this.#readValue(field, end, depth);
    if (field.isRepeated) (decoded[field.name] as unknown[]).push(value);
    else decoded[field.name] = value;
  }

  #readPacked(decoded: Record<string, unknown>, field: FieldEntry, end: number): void {
    const fieldEnd = this.#readFieldEnd(end);
    while (this.#offset < fieldEnd) (decoded[field.name] as unknown[]).push(this.#readValue(field, fieldEnd, 0));
  }

  #readValue(field: FieldEntry, end: number, depth: number): unknown {
    switch (field.kind) {
      case "int":
        return this.#readVarint(end);
      case "bool":
        return this.#readVarint(end) !== 0;
      case "id":
        return BigInt.asIntN(64, this.#readBigVarint(end));
      case "uid":
        return BigInt.asUintN(64, this.#readBigVarint(end));
      default:
        return this.#readLengthDelimited(field, this.#readFieldEnd(end), depth);
    }
  }

  #readLengthDelimited(field: FieldEntry, fieldEnd: number, depth: number): unknown {
    const start = this.#offset;
    if (field.messageType !== undefined) return this.message(field.messageType(), fieldEnd, depth + 1);
    this.#offset = fieldEnd;
    if (field.kind === "key") return this.#input.toString("latin1", start, fieldEnd);
    if (field.kind === "text") return this.#input.toString("utf8", start, fieldEnd);
    return this.#input.subarray(start, fieldEnd);
  }

  /** Reads a length, and returns where the field ends. */
  #readFieldEnd(end: number): number {
    const size = this.#readVarint(end);
    const fieldEnd = this.#offset + size;
    if (size < 0 || fieldEnd > end) throw malformed("a field is longer than its message");
    return fieldEnd;
  }

  /** Exact up to 2^53 in both directions. Larger numbers are rounded, but no request that is accepted contains them. */
  #readVarint(end: number): number {
    let value = 0;
    let scale = 1;
    for (let count = 0; count < 10; count++) {
      if (this.#offset >= end) throw malformed("it ends within a number");
      const byte = this.#input[this.#offset++]!;
      // A tenth byte holds bit 63, the sign in two's complement.
      if (count === 9) return this.#readNegative(this.#offset - 10);
      value += (byte & 127) * scale;
      if (byte < 128) return value;
      scale *= 128;
    }
    throw malformed("a number of more than ten bytes");
  }

  #readNegative(from: number): number {
    this.#offset = from;
    return Number(BigInt.asIntN(64, this.#readBigVarint(this.end)));
  }

  #readBigVarint(end: number): bigint {
    let value = 0n;
    for (let count = 0n; count < 10n; count++) {
      if (this.#offset >= end) throw malformed("it ends within a number");
      const byte = this.#input[this.#offset++]!;
      value |= BigInt(byte & 127) << (7n * count);
      if (byte < 128) return value;
    }
    throw malformed("a number of more than ten bytes");
  }

  #skip(tag: number, end: number): void {
    const wireType = tag & 7;
    this.#onUnknownField?.(tag >>> 3);
    if (wireType === 0) this.#readVarint(end);
    else if (wireType === 1) this.#offset += 8;
    else if (wireType === 2) this.#offset = this.#readFieldEnd(end);
    else if (wireType === 5) this.#offset += 4;
    else throw malformed(`wire type ${wireType}`);
    if (this.#offset > end) throw malformed("a field is longer than its message");
  }
}
