/** The host functions that the EVM in WebAssembly imports. Numbers that stand for data are pointers into its memory. */
import { EMPTY } from "../bytes/bytes.ts";
import type { Address, BlockContext, Bytes, Hash, StateReader } from "../types.ts";
import type { CoreImports } from "../wasm/module.ts";
import type { MemoryView } from "./memory-view.ts";

/** The functions that the EVM in WebAssembly calls while it runs. */
export interface CoreHost extends Pick<CoreImports, "step" | "enter" | "exit" | "isTimeUp"> {
  /** Runs a precompile. Undefined means that it failed. */
  precompile(call: PrecompileCall): { gasUsed: bigint; output: Bytes; isReverted?: boolean } | undefined;
}

export interface PrecompileCall {
  readonly address: Address;
  readonly caller: Address;
  readonly value: bigint;
  readonly input: Bytes;
  readonly gas: bigint;
  readonly isStatic: boolean;
  readonly isDelegated: boolean;
}

export interface ExecutionEnvironment {
  readonly view: MemoryView;
  readonly reader: StateReader;
  readonly block: BlockContext;
}

/** In memory, a call is three words: address, caller and value. */
const CALLER_OFFSET = 32;
const VALUE_OFFSET = 64;

/** Reads `caller` and `value` lazily: most precompiles need neither, and cost less than reading them. */
class WasmPrecompileCall implements PrecompileCall {
  readonly address: Address;
  readonly input: Bytes;
  readonly gas: bigint;
  readonly isStatic: boolean;
  readonly isDelegated: boolean;
  readonly #view: MemoryView;
  readonly #pointer: number;

  constructor(
    view: MemoryView,
    pointer: number,
    size: number,
    input: number,
    gas: bigint,
    isStatic: boolean,
    isDelegated: boolean,
  ) {
    this.address = view.readAddress(pointer);
    this.input = view.read(input, size);
    this.gas = gas;
    this.isStatic = isStatic;
    this.isDelegated = isDelegated;
    this.#view = view;
    this.#pointer = pointer;
  }

  get caller(): Address {
    return this.#view.readAddress(this.#pointer + CALLER_OFFSET);
  }

  get value(): bigint {
    return this.#view.readWord(this.#pointer + VALUE_OFFSET);
  }
}

/** Looks up each hash only once per block. Contracts pay little for them, but the chain reads them from the disk. */
function cacheBlockHashes(environment: ExecutionEnvironment): (number: bigint) => Hash {
  let block: BlockContext | undefined;
  let known: (Hash | undefined)[] = [];
  return (number) => {
    if (block !== environment.block) {
      block = environment.block;
      known = [];
    }
    // Only the hashes of the last 256 blocks are requested, so the low byte identifies each.
    const index = Number(number & 255n);
    known[index] ??= block.blockHash(number);
    return known[index];
  };
}

/** `host.hot` is called with code that has run often enough to be translated to WebAssembly. */
export function importsOf(host: CoreHost & Pick<CoreImports, "hot">, environment: ExecutionEnvironment): CoreImports {
  const hashOf = cacheBlockHashes(environment);
  /** Bytes are returned in two steps: the module gets their length, allocates memory, and calls `takeBytes`. */
  let pendingBytes = EMPTY;
  const setPending = (bytes: Bytes) => {
    pendingBytes = bytes;
    return bytes.length;
  };
  return {
    step: host.step,
    enter: host.enter,
    exit: host.exit,
    isTimeUp: host.isTimeUp,
    hot: host.hot,
    account(address, out) {
      const { view, reader } = environment;
      const found = reader.account(view.read(address, 20));
      if (!found) return 0;
      view.data.setBigUint64(out, found.nonce, true);
      view.writeWord(out + 8, found.balance);
      view.write(out + 40, found.codeHash);
      return 1;
    },
    hasStorage: (address) => (environment.reader.hasStorage?.(environment.view.read(address, 20)) ? 1 : 0),
    storage(address, out) {
      const { view, reader } = environment;
      const value = reader.storage(view.read(address, 20), view.read(out, 32));
      view.writePadded(out, value ?? EMPTY);
    },
    code: (hash) => setPending(environment.reader.code(environment.view.read(hash, 32))),
    takeBytes: (to) => environment.view.write(to, pendingBytes),
    blockHash: (number, out) => environment.view.write(out, hashOf(BigInt.asUintN(64, number))),
    precompile(call, input, size, gas, isStatic, isDelegated) {
      const { view } = environment;
      const result = host.precompile(
        new WasmPrecompileCall(view, call, size, input, gas, isStatic !== 0, isDelegated !== 0),
      );
      if (!result || result.gasUsed > gas) return -1n;
      setPending(result.output);
      const left = gas - result.gasUsed;
      return result.isReverted ? -2n - left : left; // One i64 carries both results: see assembly/host.ts.
    },
    outputSize: () => pendingBytes.length,
  };
}
