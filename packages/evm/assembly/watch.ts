/** How closely the host (TypeScript) observes the EVM: not at all, for a deadline, or at every instruction. */

/** The levels of `watching`. At level 1, between these two, the host is only asked whether time is up. */
export const WATCH_NOTHING: u32 = 0;
export const WATCH_STEPS: u32 = 2;

export let watching: u32 = WATCH_NOTHING;

export function setWatching(level: u32): void {
  watching = level;
}

/**
 * After this much gas, a frame is left and entered again. V8 switches to optimized code only at a call, so a long loop
 * would otherwise stay slow. Must exceed the price of any instruction.
 */
export const SLICE_GAS: i64 = 1_000_000;
