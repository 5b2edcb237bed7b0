/** The state of a running script and the basic operations on it. */
import type { Checker, TaprootContext } from "./checker.ts";
import { scriptFlag } from "./flags.ts";
import { decodeNumber, encodeNumber, isMinimalNumber } from "./parse.ts";
import type { ScriptError, ScriptResult } from "./script-error.ts";

/** The rules for signatures and limits: those before segwit, those of segwit v0, or those of BIP 342. */
export type SigVersion = "base" | "witness" | "tapscript";

/** What a running tapscript needs to know about its input. */
export interface TapscriptState {
  readonly annex: Buffer | undefined;
  readonly leafHash: Buffer;
  /** BIP 342's budget for signatures. Each check takes 50 of it. */
  weightLeft: number;
}

/** What all scripts of an input share. */
export interface ScriptContext {
  readonly flags: number;
  readonly checker: Checker;
}

/** The rules by which a script runs. */
export type Mode = "base" | "witness" | TapscriptState;

const emptyItem = Buffer.alloc(0);
const trueItem = Buffer.from([1]);
const NO_SEPARATOR = 0xffffffff;

/** Whether an item counts as true: it has a byte other than zero, and is not a negative zero. */
export function isTrue(item: Buffer): boolean {
  const last = item.length - 1;
  for (let i = 0; i <= last; i++) if (item[i] !== 0) return !(i === last && item[i] === 0x80);
  return false;
}

/** Thrown to end a script while an operand is read. Caught where the script is run. */
export class ScriptFailure {
  readonly reason: ScriptError;

  constructor(reason: ScriptError) {
    this.reason = reason;
  }
}

const shortStack = new ScriptFailure("INVALID_STACK_OPERATION");
const badNumber = new ScriptFailure("SCRIPTNUM");

/**
 * Invariants:
 * - After each opcode, `stack` and `altStack` together hold at most 1000 items. The interpreter checks this.
 * - Items are never modified, so scripts, witnesses and duplicates can share their bytes.
 */
export class Machine {
  readonly stack: Buffer[];
  readonly altStack: Buffer[] = [];
  readonly script: Buffer;
  readonly flags: number;
  readonly version: SigVersion;
  readonly checker: Checker;
  readonly tapscript: TapscriptState | undefined;
  /** The number of operations so far, skipped ones included. Before tapscript, 201 are allowed. */
  opCount = 0;
  /** The offset from which signatures cover the script: after the last executed OP_CODESEPARATOR. */
  codeStart = 0;
  /** The position of the last executed OP_CODESEPARATOR, counted in opcodes. */
  separator = NO_SEPARATOR;
  /** The current opcode, its position counted in opcodes, and the offset of the next one. */
  code = 0;
  position = 0;
  offset = 0;
  readonly #conditions: boolean[] = [];
  /** The number of false conditions. Counting them makes deep nesting cost nothing per opcode. */
  #falseConditions = 0;

  constructor(script: Buffer, stack: Buffer[], context: ScriptContext, mode: Mode) {
    this.script = script;
    this.stack = stack;
    this.flags = context.flags;
    this.checker = context.checker;
    this.version = typeof mode === "string" ? mode : "tapscript";
    this.tapscript = typeof mode === "string" ? undefined : mode;
  }

  /** Whether opcodes are executed here rather than skipped. */
  get isExecuting(): boolean {
    return this.#falseConditions === 0;
  }

  get isBalanced(): boolean {
    return this.#conditions.length === 0;
  }

  has(flag: keyof typeof scriptFlag): boolean {
    return (this.flags & scriptFlag[flag]) !== 0;
  }

  enter(condition: boolean): undefined {
    this.#conditions.push(condition);
    if (!condition) this.#falseConditions += 1;
  }

  /** Handles OP_ELSE. Returns false if there was no OP_IF. */
  toggle(): boolean {
    const condition = this.#conditions.pop();
    if (condition === undefined) return false;
    if (!condition) this.#falseConditions -= 1;
    this.enter(!condition);
    return true;
  }

  /** Handles OP_ENDIF. Returns false if there was no OP_IF. */
  leave(): boolean {
    const condition = this.#conditions.pop();
    if (condition === false) this.#falseConditions -= 1;
    return condition !== undefined;
  }

  /** Fails the script unless the stack holds `count` items. */
  need(count: number): void {
    if (this.stack.length < count) throw shortStack;
  }

  /** The item `depth` below the top; 0 is the top. */
  top(depth = 0): Buffer {
    const item = this.stack[this.stack.length - 1 - depth];
    if (item === undefined) throw shortStack;
    return item;
  }

  pop(): Buffer {
    const item = this.stack.pop();
    if (item === undefined) throw shortStack;
    return item;
  }

  push(item: Buffer): undefined {
    this.stack.push(item);
  }

  pushBoolean(value: boolean): undefined {
    this.stack.push(value ? trueItem : emptyItem);
  }

  pushNumber(value: number): undefined {
    this.stack.push(encodeNumber(value));
  }

  /** An item as a number. The item may have at most `size` bytes. */
  numberAt(depth: number, size = 4): number {
    const item = this.top(depth);
    if (item.length > size || (this.has("MINIMALDATA") && !isMinimalNumber(item))) throw badNumber;
    return decodeNumber(item);
  }

  /** Removes and returns the item `depth` below the top. */
  take(depth: number): Buffer {
    if (depth < 0 || depth >= this.stack.length) throw shortStack;
    return this.stack.splice(this.stack.length - 1 - depth, 1)[0] as Buffer;
  }

  /** What a signature in this tapscript covers besides the transaction. */
  taprootContext(run: TapscriptState): TaprootContext {
    return { annex: run.annex, tapscript: { leafHash: run.leafHash, separator: this.separator } };
  }
}

export type Operation = (machine: Machine) => ScriptResult;
