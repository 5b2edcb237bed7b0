/**
 * What contracts that are translated to WebAssembly need from the interpreter's module, which they import as "core":
 * the offsets of its data (assembly/layout.ts), and its functions in the order of their imports.
 */
export interface CoreLayout {
  /** The addresses of the opcode table, and of the values that ORIGIN, TIMESTAMP and the like push. */
  readonly rowsAt: number;
  readonly environmentAt: number;
  /** Field offsets in a call frame. Its floor is the bottom of its stack. */
  readonly frameFloor: number;
  readonly frameYieldAtGas: number;
  readonly frameMemory: number;
  readonly frameMemorySize: number;
  readonly frameAccount: number;
  readonly frameCode: number;
  readonly frameInputSize: number;
  readonly frameReturnedSize: number;
  readonly frameCallerAt: number;
  readonly frameValueAt: number;
  /** Field offsets in the cache entry of a contract's code. */
  readonly codeHash: number;
  readonly codeBytes: number;
  readonly codeHotAfter: number;
  readonly codeSize: number;
  readonly codeJumpTable: number;
  readonly codeFunctions: number;
  /** Field offsets in an account. */
  readonly addressIn: number;
  readonly balanceIn: number;
}

type Globals = { readonly [name in keyof CoreLayout]: { readonly value: number } };

/** Reads the offsets, each of which the interpreter exports as a global. */
export const layoutOf = (exports: object): CoreLayout =>
  Object.fromEntries(
    Object.entries(exports as Globals)
      .filter(([, item]) => typeof item.value === "number")
      .map(([name, { value }]) => [name, value]),
  ) as unknown as CoreLayout;

/** The indexes of function types in a module. */
export const signature = { function: 0, halt: 1, exit: 2, startCall: 3, perform: 4, expandForWord: 5 } as const;

/** Functions of assembly/perform.ts and assembly/translated.ts. */
export const imported = [
  ["halt", signature.halt],
  ["bailOut", signature.exit],
  ["resume", signature.exit],
  ["jump", signature.exit],
  ["finish", signature.exit],
  ["startCallAt", signature.startCall],
  ["perform", signature.perform],
  ["expandForWord", signature.expandForWord],
] as const;

type CoreFunction = (typeof imported)[number][0];

export const indexOf = Object.fromEntries(imported.map(([name], index) => [name, index])) as Readonly<
  Record<CoreFunction, number>
>;
/** The function that jumps to a target known only at run time. module.ts writes it. */
export const jumpAnywhere = imported.length;
export const FIRST_FUNCTION = jumpAnywhere + 1;
