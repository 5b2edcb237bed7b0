import { EMPTY } from "../bytes/bytes.ts";
import { writeWord } from "../bytes/integers.ts";
import type { Address, Bytes } from "../types.ts";
import type { CoreExports } from "../wasm/module.ts";

const LIMB = 0xffffffffffffffffn;

/**
 * Accesses the module's linear memory, whose buffer is replaced when it grows. Words have 32 bytes and are big-endian,
 * unless a method says otherwise.
 */
export class MemoryView {
  readonly #memory: CoreExports["memory"];
  #bytes = new Uint8Array(0);
  #data = new DataView(new ArrayBuffer(0));

  constructor({ memory }: Pick<CoreExports, "memory">) {
    this.#memory = memory;
  }

  get bytes(): Uint8Array {
    // A replaced buffer is detached, so its views are empty. Asking the memory for its buffer would take longer.
    if (this.#bytes.length === 0) {
      this.#bytes = new Uint8Array(this.#memory.buffer);
      this.#data = new DataView(this.#memory.buffer);
    }
    return this.#bytes;
  }

  get data(): DataView {
    return this.bytes && this.#data;
  }

  /** Returns a copy. */
  read(at: number, size: number): Bytes {
    return size === 0 ? EMPTY : this.bytes.slice(at, at + size);
  }

  readWord(at: number): bigint {
    const { data } = this;
    const top = data.getBigUint64(at) | data.getBigUint64(at + 8);
    if (top === 0n) return (data.getBigUint64(at + 16) << 64n) | data.getBigUint64(at + 24);
    const high = (data.getBigUint64(at) << 64n) | data.getBigUint64(at + 8);
    const low = (data.getBigUint64(at + 16) << 64n) | data.getBigUint64(at + 24);
    return (high << 128n) | low;
  }

  /** Reads a word's bytes without its leading zeros. */
  readTrimmed(at: number): Bytes {
    const { bytes } = this;
    let start = at;
    while (start < at + 32 && bytes[start] === 0) start++;
    return this.read(start, at + 32 - start);
  }

  /** Reads the address in the last 20 bytes of a word. */
  readAddress(at: number): Address {
    return this.read(at + 12, 20);
  }

  write(at: number, bytes: Bytes): void {
    this.bytes.set(bytes, at);
  }

  /** Writes a 32-byte word with zeros before the bytes. */
  writePadded(at: number, bytes: Bytes): void {
    const memory = this.bytes;
    const start = at + 32 - bytes.length;
    // `fill` calls native code, which takes longer than this loop.
    for (let index = at; index < start; index++) memory[index] = 0;
    memory.set(bytes, start);
  }

  writeWord(at: number, value: bigint): void {
    writeWord(this.data, at, value);
  }

  /** Writes a word in the machine's own format: four 64-bit limbs, the lowest first. */
  writeLimbs(at: number, value: bigint): void {
    const { data } = this;
    for (let rest = value, i = 0; i < 32; i += 8, rest = rest === 0n ? rest : rest >> 64n)
      data.setBigUint64(at + i, rest & LIMB, true);
  }
}
