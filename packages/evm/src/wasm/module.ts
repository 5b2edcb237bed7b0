/** Loads the package's WebAssembly modules, and declares the imports and exports of the EVM's. */
import { readFileSync } from "node:fs";

/** The exports of assembly/index.ts, which documents them. Pointers and sizes are numbers, gas and nonces bigints. */
export interface CoreExports {
  readonly memory: { readonly buffer: ArrayBuffer };
  readonly exchange: { readonly value: number };
  /** The functions of translated contracts. */
  readonly table: {
    readonly length: number;
    grow(by: number): number;
    set(index: number, value: null): void;
  };
  setSeed(a: bigint, b: bigint): void;
  begin(fork: number): void;
  clearPrecompiles(): void;
  setPrecompile(flags: number): void;
  inputBuffer(size: number): number;
  beginTransaction(keepsJournal: number): void;
  endTransaction(): void;
  startTransaction(gas: bigint, isCreation: number): void;
  payGas(used: bigint, left: bigint): void;
  useBlobs(at: number, count: number): void;
  setTraced(isTraced: number): void;
  watch(level: 0 | 1 | 2): void;
  reportAllOpcodes(isReported: 0 | 1): void;
  reportOpcode(opcode: number): void;
  wasAborted(): number;
  readAccount(): number;
  readBurnt(): void;
  writeBalance(): void;
  writeNonce(nonce: bigint): void;
  writeCode(at: number, size: number): void;
  readCode(): number;
  readStorage(): void;
  writeStorage(): void;
  clearStorage(): void;
  warm(): void;
  warmStorage(): void;
  execute(isCreation: number, gas: bigint, at: number, size: number): bigint;
  outcome(): number;
  outputAt(): number;
  outputSize(): number;
  createdAddress(): void;
  refunded(): bigint;
  refundMore(amount: bigint): void;
  logsAt(): number;
  logsEnd(): number;
  logBuffer(size: number): number;
  journalPosition(): number;
  undoTo(position: number): void;
  writeChanges(): number;
  changesSize(): number;
  setHotAfter(gas: bigint): void;
  findCode(): number;
  detach(code: number): void;
  keccak(to: number, from: number, size: number): void;
  keccakStart(): void;
  keccakAbsorb(from: number, size: number): number;
  keccakEnd(to: number, from: number, size: number): void;
}

/** The functions that assembly/host.ts imports. */
export interface CoreImports {
  account(address: number, out: number): number;
  hasStorage(address: number): number;
  storage(address: number, out: number): void;
  code(hash: number): number;
  takeBytes(to: number): void;
  blockHash(number: bigint, out: number): void;
  precompile(call: number, input: number, size: number, gas: bigint, isStatic: number, isDelegated: number): bigint;
  outputSize(): number;
  step(pc: number, opcode: number, depth: number, gas: bigint, sp: number, frame: number): void;
  enter(opcode: number, depth: number, call: number, gas: bigint, input: number, size: number, left: bigint): void;
  exit(depth: number, gasLeft: bigint, output: number, size: number, reason: number): void;
  isTimeUp(): number;
  hot(code: number): bigint;
}

/** Node.js provides this, but its types do not declare it. */
interface WebAssembly {
  readonly Module: new (bytes: Uint8Array) => object;
  readonly Instance: new (module: object, imports: object) => { readonly exports: unknown };
  readonly Memory: new (size: { readonly initial: number }) => Memory;
  compile(bytes: Uint8Array): Promise<object>;
}
const { Module, Instance, Memory, compile } = (globalThis as unknown as { readonly WebAssembly: WebAssembly })
  .WebAssembly;

export interface Memory {
  readonly buffer: ArrayBuffer;
}
export { Memory };

/** A compiled module without an instance. */
export type Module = object;
export { compile };
export const compileNow = (bytes: Uint8Array): Module => new Module(bytes);
export const start = (module: Module, imports: object): unknown => new Instance(module, imports).exports;

const compiled = new Map<string, object>();

/** Creates an instance of one of the WebAssembly modules in `dist`. Each is compiled only once per thread. */
export function instantiateModule(name: string, imports: object = {}): unknown {
  // This relative path works from both src and dist.
  const module = compiled.get(name) ?? new Module(readFileSync(new URL(`../../dist/${name}`, import.meta.url)));
  compiled.set(name, module);
  return start(module, imports);
}

export const instantiate = (host: CoreImports): CoreExports => instantiateModule("core.wasm", { host }) as CoreExports;
