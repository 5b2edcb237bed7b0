/** Decodes Protocol Buffers from untrusted bytes. Every length is checked against the input before it is used. */
import { WhitewaterError } from "../errors.ts";
import { refuse } from "../refusals.ts";
import type { FieldEntry, Message } from "./message.ts";

/** How deep messages may be nested. etcd's own limit is Go's default of 10,000, which no request needs. */
const MAX_DEPTH = 64;

const malformed = (why: string): WhitewaterError =>
  new WhitewaterError("malformed", `the message is not valid Protocol Buffers: ${why}`);

const wireOf = { bytes: 2, key: 2, text: 2, message: 2, int: 0, id: 0, uid: 0, bool: 0 } as const;

export class Reader {
  readonly end: number;
  #at = 0;
  readonly #input: Buffer;
  #messagesLeft: number;

  constructor(input: Uint8Array, maxMessages = input.length + 1) {
    this.#messagesLeft = maxMessages;
    this.#input = Buffer.isBuffer(input) ? input : Buffer.from(input.buffer, input.byteOffset, input.byteLength);
    this.end = this.#input.length;
  }

  message(type: Message<unknown>, end: number, depth: number): Record<string, unknown> {
    if (depth > MAX_DEPTH) throw malformed("nested too deep");
    if (--this.#messagesLeft < 0) throw refuse("too-many-ops");
    const decoded = type.make();
    while (this.#at < end) {
      const tag = this.#varint(end);
      const field = type.rows[tag >>> 3];
      const wire = tag & 7;
      if (field === undefined) this.#skip(wire, end);
      else if (wire === wireOf[field.kind]) this.#field(decoded, field, end, depth);
      else if (wire === 2 && field.isRepeated) this.#packed(decoded, field, end);
      else throw malformed(`field ${field.name} of ${type.name} has another type`);
    }
    return decoded;
  }

  #field(decoded: Record<string, unknown>, field: FieldEntry, end: number, depth: number): void {
    const value = this.#value(field, end, depth);
    if (field.isRepeated) (decoded[field.name] as unknown[]).push(value);
    else decoded[field.name] = value;
  }

  #packed(decoded: Record<string, unknown>, field: FieldEntry, end: number): void {
    const stop = this.#length(end);
    while (this.#at < stop) (decoded[field.name] as unknown[]).push(this.#value(field, stop, 0));
  }

  #value(field: FieldEntry, end: number, depth: number): unknown {
    switch (field.kind) {
      case "int":
        return this.#varint(end);
      case "bool":
        return this.#varint(end) !== 0;
      case "id":
        return BigInt.asIntN(64, this.#bigVarint(end));
      case "uid":
        return BigInt.asUintN(64, this.#bigVarint(end));
      default:
        return this.#sized(field, this.#length(end), depth);
    }
  }

  #sized(field: FieldEntry, stop: number, depth: number): unknown {
    const start = this.#at;
    if (field.of !== undefined) return this.message(field.of(), stop, depth + 1);
    this.#at = stop;
    if (field.kind === "key") return this.#input.toString("latin1", start, stop);
    if (field.kind === "text") return this.#input.toString("utf8", start, stop);
    return this.#input.subarray(start, stop);
  }

  /** Reads a length, and returns where the field ends. */
  #length(end: number): number {
    const size = this.#varint(end);
    const stop = this.#at + size;
    if (size < 0 || stop > end) throw malformed("a field is longer than its message");
    return stop;
  }

  /** Exact up to 2^53 in both directions. Larger numbers are rounded, but no request that is accepted contains them. */
  #varint(end: number): number {
    let value = 0;
    let scale = 1;
    for (let count = 0; count < 10; count++) {
      if (this.#at >= end) throw malformed("it ends within a number");
      const byte = this.#input[this.#at++]!;
      if (count === 9) return this.#negative(this.#at - 10);
      value += (byte & 127) * scale;
      if (byte < 128) return value;
      scale *= 128;
    }
    throw malformed("a number of more than ten bytes");
  }

  #negative(from: number): number {
    this.#at = from;
    return Number(BigInt.asIntN(64, this.#bigVarint(this.end)));
  }

  #bigVarint(end: number): bigint {
    let value = 0n;
    for (let count = 0n; count < 10n; count++) {
      if (this.#at >= end) throw malformed("it ends within a number");
      const byte = this.#input[this.#at++]!;
      value |= BigInt(byte & 127) << (7n * count);
      if (byte < 128) return value;
    }
    throw malformed("a number of more than ten bytes");
  }

  #skip(wire: number, end: number): void {
    if (wire === 0) this.#varint(end);
    else if (wire === 1) this.#at += 8;
    else if (wire === 2) this.#at = this.#length(end);
    else if (wire === 5) this.#at += 4;
    else throw malformed(`wire type ${wire}`);
    if (this.#at > end) throw malformed("a field is longer than its message");
  }
}
