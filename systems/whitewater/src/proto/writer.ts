/**
 * Encodes Protocol Buffers from back to front. When a message's length is needed, its content has already been written,
 * so one pass is enough and nothing is measured twice.
 */
import type { FieldEntry, Message } from "./message.ts";

/**
 * Remembers encoded ids. Those of the cluster and the member are in every answer, and arithmetic on bigints would cost
 * more than everything else in it.
 */
const encodedIds = new Map<bigint, Uint8Array>();
const MAX_ENCODED_IDS = 256;

type Values = Readonly<Record<string, unknown>>;

const MIN_BUFFER_BYTES = 64 * 1024;
/** If one big message has enlarged the scratch buffer beyond this, the buffer is released. */
const MAX_KEPT_BYTES = 4 * 1024 * 1024;

export class Writer {
  #scratch = Buffer.allocUnsafe(MIN_BUFFER_BYTES);
  #at = MIN_BUFFER_BYTES;

  start(): void {
    if (this.#scratch.length > MAX_KEPT_BYTES) this.#scratch = Buffer.allocUnsafe(MIN_BUFFER_BYTES);
    this.#at = this.#scratch.length;
  }

  finish(): Buffer {
    return Buffer.from(this.#scratch.subarray(this.#at));
  }

  message(type: Message<unknown>, values: Values): void {
    for (const field of type.ordered) {
      const value = values[field.name];
      if (value === undefined) continue;
      if (field.isRepeated) this.#list(field, value as readonly unknown[]);
      else this.#field(field, value);
    }
  }

  #list(field: FieldEntry, values: readonly unknown[]): void {
    if (values.length === 0) return;
    if (field.kind === "int") this.#packed(field, values as readonly number[]);
    else for (let index = values.length - 1; index >= 0; index--) this.#value(field, values[index]);
  }

  #packed(field: FieldEntry, values: readonly number[]): void {
    const stop = this.#fromEnd();
    for (let index = values.length - 1; index >= 0; index--) this.#int(values[index]!);
    this.#int(this.#fromEnd() - stop);
    this.#int(field.number * 8 + 2);
  }

  /** Does not write a scalar that has its default value. */
  #field(field: FieldEntry, value: unknown): void {
    if (field.kind === "message") this.#value(field, value);
    else if (field.kind === "bytes" || field.kind === "key" || field.kind === "text") {
      if ((value as string | Uint8Array).length > 0) this.#value(field, value);
    } else if (value !== field.absent) this.#value(field, value);
  }

  #value(field: FieldEntry, value: unknown): void {
    const stop = this.#fromEnd();
    if (field.kind === "int") this.#int(value as number);
    else if (field.kind === "bool") this.#int(value === true ? 1 : 0);
    else if (field.kind === "id" || field.kind === "uid") this.#bigint(value as bigint);
    else {
      this.#content(field, value);
      this.#int(this.#fromEnd() - stop);
      this.#int(field.number * 8 + 2);
      return;
    }
    this.#int(field.number * 8);
  }

  #content(field: FieldEntry, value: unknown): void {
    if (field.kind === "bytes") this.#bytes(value as Uint8Array);
    else if (field.kind === "message") this.message(field.of!(), value as Values);
    else this.#string(value as string, field.kind === "key" ? "latin1" : "utf8");
  }

  #fromEnd(): number {
    return this.#scratch.length - this.#at;
  }

  #bytes(value: Uint8Array): void {
    this.#ensureRoom(value.length);
    this.#at -= value.length;
    this.#scratch.set(value, this.#at);
  }

  #string(value: string, encoding: "latin1" | "utf8"): void {
    const size = encoding === "latin1" ? value.length : Buffer.byteLength(value);
    this.#ensureRoom(size);
    this.#at -= size;
    this.#scratch.write(value, this.#at, size, encoding);
  }

  #int(value: number): void {
    if (value < 0) this.#bigint(BigInt(Math.trunc(value)));
    else this.#varint(value);
  }

  #varint(value: number): void {
    let size = 1;
    for (let rest = value; rest >= 128; rest = Math.floor(rest / 128)) size++;
    this.#ensureRoom(size);
    this.#at -= size;
    let at = this.#at;
    let rest = value;
    for (; rest >= 128; rest = Math.floor(rest / 128)) this.#scratch[at++] = (rest % 128) | 128;
    this.#scratch[at] = rest;
  }

  #bigint(value: bigint): void {
    this.#bytes(varintOf(value));
  }

  #ensureRoom(size: number): void {
    if (this.#at >= size) return;
    const used = this.#fromEnd();
    const grown = Buffer.allocUnsafe(Math.max(this.#scratch.length * 2, used + size + MIN_BUFFER_BYTES));
    this.#scratch.copy(grown, grown.length - used, this.#at);
    this.#scratch = grown;
    this.#at = grown.length - used;
  }
}

/** An id as it is written after its tag. */
export function varintOf(value: bigint): Uint8Array {
  const known = encodedIds.get(value);
  if (known !== undefined) return known;
  const made = encodeVarint(value);
  if (encodedIds.size >= MAX_ENCODED_IDS) encodedIds.clear();
  encodedIds.set(value, made);
  return made;
}

function encodeVarint(value: bigint): Uint8Array {
  const digits: number[] = [];
  let rest = BigInt.asUintN(64, value);
  for (; rest >= 128n; rest >>= 7n) digits.push(Number(rest & 127n) | 128);
  digits.push(Number(rest));
  return Uint8Array.from(digits);
}
