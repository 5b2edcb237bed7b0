import type { Bytes } from "../../types.ts";
import { type GroupShape, MclGroup } from "./group.ts";
import { FIELD_SIZE, type MclModule } from "./module.ts";

/** Maps field elements to points of BLS12-381's groups G1 and G2 (RFC 9380), with the pairing library mcl. */
export class MclMaps {
  readonly #module: MclModule;
  readonly #g1: MclGroup;
  readonly #g2: MclGroup;

  constructor(module: MclModule, shape: Omit<GroupShape, "name" | "parts">) {
    this.#module = module;
    this.#g1 = new MclGroup(module, { ...shape, name: "G1", parts: [0] });
    this.#g2 = new MclGroup(module, { ...shape, name: "G2", parts: [0, 1] });
  }

  /** The input consists of 64-byte numbers. The caller must have checked that they are in the field. */
  readonly toG1 = (input: Bytes): Bytes => this.#map(this.#g1, input, "Fp_mapToG1");
  readonly toG2 = (input: Bytes): Bytes => this.#map(this.#g2, input, "Fp2_mapToG2");

  #map(group: MclGroup, input: Bytes, name: string): Bytes {
    const module = this.#module;
    const inputAddress = module.scratch(input.length + 2 * FIELD_SIZE + group.size);
    module.bytes.set(input, inputAddress);
    const fieldElement = inputAddress + input.length;
    for (let i = 0; i < input.length / 64; i++)
      module.call("Fp_setBigEndianMod", fieldElement + i * FIELD_SIZE, inputAddress + i * 64, 64);
    const point = fieldElement + 2 * FIELD_SIZE;
    module.call(name, point, fieldElement);
    return group.write(point, inputAddress);
  }
}
