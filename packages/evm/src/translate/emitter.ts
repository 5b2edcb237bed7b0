/** Emits the WebAssembly of a translated contract. A 256-bit EVM word is held in four 64-bit limbs. */
import { op, type, vector, Writer } from "./wasm.ts";

/** 64 bits of a word: either a constant (bigint) or the number of the local that contains them. */
export type Limb = bigint | number;
/** A word's limbs, the least significant first. */
export type Limbs = readonly [Limb, Limb, Limb, Limb];

export const isConstant = (limb: Limb): limb is bigint => typeof limb === "bigint";

/**
 * Every function's parameters (call frame, stack pointer, remaining gas) and fixed locals: `base` is the address to
 * which the offsets of stack slots are added, and the last two are scratch space for a pointer and a vector.
 */
export const local = { frame: 0, sp: 1, gas: 2, base: 3, address: 4, bytes: 5 } as const;
const FIRST_LIMB = 6;

const REVERSE = Uint8Array.from({ length: 16 }, (_, index) => 15 - index);
const alignment = { 1: 0, 2: 1, 4: 2, 8: 3, 16: 4 } as const;

/** Writes the body of a function and manages the locals for limbs. */
export class Emitter {
  readonly writer = new Writer();
  #freeLocals: number[] = [];
  #localCount = 0;
  /** The number of locals when unused ones were last released. */
  #localCountAtRelease = 0;

  code(...bytes: readonly number[]): void {
    for (const byte of bytes) this.writer.byte(byte);
  }

  get(index: number): void {
    this.code(op.get, index);
  }

  /** Writes an instruction with a local's index, which may need more than one byte. */
  #local(code: number, index: number): void {
    this.writer.byte(code);
    this.writer.unsigned(index);
  }

  set(index: number): void {
    this.#local(op.set, index);
  }

  tee(index: number): void {
    this.#local(op.tee, index);
  }

  i32(value: number): void {
    this.writer.byte(op.i32Const);
    this.writer.signed(value);
  }

  i64(value: bigint): void {
    this.writer.byte(op.i64Const);
    this.writer.signedLong(value);
  }

  /** Pushes 64 bits. */
  push(limb: Limb): void {
    if (isConstant(limb)) this.i64(limb);
    else this.#local(op.get, limb);
  }

  /** Pops 64 bits into a new local, and returns its index. */
  popToLocal(): number {
    const index = this.allocate();
    this.set(index);
    return index;
  }

  /** Pops a condition and stores it as 0 or 1 in a new local. */
  popFlagToLocal(): number {
    this.code(op.toI64);
    return this.popToLocal();
  }

  allocate(): number {
    return this.#freeLocals.pop() ?? FIRST_LIMB + this.#localCount++;
  }

  get isShortOfLocals(): boolean {
    return this.#localCount >= this.#localCountAtRelease + 32;
  }

  /** Makes all locals except these available again. */
  release(used: ReadonlySet<Limb>): void {
    this.#freeLocals = [];
    for (let index = FIRST_LIMB; index < FIRST_LIMB + this.#localCount; index++)
      if (!used.has(index)) this.#freeLocals.push(index);
    this.#localCountAtRelease = this.#localCount;
  }

  /** Writes a load or store. It takes the address from WebAssembly's stack and adds the offset. */
  #access(code: number, size: keyof typeof alignment, offset: number): void {
    this.code(code, alignment[size]);
    this.writer.unsigned(offset);
  }

  loadI32(offset: number): void {
    this.#access(op.i32Load, 4, offset);
  }

  loadI64(offset: number): void {
    this.#access(op.i64Load, 8, offset);
  }

  loadI32AsI64(offset: number): void {
    this.#access(op.i64Load32, 4, offset);
  }

  storeI64(offset: number): void {
    this.#access(op.i64Store, 8, offset);
  }

  #vector(code: number): void {
    this.code(0xfd, code); // The prefix of SIMD instructions.
  }

  #vectorAccess(code: number, offset: number): void {
    this.#vector(code);
    // No alignment, because the memory of contracts is not aligned.
    this.code(0);
    this.writer.unsigned(offset);
  }

  /** Pushes two limbs as one 16-byte vector in big-endian order, as the EVM's memory has them. */
  pushBytes(high: Limb, low: Limb): void {
    if (isConstant(high) && isConstant(low)) this.#pushConstantBytes(high, low);
    else {
      this.push(low);
      this.#vector(vector.splat);
      this.push(high);
      this.#vector(vector.replace);
      this.code(1);
      this.#reverse();
    }
  }

  #pushConstantBytes(high: bigint, low: bigint): void {
    const bytes = Buffer.alloc(16);
    bytes.writeBigUInt64BE(high);
    bytes.writeBigUInt64BE(low, 8);
    this.#vector(vector.const);
    this.writer.append(bytes);
  }

  storeBytes(offset: number): void {
    this.#vectorAccess(vector.store, offset);
  }

  /** Pops an address, and loads the 16 big-endian bytes there. Returns two limbs, the low one first. */
  loadBytes(offset: number): readonly [number, number] {
    this.#vectorAccess(vector.load, offset);
    this.#reverse();
    this.tee(local.bytes);
    const low = this.#extract(0);
    this.get(local.bytes);
    return [low, this.#extract(1)];
  }

  #extract(lane: number): number {
    this.#vector(vector.extract);
    this.code(lane);
    return this.popToLocal();
  }

  #reverse(): void {
    // Both operands of the shuffle are the same value. Duplicating it costs a register instead of a second load.
    this.tee(local.bytes);
    this.get(local.bytes);
    this.#vector(vector.shuffle);
    this.writer.append(REVERSE);
  }

  /** Returns the body in the module's format: locals, then instructions. */
  body(prefix: readonly number[], suffix: readonly number[]): Uint8Array {
    const writer = new Writer(this.writer.length + 32);
    const groups = [
      [2, type.i32],
      [1, type.v128],
      [this.#localCount, type.i64],
    ] as const;
    writer.unsigned(groups.length);
    for (const [count, kind] of groups) {
      writer.unsigned(count);
      writer.byte(kind);
    }
    for (const byte of prefix) writer.byte(byte);
    writer.append(this.writer.bytes);
    for (const byte of suffix) writer.byte(byte);
    return writer.bytes;
  }
}
