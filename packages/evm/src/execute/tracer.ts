/** The hooks through which a tracer observes call frames and instructions. */
import type { Address, Bytes } from "../types.ts";

export type CallKind = "CALL" | "CALLCODE" | "DELEGATECALL" | "STATICCALL" | "CREATE" | "CREATE2" | "SELFDESTRUCT";

/** The start of a call frame. The bytes are copies that may be kept. */
export interface FrameStart {
  readonly kind: CallKind;
  /** 0 for the transaction itself. */
  readonly depth: number;
  readonly from: Address;
  /** The account whose code runs, the new contract, or the account that gets a destroyed contract's balance. */
  readonly to: Address;
  readonly value: bigint;
  readonly gas: bigint;
  /** The init code for CREATE and CREATE2. */
  readonly input: Bytes;
}

export interface FrameEnd {
  readonly depth: number;
  readonly gasUsed: bigint;
  readonly output: Bytes;
  /** Geth's text, such as "execution reverted". */
  readonly error?: string;
}

/**
 * An instruction that is about to run. Valid only until the tracer returns. Data is copied only when the tracer asks
 * for it.
 */
export interface Step {
  readonly pc: number;
  readonly opcode: number;
  readonly depth: number;
  readonly gas: bigint;
  /** The number of values on the stack. */
  readonly stackSize: number;
  /** Returns a value from the stack. 0 is the top. */
  stack(fromTop: number): bigint;
  readonly memorySize: number;
  memory(): Bytes;
  /** Returns the output of the last call. */
  returnData(): Bytes;
  /** The account whose storage the instruction uses. */
  readonly address: Address;
  readonly refund: bigint;
}

/** Observes an execution. Without a tracer this costs nothing, and without `step` almost nothing. */
export interface Tracer {
  enter?(frame: FrameStart): void;
  exit?(frame: FrameEnd): void;
  step?(step: Step): void;
  /** Limits `step` to these instructions, which is many times faster. Not for a tracer that has `cost`. */
  readonly opcodes?: ReadonlySet<number>;
  /** Reports the cost of the last `step`, including gas passed to a call. Called before the next event. */
  cost?(gas: bigint): void;
}
