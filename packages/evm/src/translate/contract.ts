/**
 * A contract as the translator (the JIT from EVM bytecode to WebAssembly) needs it: its code, the fork's rules for each
 * opcode, and where the interpreter has been.
 */
import type { Bytes } from "../types.ts";

/** How many values an instruction takes from the stack, and its fixed gas price. */
export interface Rule {
  readonly takes: number;
  readonly gas: number;
}

export interface Contract {
  readonly code: Bytes;
  /** The rules by opcode. Undefined if the fork does not have the opcode. */
  readonly rules: readonly (Rule | undefined)[];
  isJumpable(at: number): boolean;
  /** Whether the interpreter has reached this offset by a jump, a return, or the fall-through of a JUMPI. */
  isSeen(at: number): boolean;
}

/** Instructions that push nothing on the stack: copies, stores, jumps and logs. */
const WITHOUT_RESULT = new Set([
  ...[0x37, 0x39, 0x3c, 0x3e, 0x50, 0x52, 0x53, 0x55, 0x56, 0x57, 0x5b, 0x5d, 0x5e],
  ...[0xa0, 0xa1, 0xa2, 0xa3, 0xa4],
]);
export const pushesNothing = (opcode: number): boolean => WITHOUT_RESULT.has(opcode);

/** Returns by how much the stack grows. */
export function changeOf(opcode: number, { takes }: Rule): number {
  const isDuplicate = opcode >> 4 === 8;
  const isSwap = opcode >> 4 === 9;
  if (isDuplicate) return 1;
  return isSwap ? 0 : (pushesNothing(opcode) ? 0 : 1) - takes;
}

export const sizeOf = (opcode: number): number => (opcode >= 0x60 && opcode < 0x80 ? opcode - 0x5e : 1);

/** Returns the value that the PUSH at this position pushes. Bytes beyond the end of the code are 0. */
export function pushedAt(code: Bytes, at: number): bigint {
  const size = sizeOf(code[at] as number) - 1;
  if (size === 0) return 0n;
  const digits = Buffer.from(code.buffer, code.byteOffset + at + 1, Math.max(0, Math.min(size, code.length - at - 1)));
  return BigInt(`0x${digits.toString("hex").padEnd(size * 2, "0")}`);
}
