/**
 * Assembles one small WebAssembly function, for loops that need 64-bit words or instructions that JavaScript lacks. For
 * so few lines, kvstore should not need a second compiler. https://webassembly.github.io/spec/core/binary/
 */
import assert from "node:assert";

declare const WebAssembly: {
  Module: new (bytes: Uint8Array) => object;
  Instance: new (module: object) => { exports: { memory: { buffer: ArrayBuffer }; run: Kernel["run"] } };
};

export interface Kernel {
  /** 64 KiB. */
  readonly memory: Buffer;
  run(argument: number): number;
}

const TYPES = { i32: 0x7f, i64: 0x7e, function: 0x60 };
const SECTIONS = { type: 1, function: 3, memory: 5, export: 7, code: 10 };
const OPCODES: Readonly<Record<string, readonly number[]>> = {
  ...{ loop: [0x03, 0x40], end: [0x0b], br_if: [0x0d], "local.get": [0x20], "local.set": [0x21], "local.tee": [0x22] },
  ...{ "i32.const": [0x41], "i32.ne": [0x47], "i32.add": [0x6a], "i32.sub": [0x6b], "i32.wrap_i64": [0xa7] },
  ...{ "i64.load": [0x29, 0], "i64.store": [0x37, 0], "i64.const": [0x42], "i64.popcnt": [0x7b], "i64.sub": [0x7d] },
  ...{ "i64.and": [0x83], "i64.or": [0x84], "i64.xor": [0x85], "i64.shl": [0x86], "i64.shr_u": [0x88] },
};

/** LEB128 of a number that is not negative, valid both as signed and as unsigned. */
const leb = (number: number): number[] =>
  number < 64 ? [number] : [0x80 | (number % 128), ...leb(Math.floor(number / 128))];
const sized = (bytes: readonly number[] | Buffer): number[] => [...leb(bytes.length), ...bytes];
const vector = (...items: number[][]): number[] => [items.length, ...items.flat()];
const section = (id: number, ...items: number[][]): number[] => [id, ...sized(vector(...items))];

/**
 * `text` has instructions as in the text format; loads and stores need their `offset=`. The first of `locals` is the
 * argument, which like the result is an i32.
 */
export function assemble(locals: Readonly<Record<string, "i32" | "i64">>, text: string): Kernel {
  const code = `${text} end`
    .trim()
    .split(/\s+/)
    .flatMap((word) => OPCODES[word] ?? immediateOf(word, Object.keys(locals)));
  const [, ...variables] = Object.values(locals).map((type) => [1, TYPES[type]]);
  const binary = Uint8Array.of(
    ...Buffer.from("\0asm\x01\0\0\0"),
    ...section(SECTIONS.type, [TYPES.function, ...vector([TYPES.i32]), ...vector([TYPES.i32])]),
    ...section(SECTIONS.function, [0]),
    ...section(SECTIONS.memory, [1, 1, 1]),
    ...section(SECTIONS.export, [...sized(Buffer.from("run")), 0, 0], [...sized(Buffer.from("memory")), 2, 0]),
    ...section(SECTIONS.code, sized([...vector(...variables), ...code])),
  );
  const { memory, run } = new WebAssembly.Instance(new WebAssembly.Module(binary)).exports;
  return { memory: Buffer.from(memory.buffer), run };
}

function immediateOf(word: string, locals: readonly string[]): number[] {
  const number = word.startsWith("$") ? locals.indexOf(word) : Number(word.replace("offset=", ""));
  assert(number >= 0, `unknown in a kernel: ${word}`);
  return leb(number);
}
