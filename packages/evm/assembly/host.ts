/** The EVM's imports from TypeScript (the host). All are synchronous. Pointers refer to linear memory. */

/** Writes nonce (8 bytes, little endian), balance and code hash (32 each, big endian) to `out`. False if absent. */
// @ts-expect-error: decorator
@external("host", "account")
export declare function account(address: usize, out: usize): bool;

// @ts-expect-error: decorator
@external("host", "hasStorage")
export declare function hasStorage(address: usize): bool;

/** Writes the slot's 32 bytes to `out`, which holds the key before. */
// @ts-expect-error: decorator
@external("host", "storage")
export declare function storage(address: usize, out: usize): void;

/** Returns the code's size. Call `takeBytes` to get the code. */
// @ts-expect-error: decorator
@external("host", "code")
export declare function code(hash: usize): u32;

/** Copies the result of the last `code` or `precompile` call to `to`. */
// @ts-expect-error: decorator
@external("host", "takeBytes")
export declare function takeBytes(to: usize): void;

// @ts-expect-error: decorator
@external("host", "blockHash")
export declare function blockHash(number: u64, out: usize): void;

/**
 * Runs a precompile: `call` holds its address, the caller and the value as 32 bytes each. `isDelegated`: by CALLCODE or
 * DELEGATECALL. Returns the gas that is left, or -1 if it failed, or -2 - gas if it reverted.
 */
// @ts-expect-error: decorator
@external("host", "precompile")
export declare function precompile(
  call: usize,
  input: usize,
  size: u32,
  gas: i64,
  isStatic: bool,
  isDelegated: bool,
): i64;

/** The size of what the last precompile returned. */
// @ts-expect-error: decorator
@external("host", "outputSize")
export declare function outputSize(): u32;

// @ts-expect-error: decorator
@external("host", "step")
export declare function step(pc: u32, opcode: u32, depth: u32, gas: i64, sp: usize, frame: usize): void;

/** `call` holds sender, recipient and value as 32 bytes each; `left` is what the caller keeps of its gas. */
// @ts-expect-error: decorator
@external("host", "enter")
export declare function enter(opcode: u32, depth: u32, call: usize, gas: i64, input: usize, size: u32, left: i64): void;

// @ts-expect-error: decorator
@external("host", "exit")
export declare function exit(depth: u32, gasLeft: i64, output: usize, size: u32, reason: u32): void;

/** Whether the execution shall end at once. */
// @ts-expect-error: decorator
@external("host", "isTimeUp")
export declare function isTimeUp(): bool;

/** Tells the JIT that this `Code` is hot. Returns how much more gas to interpret before calling again. */
// @ts-expect-error: decorator
@external("host", "hot")
export declare function hot(code: usize): i64;
