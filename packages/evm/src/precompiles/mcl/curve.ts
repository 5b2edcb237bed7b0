/** Point addition, multiplication and pairing checks for the precompiles, with the pairing library mcl. */
import type { Bytes } from "../../types.ts";
import { type GroupShape, MclGroup, readScalar } from "./group.ts";
import { FIELD_SIZE, GT_SIZE, type MclModule, SCALAR_SIZE } from "./module.ts";

/** Operations on the precompiles' input format. They return undefined for invalid input. */
interface PairingCurve {
  /** Adds two points of any order. */
  addG1(input: Bytes): Bytes | undefined;
  addG2(input: Bytes): Bytes | undefined;
  /** Multi-scalar multiplication. */
  sumG1(input: Bytes): Bytes | undefined;
  sumG2(input: Bytes): Bytes | undefined;
  /** Whether the product of all pairings is 1. */
  isPairingOne(input: Bytes): boolean | undefined;
}

export class MclCurve implements PairingCurve {
  readonly #module: MclModule;
  readonly #g1: MclGroup;
  readonly #g2: MclGroup;

  /** `shape` describes G1. `partsG2` is the order of the parts of a coordinate in G2. */
  constructor(module: MclModule, shape: Omit<GroupShape, "name" | "parts">, partsG2: readonly number[]) {
    this.#module = module;
    this.#g1 = new MclGroup(module, { ...shape, name: "G1", parts: [0] });
    this.#g2 = new MclGroup(module, { ...shape, name: "G2", parts: partsG2, hasCofactor: true });
  }

  readonly addG1 = (input: Bytes): Bytes | undefined => this.#add(this.#g1, input);
  readonly addG2 = (input: Bytes): Bytes | undefined => this.#add(this.#g2, input);
  readonly sumG1 = (input: Bytes): Bytes | undefined => this.#sum(this.#g1, input);
  readonly sumG2 = (input: Bytes): Bytes | undefined => this.#sum(this.#g2, input);

  isPairingOne(input: Bytes): boolean | undefined {
    const [g1, g2] = [this.#g1, this.#g2];
    const pairSize = g1.encodedSize + g2.encodedSize;
    const count = input.length / pairSize;
    const addresses = this.#copyIn(input, (g1.size + g2.size) * count + GT_SIZE);
    const [pointsG1, pointsG2] = [addresses.free, addresses.free + g1.size * count];
    const target = pointsG2 + g2.size * count;
    let finiteCount = 0;
    for (let i = 0; i < count; i++) {
      const [pointG1, pointG2] = [pointsG1 + finiteCount * g1.size, pointsG2 + finiteCount * g2.size];
      const start = i * pairSize;
      const readG1 = this.#readInSubgroup(g1, pointG1, addresses.input + start, input.subarray(start));
      const readG2 = this.#readInSubgroup(
        g2,
        pointG2,
        addresses.input + start + g1.encodedSize,
        input.subarray(start + g1.encodedSize),
      );
      if (readG1 === "invalid" || readG2 === "invalid") return undefined;
      // A pairing with infinity is 1 and does not change the product.
      if (readG1 === "point" && readG2 === "point") finiteCount++;
    }
    if (finiteCount === 0) return true;
    this.#module.call("_millerLoopVec", target, pointsG1, pointsG2, finiteCount);
    this.#module.call("_finalExp", target, target);
    return this.#module.call("GT_isOne", target) === 1;
  }

  #add(group: MclGroup, input: Bytes): Bytes | undefined {
    const addresses = this.#copyIn(input, 2 * group.size);
    const [a, b] = [addresses.free, addresses.free + group.size];
    const secondOffset = group.encodedSize;
    if (group.read(a, addresses.input, input) === "invalid") return undefined;
    if (group.read(b, addresses.input + secondOffset, input.subarray(secondOffset)) === "invalid") return undefined;
    group.add(a, a, b);
    return group.write(a, addresses.input);
  }

  #sum(group: MclGroup, input: Bytes): Bytes | undefined {
    const entrySize = group.encodedSize + SCALAR_SIZE;
    const count = input.length / entrySize;
    const addresses = this.#copyIn(input, (group.size + SCALAR_SIZE) * count + group.size);
    const scalars = addresses.free + group.size * count;
    const result = scalars + SCALAR_SIZE * count;
    let finiteCount = 0;
    for (let i = 0; i < count; i++) {
      const start = i * entrySize;
      const read = this.#readInSubgroup(
        group,
        addresses.free + finiteCount * group.size,
        addresses.input + start,
        input.subarray(start),
      );
      if (read === "invalid") return undefined;
      if (read === "infinity") continue;
      readScalar(this.#module, scalars + finiteCount * SCALAR_SIZE, addresses.input + start + group.encodedSize);
      finiteCount++;
    }
    group.sum(result, addresses.free, scalars, finiteCount);
    return group.write(result, addresses.input);
  }

  #readInSubgroup(group: MclGroup, to: number, from: number, encoded: Bytes) {
    const read = group.read(to, from, encoded);
    return read === "point" && !group.isInSubgroup(to) ? "invalid" : read;
  }

  /** Copies the input into mcl's memory, followed by `size` free bytes. Once parsed, the copy may serve as scratch. */
  #copyIn(input: Bytes, size: number): { readonly input: number; readonly free: number } {
    const length = Math.max(Math.ceil(input.length / 16) * 16, FIELD_SIZE);
    const at = this.#module.scratch(length + size);
    this.#module.bytes.set(input, at);
    return { input: at, free: at + length };
  }
}
