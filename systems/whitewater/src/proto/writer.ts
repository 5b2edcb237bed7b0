/**
 * Encodes Protocol Buffers from back to front. When a message's length is needed, its content has already been written,
 * so one pass is enough and nothing is measured twice. A field's tag is its number times 8, plus 2 if a length follows.
 */
import type { FieldEntry, Message } from "./message.ts";

/** A cache: cluster and member ids are in every answer, and bigint arithmetic would cost more than all the rest. */
const encodedIds = new Map<bigint, Uint8Array>();
const MAX_ENCODED_IDS = 256;

type Values = Readonly<Record<string, unknown>>;

const MIN_BUFFER_BYTES = 64 * 1024;
/** If one big message has enlarged the scratch buffer beyond this, the buffer is released. */
const MAX_KEPT_BYTES = 4 * 1024 * 1024;

export class Writer {
  #scratch = Buffer.allocUnsafe(MIN_BUFFER_BYTES);
  #offset = MIN_BUFFER_BYTES;

  start(): void {
    if (this.#scratch.length > MAX_KEPT_BYTES) this.#scratch = Buffer.allocUnsafe(MIN_BUFFER_BYTES);
    this.#offset = this.#scratch.length;
  }

  finish(): Buffer {
    return Buffer.from(this.#scratch.subarray(this.#offset));
  }

  message(type: Message<unknown>, values: Values): void {
    for (const field of type.fieldsDescending) {
      const value = values[field.name];
      if (value === undefined) continue;
      if (field.isRepeated) this.#writeList(field, value as readonly unknown[]);
      else this.#writeField(field, value);
    }
  }

  #writeList(field: FieldEntry, values: readonly unknown[]): void {
    if (values.length === 0) return;
    if (field.kind === "int") this.#writePacked(field, values as readonly number[]);
    else for (let index = values.length - 1; index >= 0; index--) this.#writeValue(field, values[index]);
  }

  #writePacked(field: FieldEntry, values: readonly number[]): void {
    const writtenBefore = this.#writtenBytes();
    for (let index = values.length - 1; index >= 0; index--) this.#writeInt(values[index]!);
    this.#writeInt(this.#writtenBytes() - writtenBefore);
    this.#writeInt(field.number * 8 + 2);
  }

  /** Does not write a scalar that has its default value. */
  #writeField(field: FieldEntry, value: unknown): void {
    if (field.kind === "message") this.#writeValue(field, value);
    else if (field.kind === "bytes" || field.kind === "key" || field.kind === "text") {
      if ((value as string | Uint8Array).length > 0) this.#writeValue(field, value);
    } else if (value !== field.defaultValue) this.#writeValue(field, value);
  }

  #writeValue(field: FieldEntry, value: unknown): void {
    const writtenBefore = this.#writtenBytes();
    if (field.kind === "int") this.#writeInt(value as number);
    else if (field.kind === "bool") this.#writeInt(value === true ? 1 : 0);
    else if (field.kind === "id" || field.kind === "uid") this.#writeBigint(value as bigint);
    else {
      this.#writeContent(field, value);
      this.#writeInt(this.#writtenBytes() - writtenBefore);
      this.#writeInt(field.number * 8 + 2);
      return;
    }
    this.#writeInt(field.number * 8);
  }

  #writeContent(field: FieldEntry, value: unknown): void {
    if (field.kind === "bytes") this.#writeBytes(value as Uint8Array);
    else if (field.kind === "message") this.message(field.messageType!(), value as Values);
    else this.#writeString(value as string, field.kind === "key" ? "latin1" : "utf8");
  }

  #writtenBytes(): number {
    return this.#scratch.length - this.#offset;
  }

  #writeBytes(value: Uint8Array): void {
    this.#ensureRoom(value.length);
    this.#offset -= value.length;
    this.#scratch.set(value, this.#offset);
  }

  #writeString(value: string, encoding: "latin1" | "utf8"): void {
    const size = encoding === "latin1" ? value.length : Buffer.byteLength(value);
    this.#ensureRoom(size);
    this.#offset -= size;
    this.#scratch.write(value, this.#offset, size, encoding);
  }

  #writeInt(value: number): void {
    if (value < 0) this.#writeBigint(BigInt(Math.trunc(value)));
    else this.#writeVarint(value);
  }

  #writeVarint(value: number): void {
    let size = 1;
    for (let rest = value; rest >= 128; rest = Math.floor(rest / 128)) size++;
    this.#ensureRoom(size);
    this.#offset -= size;
    let offset = this.#offset;
    let rest = value;
    for (; rest >= 128; rest = Math.floor(rest / 128)) this.#scratch[offset++] = (rest % 128) | 128;
    this.#scratch[offset] = rest;
  }

  #writeBigint(value: bigint): void {
    this.#writeBytes(varintOf(value));
  }

  #ensureRoom(size: number): void {
    if (this.#offset >= size) return;
    const used = this.#writtenBytes();
    const grown = Buffer.allocUnsafe(Math.max(this.#scratch.length * 2, used + size + MIN_BUFFER_BYTES));
    this.#scratch.copy(grown, grown.length - used, this.#offset);
    this.#scratch = grown;
    this.#offset = grown.length - used;
  }
}

/** An id as it is written after its tag. */
export function varintOf(value: bigint): Uint8Array {
  const cached = encodedIds.get(value);
  if (cached !== undefined) return cached;
  const encoded = encodeVarint(value);
  if (encodedIds.size >= MAX_ENCODED_IDS) encodedIds.clear();
  encodedIds.set(value, encoded);
  return encoded;
}

function encodeVarint(value: bigint): Uint8Array {
  const digits: number[] = [];
  let rest = BigInt.asUintN(64, value);
  for (; rest >= 128n; rest >>= 7n) digits.push(Number(rest & 127n) | 128);
  digits.push(Number(rest));
  return Uint8Array.from(digits);
}
