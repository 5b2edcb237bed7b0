import type { Bytes } from "../../types.ts";
import { MclGroup, readScalar } from "./group.ts";
import { FIELD_SIZE, type MclModule, SCALAR_SIZE } from "./module.ts";

const MODULUS = 0xffffffff00000001000000000000000000000000ffffffffffffffffffffffffn;
const order = Buffer.from("ffffffff00000000ffffffffffffffffbce6faada7179e84f3b9cac2fc632551", "hex");
const zero = Buffer.alloc(32);

const isScalar = (bytes: Bytes): boolean => Buffer.compare(bytes, zero) > 0 && Buffer.compare(bytes, order) < 0;

/** Checks ECDSA signatures on NIST's curve P-256, with the elliptic curve library mcl. */
export class MclP256 {
  readonly #module: MclModule;
  readonly #group: MclGroup;

  constructor(module: MclModule) {
    this.#module = module;
    this.#group = new MclGroup(module, {
      name: "G1",
      modulus: MODULUS,
      numberSize: 32,
      parts: [0],
      hasCofactor: false,
    });
  }

  /** The input consists of the hash, r, s and the public key's coordinates, 32 bytes each. */
  isSigned(input: Bytes): boolean {
    if (!isScalar(input.subarray(32, 64)) || !isScalar(input.subarray(64, 96))) return false;
    const [module, group] = [this.#module, this.#group];
    const inputAddress = module.scratch(input.length + 3 * group.size + 5 * SCALAR_SIZE + FIELD_SIZE);
    module.bytes.set(input, inputAddress);
    const points = inputAddress + input.length;
    const result = points + 2 * group.size;
    const scalars = result + group.size;
    const [r, s, x] = [2, 3, 4].map((i) => scalars + i * SCALAR_SIZE) as [number, number, number];
    if (group.read(points + group.size, inputAddress + 96, input.subarray(96)) !== "point") return false;
    module.call("G1_getBasePoint", points);
    readScalar(module, scalars, inputAddress);
    readScalar(module, r, inputAddress + 32);
    readScalar(module, s, inputAddress + 64);
    // The x coordinate of (hash / s) G + (r / s) key must equal r, modulo the group's order.
    module.call("Fr_inv", s, s);
    module.call("Fr_mul", scalars, scalars, s);
    module.call("Fr_mul", scalars + SCALAR_SIZE, r, s);
    group.sum(result, points, scalars, 2);
    const sum = group.write(result, inputAddress);
    // Infinity is written as zeros. Since r is not 0, it never matches.
    module.bytes.set(sum.subarray(0, 32), inputAddress);
    readScalar(module, x, inputAddress);
    return module.call("Fr_isEqual", x, r) === 1;
  }
}
