/**
 * A contract as the translator (the JIT from EVM bytecode to WebAssembly) needs it: its code, the fork's rules for each
 * opcode, and where the interpreter has been.
 */

import type { Bytes } from "../types.ts";
import { EVM } from "./opcodes.ts";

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
  ...[EVM.CALLDATACOPY, EVM.CODECOPY, EVM.EXTCODECOPY, EVM.RETURNDATACOPY, EVM.MCOPY],
  ...[EVM.MSTORE, EVM.MSTORE8, EVM.SSTORE, EVM.TSTORE],
  ...[EVM.POP, EVM.JUMP, EVM.JUMPI, EVM.JUMPDEST],
  ...[EVM.LOG0, EVM.LOG1, EVM.LOG2, EVM.LOG3, EVM.LOG4],
]);
export const pushesNothing = (opcode: number): boolean => WITHOUT_RESULT.has(opcode);

export const isDup = (opcode: number): boolean => opcode >= EVM.DUP1 && opcode <= EVM.DUP16;
export const isSwap = (opcode: number): boolean => opcode >= EVM.SWAP1 && opcode <= EVM.SWAP16;

export function stackGrowthOf(opcode: number, { takes }: Rule): number {
  if (isDup(opcode)) return 1;
  return isSwap(opcode) ? 0 : (pushesNothing(opcode) ? 0 : 1) - takes;
}

export const sizeOf = (opcode: number): number =>
  opcode >= EVM.PUSH1 && opcode <= EVM.PUSH32 ? 1 + opcode - EVM.PUSH0 : 1;

/** Returns the value that the PUSH at this position pushes. Bytes beyond the end of the code are 0. */
export function pushedAt(code: Bytes, at: number): bigint {
  const size = sizeOf(code[at] as number) - 1;
  if (size === 0) return 0n;
  const digits = Buffer.from(code.buffer, code.byteOffset + at + 1, Math.max(0, Math.min(size, code.length - at - 1)));
  return BigInt(`0x${digits.toString("hex").padEnd(size * 2, "0")}`);
}
