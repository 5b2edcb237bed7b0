/** Converts curve points between Ethereum's encoding and the memory of the pairing library mcl. */
import { fromInteger, padStart } from "../../bytes/integers.ts";
import type { Bytes } from "../../types.ts";
import { type Call, FIELD_SIZE, type MclModule, SCALAR_SIZE } from "./module.ts";

export interface GroupShape {
  readonly name: "G1" | "G2";
  /** The order of the field. */
  readonly modulus: bigint;
  /** The number of bytes of a field element in the precompile's input. */
  readonly numberSize: number;
  /** A coordinate has one field element in G1, and two in G2. For each in the input, its index in mcl's format. */
  readonly parts: readonly number[];
  /** False if every point of the curve is in the group. */
  readonly hasCofactor: boolean;
}

const functions = ["add", "clear", "isValid", "isValidOrder", "isZero", "mul", "mulVec", "normalize"] as const;

export type PointReadResult = "invalid" | "infinity" | "point";

export class MclGroup {
  /** The size of a point in mcl's memory. */
  readonly size: number;
  /** The size of a point in input and output. */
  readonly encodedSize: number;
  readonly #module: MclModule;
  readonly #shape: GroupShape;
  readonly #modulus: Bytes;
  readonly #zero: Bytes;
  readonly #one: Bytes;
  readonly #setNumber: Call;
  readonly #getNumber: Call;
  readonly #functions: Readonly<Record<(typeof functions)[number], Call>>;

  constructor(module: MclModule, shape: GroupShape) {
    this.#module = module;
    this.#shape = shape;
    this.#modulus = padStart(fromInteger(shape.modulus), shape.numberSize);
    this.#zero = new Uint8Array(shape.numberSize);
    this.size = 3 * shape.parts.length * FIELD_SIZE;
    this.encodedSize = 2 * shape.parts.length * shape.numberSize;
    this.#setNumber = module.functionNamed("Fp_setBigEndianMod");
    this.#getNumber = module.functionNamed("Fp_getLittleEndian");
    this.#functions = Object.fromEntries(
      functions.map((name) => [name, module.functionNamed(`${shape.name}_${name}`)]),
    ) as Record<(typeof functions)[number], Call>;
    const at = module.scratch(FIELD_SIZE);
    module.call("Fp_setInt32", at, 1);
    this.#one = module.bytes.slice(at, at + FIELD_SIZE);
  }

  /** Parses the point at the address `from`, of which `encoded` is a view, into `to`. Does not check its order. */
  read(to: number, from: number, encoded: Bytes): PointReadResult {
    const { parts, numberSize } = this.#shape;
    const coordinateSize = parts.length * FIELD_SIZE;
    let isInfinity = true;
    for (let i = 0; i < 2 * parts.length; i++) {
      const value = encoded.subarray(i * numberSize, (i + 1) * numberSize);
      if (Buffer.compare(value, this.#modulus) >= 0) return "invalid";
      if (isInfinity) isInfinity = Buffer.compare(value, this.#zero) === 0;
      const offset = Math.floor(i / parts.length) * coordinateSize + (parts[i % parts.length] as number) * FIELD_SIZE;
      this.#setNumber(to + offset, from + i * numberSize, numberSize);
    }
    if (isInfinity) {
      this.#functions.clear(to);
      return "infinity";
    }
    const { bytes } = this.#module;
    bytes.fill(0, to + 2 * coordinateSize, to + this.size);
    bytes.set(this.#one, to + 2 * coordinateSize); // mcl's points are projective: set z to 1.
    return this.#functions.isValid(to) === 1 ? "point" : "invalid";
  }

  isInSubgroup(at: number): boolean {
    return !this.#shape.hasCofactor || this.#functions.isValidOrder(at) === 1;
  }

  add(to: number, a: number, b: number): void {
    this.#functions.add(to, a, b);
  }

  /** Multiplies `count` points with scalars and adds the results. None of the points may be infinity. */
  sum(to: number, points: number, scalars: number, count: number): void {
    if (count === 0) this.#functions.clear(to);
    else if (count === 1) this.#functions.mul(to, points, scalars);
    else this.#functions.mulVec(to, points, scalars, count);
  }

  /** Normalizes the point at `at` in place, and returns it in Ethereum's format. `scratch` holds a field element. */
  write(at: number, scratch: number): Bytes {
    const { parts, numberSize } = this.#shape;
    const encoded = new Uint8Array(this.encodedSize);
    if (this.#functions.isZero(at) === 1) return encoded;
    this.#functions.normalize(at, at);
    for (let i = 0; i < 2 * parts.length; i++) {
      const offset = Math.floor(i / parts.length) * parts.length + (parts[i % parts.length] as number);
      const length = this.#getNumber(scratch, FIELD_SIZE, at + offset * FIELD_SIZE);
      const end = (i + 1) * numberSize;
      const { bytes } = this.#module;
      for (let j = 0; j < length; j++) encoded[end - 1 - j] = bytes[scratch + j] as number;
    }
    return encoded;
  }
}

/** Reads a 32-byte word as a scalar, modulo the group's order. */
export const readScalar = (module: MclModule, to: number, from: number): number =>
  module.call("Fr_setBigEndianMod", to, from, SCALAR_SIZE);
