/** Translates a whole contract into one WebAssembly module, in short steps that do not block the thread. */
import type { Contract } from "./contract.ts";
import { FunctionWriter } from "./function.ts";
import { type CoreLayout, FIRST_FUNCTION, imported, indexOf, signature } from "./layout.ts";
import { op, sized, text, type, vectorOf, Writer } from "./wasm.ts";

export interface TranslationLimits {
  /** The limit for one function. */
  readonly maxInstructions: number;
  /** Limits for the module. Contracts that exceed them are left to the interpreter. */
  readonly maxFunctions: number;
  readonly maxBytes: number;
}

export interface Translation {
  readonly bytes: Uint8Array;
  /** The positions in the code at which functions begin, in the order in which the module adds them to the table. */
  readonly entries: readonly number[];
}

/** Yields after each function. Returns undefined if the contract exceeds the limits. */
export function* translate(
  contract: Contract,
  entries: Iterable<number>,
  layout: CoreLayout,
  limits: TranslationLimits,
): Generator<void, Translation | undefined> {
  const indices = new Map<number, number>();
  const entryOffsets: number[] = [];
  const add = (at: number): number => {
    indices.set(at, FIRST_FUNCTION + entryOffsets.length);
    return FIRST_FUNCTION + entryOffsets.push(at) - 1;
  };
  // A function that begins with an unknown opcode would return to the interpreter immediately, again and again.
  const isRunnable = (at: number) => contract.rules[contract.code[at] ?? 0] !== undefined;
  const functionAt = (at: number, isNeeded: boolean) =>
    indices.get(at) ?? (isNeeded && isRunnable(at) ? add(at) : undefined);
  for (const at of entries) if (isRunnable(at)) add(at);
  const bodies: Uint8Array[] = [jumpAnywhere(layout)];
  let size = 0;
  for (let next = 0; next < entryOffsets.length; next++) {
    if (entryOffsets.length > limits.maxFunctions || size > limits.maxBytes) return undefined;
    const { maxInstructions } = limits;
    const body = new FunctionWriter(contract, entryOffsets[next] as number, {
      layout,
      functionAt,
      maxInstructions,
    }).write();
    size += body.length;
    bodies.push(body);
    yield;
  }
  return { bytes: moduleOf(bodies), entries: entryOffsets };
}

const { i32, i64 } = type;
/** The function types, in the order of `signature`. */
const types = [
  [[i32, i32, i64], i32],
  [[i32], i32],
  [[i32, i32, i64, i32], i32],
  [[i32, i32, i64, i32, i32], i32],
  [[i32, i32, i64, i32], i64],
  [[i32, i64, i64], i64],
] as const;

const bytes = (...values: readonly number[]): Uint8Array => Uint8Array.from(values);

function moduleOf(bodies: readonly Uint8Array[]): Uint8Array {
  const count = bodies.length - 1;
  const writer = new Writer(bodies.reduce((size, { length }) => size + length + 8, 4096));
  // The magic bytes and the version. Then the sections: 1 types, 2 imports, 3 functions, 9 elements, 10 code.
  writer.append(bytes(0x00, 0x61, 0x73, 0x6d, 1, 0, 0, 0));
  const section = (id: number, items: readonly Uint8Array[]) => {
    writer.byte(id);
    writer.append(sized(vectorOf(items)));
  };
  section(
    1,
    types.map(([parameters, result]) => bytes(0x60, parameters.length, ...parameters, 1, result)),
  );
  const importOf = (name: string, ...description: readonly number[]) =>
    Buffer.concat([text("core"), text(name), bytes(...description)]);
  section(2, [
    importOf("memory", 2, 0, 1), // The import's kind (2 memory, 1 table, 3 global, 0 function), then its type.
    importOf("table", 1, 0x70, 0, 1),
    importOf("firstFunction", 3, i32, 0),
    ...imported.map(([name, kind]) => importOf(name, 0, kind)),
  ]);
  section(3, [bytes(signature.exit), ...Array.from({ length: count }, () => bytes(signature.function))]);
  section(9, [elements(count)]);
  section(10, bodies.map(sized));
  return writer.bytes;
}

/** Puts the functions into the interpreter's table, starting at the imported index. */
function elements(count: number): Uint8Array {
  const writer = new Writer();
  writer.append(bytes(0, 0x23, 0, op.end)); // An active segment at `global.get 0`.
  writer.unsigned(count);
  for (let index = 0; index < count; index++) writer.unsigned(FIRST_FUNCTION + index);
  return writer.bytes;
}

/** Writes the function for dynamic jumps. It calls the target's translated function, or else the core's `jump`. */
function jumpAnywhere({ frameCode, codeSize, codeJumpTable, codeFunctions }: CoreLayout): Uint8Array {
  const [frame, sp, gas, to, code, target] = [0, 1, 2, 3, 4, 5];
  const writer = new Writer();
  const load = (offset: number, code: number = op.i32Load) => {
    writer.byte(code);
    writer.byte(code === op.i32Load ? 2 : 1);
    writer.unsigned(offset);
  };
  const add = (...values: readonly number[]) => writer.append(bytes(...values));
  // Declares two locals of type i32: `code` and `target`.
  add(1, 2, i32);
  add(op.get, frame);
  load(frameCode);
  add(op.tee, code);
  load(codeSize);
  add(op.get, to, op.i32Greater, op.if, type.void, op.get, code);
  load(codeJumpTable);
  add(op.get, to, op.i32Const, 1, op.i32Shl, op.i32Add);
  load(0, op.i32Load16);
  // If the entry of `Code.jumpTable` has a function (> 3) and is jumpable (& 1), tail-call function number entry >> 2.
  add(
    op.tee,
    target,
    op.i32Const,
    3,
    op.i32Greater,
    op.get,
    target,
    op.i32Const,
    1,
    op.i32And,
    op.i32And,
    op.if,
    type.void,
  );
  add(op.get, frame, op.get, sp, op.get, gas, op.get, code);
  load(codeFunctions);
  add(op.get, target, op.i32Const, 2, op.i32Shr, op.i32Add, op.returnCallIndirect, signature.function, 0);
  add(op.end, op.end, op.get, frame, op.get, sp, op.get, gas, op.get, to, op.call, indexOf.jump, op.end);
  return writer.bytes;
}
