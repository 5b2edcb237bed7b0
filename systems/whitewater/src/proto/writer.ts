/**
 * Encodes Protocol Buffers from back to front. When a message's length is needed, its content has already been written,
 * so one pass is enough and nothing is measured twice.
 */
import type { FieldEntry, Message } from "./message.ts";

/**
 * Remembers encoded ids. Those of the cluster and the member are in every answer, and arithmetic on bigints would cost
 * more than everything else in it.
 */
const recent = new Map<bigint, Uint8Array>();
const MAX_RECENT = 256;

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
    for (const row of type.ordered) {
      const value = values[row.name];
      if (value === undefined) continue;
      if (row.isRepeated) this.#list(row, value as readonly unknown[]);
      else this.#field(row, value);
    }
  }

  #list(row: FieldEntry, values: readonly unknown[]): void {
    if (values.length === 0) return;
    if (row.kind === "int") this.#packed(row, values as readonly number[]);
    else for (let index = values.length - 1; index >= 0; index--) this.#value(row, values[index]);
  }

  #packed(row: FieldEntry, values: readonly number[]): void {
    const stop = this.#fromEnd();
    for (let index = values.length - 1; index >= 0; index--) this.#int(values[index]!);
    this.#int(this.#fromEnd() - stop);
    this.#int(row.number * 8 + 2);
  }

  /** Does not write a scalar that has its default value. */
  #field(row: FieldEntry, value: unknown): void {
    if (row.kind === "message") this.#value(row, value);
    else if (row.kind === "bytes" || row.kind === "key" || row.kind === "text") {
      if ((value as string | Uint8Array).length > 0) this.#value(row, value);
    } else if (value !== row.absent) this.#value(row, value);
  }

  #value(row: FieldEntry, value: unknown): void {
    const stop = this.#fromEnd();
    if (row.kind === "int") this.#int(value as number);
    else if (row.kind === "bool") this.#int(value === true ? 1 : 0);
    else if (row.kind === "id" || row.kind === "uid") this.#bigint(value as bigint);
    else {
      this.#content(row, value);
      this.#int(this.#fromEnd() - stop);
      this.#int(row.number * 8 + 2);
      return;
    }
    this.#int(row.number * 8);
  }

  #content(row: FieldEntry, value: unknown): void {
    if (row.kind === "bytes") this.#bytes(value as Uint8Array);
    else if (row.kind === "message") this.message(row.of!(), value as Values);
    else this.#string(value as string, row.kind === "key" ? "latin1" : "utf8");
  }

  #fromEnd(): number {
    return this.#scratch.length - this.#at;
  }

  #bytes(value: Uint8Array): void {
    this.#room(value.length);
    this.#at -= value.length;
    this.#scratch.set(value, this.#at);
  }

  #string(value: string, encoding: "latin1" | "utf8"): void {
    const size = encoding === "latin1" ? value.length : Buffer.byteLength(value);
    this.#room(size);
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
    this.#room(size);
    this.#at -= size;
    let at = this.#at;
    let rest = value;
    for (; rest >= 128; rest = Math.floor(rest / 128)) this.#scratch[at++] = (rest % 128) | 128;
    this.#scratch[at] = rest;
  }

  #bigint(value: bigint): void {
    this.#bytes(varintOf(value));
  }

  #room(size: number): void {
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
  const known = recent.get(value);
  if (known !== undefined) return known;
  const made = encodeVarint(value);
  if (recent.size >= MAX_RECENT) recent.clear();
  recent.set(value, made);
  return made;
}

function encodeVarint(value: bigint): Uint8Array {
  const digits: number[] = [];
  let rest = BigInt.asUintN(64, value);
  for (; rest >= 128n; rest >>= 7n) digits.push(Number(rest & 127n) | 128);
  digits.push(Number(rest));
  return Uint8Array.from(digits);
}
