/** How closely the host (TypeScript) observes the EVM: not at all, for a deadline, or at every instruction. */

/** The levels of `watching`. At level 1, between these two, the host is only asked whether time is up. */
export const WATCH_NOTHING: u32 = 0;
export const WATCH_STEPS: u32 = 2;

export let watching: u32 = WATCH_NOTHING;

export function setWatching(level: u32): void {
  watching = level;
}

/** A byte for each opcode: whether the tracer wants its steps. */
const reported = memory.data(256);
const MAX_UNREPORTED: u32 = 1024;
let unreported: u32 = 0;

export function reportAllOpcodes(isReported: bool): void {
  memory.fill(reported, isReported ? 1 : 0, 256);
}

export function reportOpcode(opcode: u8): void {
  store<u8>(reported + opcode, 1);
}

/** Traced frames don't yield, so an unwanted step is reported now and then, for the host to check its deadline. */
export function shouldReport(opcode: u32): bool {
  return load<u8>(reported + opcode) != 0 || ++unreported % MAX_UNREPORTED == 0;
}

/**
 * After this much gas, a frame is left and entered again. V8 switches to optimized code only at a call, so a long loop
 * would otherwise stay slow. Must exceed the price of any instruction.
 */
export const SLICE_GAS: i64 = 1_000_000;
