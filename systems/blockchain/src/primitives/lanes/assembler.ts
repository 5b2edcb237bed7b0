/**
 * Assembles the one-function WebAssembly modules that compute SHA-256 in four SIMD lanes. Supports only as much of the
 * binary format as they need (core specification, chapter 5, with the vector instructions).
 */

const I32 = 0x7f;
const V128 = 0x7b;

function unsignedLeb128(value: number): number[] {
  const bytes: number[] = [];
  let rest = value >>> 0;
  do {
    const low = rest & 0x7f;
    rest >>>= 7;
    bytes.push(rest ? low | 0x80 : low);
  } while (rest);
  return bytes;
}

function signedLeb128(value: number): number[] {
  const bytes: number[] = [];
  for (let rest = value | 0; ;) {
    const low = rest & 0x7f;
    rest >>= 7;
    const isLast = (rest === 0 && !(low & 0x40)) || (rest === -1 && low & 0x40);
    bytes.push(isLast ? low : low | 0x80);
    if (isLast) return bytes;
  }
}

const vector = (items: readonly (readonly number[])[]): number[] => [...unsignedLeb128(items.length), ...items.flat()];
const section = (id: number, content: readonly number[]): number[] => [
  id,
  ...unsignedLeb128(content.length),
  ...content,
];
const name = (text: string): number[] => [...unsignedLeb128(text.length), ...Buffer.from(text)];
const simd = (code: number, ...rest: number[]): number[] => [0xfd, ...unsignedLeb128(code), ...rest];
const memoryArgument = (offset: number, alignment: number): number[] => [alignment, ...unsignedLeb128(offset)];

/** Instructions, encoded as bytes. */
export const op = {
  getLocal: (index: number) => [0x20, ...unsignedLeb128(index)],
  setLocal: (index: number) => [0x21, ...unsignedLeb128(index)],
  i32: (value: number) => [0x41, ...signedLeb128(value)],
  i32Add: [0x6a],
  i32LessUnsigned: [0x49],
  block: [0x02, 0x40],
  loop: [0x03, 0x40],
  if: [0x04, 0x40],
  end: [0x0b],
  branchIf: (depth: number) => [0x0d, ...unsignedLeb128(depth)],
  return: [0x0f],
  /** Loads the 32-bit word at a fixed address into all four lanes. */
  splatFrom: (address: number) => [...op.i32(0), ...simd(9, ...memoryArgument(address, 2))],
  splat: simd(17),
  /** As `splatFrom`, at an address on the stack plus `offset`. */
  splatAt: (offset: number) => simd(9, ...memoryArgument(offset, 2)),
  /** Replaces one lane of a vector by the 32-bit word at an address plus `offset`, or stores a lane there. */
  loadLane: (offset: number, lane: number) => simd(86, ...memoryArgument(offset, 2), lane),
  storeLane: (offset: number, lane: number) => simd(90, ...memoryArgument(offset, 2), lane),
  /** Loads four constants, one for each lane. */
  lanes: (...values: [number, number, number, number]) => {
    const bytes = Buffer.alloc(16);
    for (const [i, value] of values.entries()) bytes.writeInt32LE(value | 0, 4 * i);
    return simd(12, ...bytes);
  },
  /** `i8x16.swizzle`. With `byteOrder` as its second operand, it reverses the bytes of each lane. */
  swapBytes: simd(14),
  byteOrder: simd(12, 3, 2, 1, 0, 7, 6, 5, 4, 11, 10, 9, 8, 15, 14, 13, 12),
  and: simd(78),
  xor: simd(81),
  or: simd(80),
  /** Takes the bits of the first operand where the third has ones, and those of the second elsewhere. */
  select: simd(82),
  anyTrue: simd(83),
  shiftLeft: simd(171),
  shiftRight: simd(173),
  add: simd(174),
  lessOrEqualUnsigned: simd(62),
} as const;

/** The part of WebAssembly that is used here. TypeScript declares it only for browsers. */
interface WasmApi {
  validate(code: Uint8Array): boolean;
  readonly Module: new (code: Uint8Array) => object;
  readonly Instance: new (module: object) => { readonly exports: unknown };
}

const { WebAssembly: wasm } = globalThis as unknown as { readonly WebAssembly: WasmApi };

export interface Program {
  readonly memory: { readonly buffer: ArrayBuffer };
  run(first: number, second: number): number;
}

/** Undefined if this machine has no vector instructions. */
export const load = (module: Uint8Array): Program | undefined =>
  wasm.validate(module) ? (new wasm.Instance(new wasm.Module(module)).exports as Program) : undefined;

/**
 * Creates a module that exports its `memory` and a function `run(i32, i32) -> i32` with the given body. The given
 * locals follow the parameters. The memory has pages of 64 KiB.
 */
export function assemble(
  body: readonly number[],
  locals: { readonly i32: number; readonly v128: number },
  pages = 1,
): Uint8Array<ArrayBuffer> {
  const declared = vector([
    [...unsignedLeb128(locals.i32), I32],
    [...unsignedLeb128(locals.v128), V128],
  ]);
  const code = [...declared];
  for (const byte of body) code.push(byte);
  code.push(...op.end);
  const bytes = [
    // The magic number and version, then the sections: types (1), functions (3), memory (5), exports (7) and code (10).
    [0x00, 0x61, 0x73, 0x6d, 0x01, 0x00, 0x00, 0x00],
    section(1, vector([[0x60, ...vector([[I32], [I32]]), ...vector([[I32]])]])),
    section(3, vector([[0]])),
    section(5, vector([[0x00, ...unsignedLeb128(pages)]])),
    section(
      7,
      vector([
        [...name("memory"), 0x02, 0x00],
        [...name("run"), 0x00, 0x00],
      ]),
    ),
    [
      10,
      ...unsignedLeb128(unsignedLeb128(1).length + unsignedLeb128(code.length).length + code.length),
      ...unsignedLeb128(1),
      ...unsignedLeb128(code.length),
    ],
    code,
  ];
  return Uint8Array.from(bytes.flat());
}
