/**
 * The elliptic curves of mcl in WebAssembly. They are several times as fast as curves in JavaScript. This calls mcl's C
 * functions directly on its memory, because the package's classes support only one curve at a time and copy every
 * value.
 */

import { EvmError } from "../../errors.ts";
import type { Bytes } from "../../types.ts";
import { instantiateModule, Memory } from "../../wasm/module.ts";

export type Call = (...values: readonly number[]) => number;
type Calls = Readonly<Record<string, Call>>;

/** Mcl's ids of curves. */
export const curveIds = { bn254: 4, bls12381: 5, p256: 107 } as const;
/** The compile-time parameters of the package, which mcl requires: six words per coordinate and four per scalar. */
const COMPILED_FOR = 46;
/** The npm package's initial memory size. The memory grows on demand. */
const INITIAL_PAGES = 32;
/** Selects the maps of RFC 9380, and the point format of Ethereum's consensus layer. */
const STANDARD_MAP = 5;

/** Bytes in mcl's memory: of a field element, of a scalar, and of a pairing's result (an element of GT). */
export const FIELD_SIZE = 48;
export const SCALAR_SIZE = 32;
export const GT_SIZE = 12 * FIELD_SIZE;

export class MclModule {
  readonly #calls: Calls;
  readonly #memory: Memory;
  #scratch = 0;
  #scratchSize = 0;
  #bytes = new Uint8Array(0);

  constructor(curve: keyof typeof curveIds) {
    this.#memory = new Memory({ initial: INITIAL_PAGES });
    // Mcl needs randomness only to create keys, so there is none.
    const env = { memory: this.#memory, cryptoGetRandomValues: () => undefined };
    this.#calls = instantiateModule("mcl.wasm", { env }) as Calls;
    this.#calls.__wasm_call_ctors?.();
    if (this.call("_init", curveIds[curve], COMPILED_FOR) !== 0)
      throw new EvmError(
        "unsupported",
        `mcl-wasm does not know the curve ${curve}. Install the version in the lock file.`,
      );
    this.call("_verifyOrderG1", 0);
    this.call("_verifyOrderG2", 0);
    if (curve === "bls12381") {
      this.call("_setETHserialization", 1);
      this.call("_setMapToMode", STANDARD_MAP);
    }
  }

  /** Calls a function by its short name: `G1_add` is `mclBnG1_add`. Values are numbers or addresses in memory. */
  call(name: string, ...values: readonly number[]): number {
    return this.functionNamed(name)(...values);
  }

  /** Returns a function, for callers that use it so often that looking it up each time would be slow. */
  functionNamed(name: string): Call {
    return this.#calls[`mclBn${name}`] as Call;
  }

  /** Returns the address of a scratch buffer of `size` bytes, which is valid until the next call. */
  scratch(size: number): number {
    if (size > this.#scratchSize) {
      if (this.#scratch !== 0) (this.#calls.free as Call)(this.#scratch);
      this.#scratch = (this.#calls.malloc as Call)(size);
      this.#scratchSize = size;
    }
    return this.#scratch;
  }

  /** The current memory. Its buffer is replaced when it grows. */
  get bytes(): Bytes {
    const { buffer } = this.#memory;
    if (this.#bytes.buffer !== buffer) this.#bytes = new Uint8Array(buffer);
    return this.#bytes;
  }
}
