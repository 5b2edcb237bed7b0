/**
 * Translates a part of a contract's EVM bytecode into one WebAssembly function. It follows the code from the entry on,
 * through jumps with a known target, and at conditional jumps along the path that was taken before. So code that
 * Solidity spreads over many small functions becomes one sequence of WebAssembly, with the stack in locals.
 *
 * One function for a whole contract would block the thread while V8 compiles it. One for each basic block would read
 * the stack from memory and write it back each time, and no constant would reach the next block.
 */

import { type Contract, type Rule, sizeOf, stackGrowthOf } from "./contract.ts";
import { Emitter, isConstant, type Limbs, local } from "./emitter.ts";
import { InstructionWriter } from "./instructions.ts";
import { type CoreLayout, indexOf, jumpAnywhere } from "./layout.ts";
import { EVM } from "./opcodes.ts";
import { MAX_GROWTH, Stack } from "./stack.ts";
import { op, type } from "./wasm.ts";
import { constantValue, isEqual, limbsOf } from "./words.ts";

export interface FunctionOptions {
  readonly layout: CoreLayout;
  /**
   * Returns the index of the function that begins at this code offset, if any. With `isNeeded`, creates one: the
   * current function has reached its size limit there.
   */
  readonly functionAt: (at: number, isNeeded: boolean) => number | undefined;
  /** The maximum number of instructions. After that, another function continues. */
  readonly maxInstructions: number;
}

/**
 * Gas is charged once per group of instructions. Each of these opcodes ends a group, because they read the remaining
 * gas, or can fail for reasons other than too little gas. Within a group, running out of gas may safely be detected
 * early, because a failed frame has no effects.
 */
const gasBoundaries = new Set([
  EVM.RETURNDATACOPY,
  EVM.SSTORE,
  EVM.JUMP,
  EVM.JUMPI,
  EVM.GAS,
  EVM.TSTORE,
  EVM.LOG0,
  EVM.LOG1,
  EVM.LOG2,
  EVM.LOG3,
  EVM.LOG4,
]);
const callOpcodes = new Set([EVM.CREATE, EVM.CALL, EVM.CALLCODE, EVM.DELEGATECALL, EVM.CREATE2, EVM.STATICCALL]);
const haltOpcodes = new Set([EVM.STOP, EVM.RETURN, EVM.REVERT, EVM.SELFDESTRUCT]);

const STACK_BYTES = 1024 * 32;
const MAX_STACK_INPUTS = 512;
/** The maximum size of a function. Each exit spills the whole stack, so functions with many exits grow fast. */
const MAX_BYTES = 24_000;

export class FunctionWriter {
  readonly #contract: Contract;
  readonly #entry: number;
  readonly #options: FunctionOptions;
  readonly #emit = new Emitter();
  readonly #stack = new Stack(this.#emit);
  readonly #instructions: InstructionWriter;
  /** The JUMPDESTs that this function already contains. */
  readonly #visited = new Set<number>();
  /** The static gas of the current group so far, and the placeholder in the code that is patched with the total. */
  #pendingGas = 0;
  #gasPatchAt: number | undefined;
  #hasLoop = false;
  /** The number of instructions in this function. */
  size = 0;

  constructor(contract: Contract, entry: number, options: FunctionOptions) {
    this.#contract = contract;
    this.#entry = entry;
    this.#options = options;
    this.#instructions = new InstructionWriter(this.#emit, this.#stack, options.layout);
  }

  /** The body is `[loop] block (instructions) end, halt`: a branch out of the block fails the frame. */
  write(): Uint8Array {
    const patchOffsets = this.#writePrologue();
    for (let at: number | undefined = this.#entry; at !== undefined;) at = this.#writeInstruction(at);
    this.#patchGasCharge();
    const { needed, growth } = this.#stack;
    this.#emit.writer.fill(patchOffsets.needed, needed * 32);
    this.#emit.writer.fill(patchOffsets.max, STACK_BYTES - (needed + growth) * 32);
    const loop = this.#hasLoop ? [op.loop, type.void] : [];
    const halt = [op.get, local.frame, op.call, indexOf.halt, op.return];
    const end = this.#hasLoop ? [op.end, op.unreachable, op.end] : [op.end];
    return this.#emit.body([...loop, op.block, type.void], [op.end, ...halt, ...end]);
  }

  /**
   * Writes the prologue. It returns to the interpreter if the stack could underflow or overflow, or it is time to
   * yield. One unsigned comparison checks both bounds, `stack size - needed > max`; `write` patches in the two
   * constants.
   */
  #writePrologue() {
    const emit = this.#emit;
    // Offsets of two fields of a frame: the bottom of its stack, and the gas below which translated code yields.
    const { frameFloor, frameYieldAtGas } = this.#options.layout;
    const reserve = () => {
      emit.code(op.i32Const);
      return emit.writer.reserve();
    };
    emit.get(local.frame);
    emit.loadI32(frameFloor);
    emit.get(local.sp);
    emit.code(op.i32Sub);
    const needed = reserve();
    emit.code(op.i32Sub);
    const max = reserve();
    emit.code(op.i32Greater);
    emit.get(local.gas);
    emit.get(local.frame);
    emit.loadI64(frameYieldAtGas);
    emit.code(op.i64LessSigned, op.i32Or, op.if, type.void);
    for (const index of [local.frame, local.sp, local.gas]) emit.get(index);
    emit.i32(this.#entry);
    emit.code(op.call, indexOf.bailOut, op.return, op.end);
    emit.get(local.sp);
    emit.i32(MAX_GROWTH * 32);
    emit.code(op.i32Sub);
    emit.set(local.base);
    return { needed, max };
  }

  /** Writes the instruction at this offset. Returns the offset to translate next, or undefined if the function ends. */
  #writeInstruction(at: number): number | undefined {
    const { code, rules } = this.#contract;
    const opcode = code[at] ?? 0;
    const rule = rules[opcode];
    if (opcode === EVM.JUMPDEST && this.#visited.has(at)) return this.#endFunctionAt(at);
    const stack = this.#stack;
    const isFull =
      stack.top + 2 > MAX_GROWTH ||
      stack.needed > MAX_STACK_INPUTS ||
      this.#emit.writer.length > MAX_BYTES ||
      this.size >= this.#options.maxInstructions;
    if (!rule) return this.#endFunctionAt(at);
    if (isFull && this.size > 0) return this.#endFunctionAt(at, true);
    this.size++;
    if (opcode === EVM.JUMPDEST) this.#visited.add(at);
    this.#chargeGas(rule);
    stack.prepare(rule.takes, stackGrowthOf(opcode, rule));
    if (gasBoundaries.has(opcode)) this.#patchGasCharge();
    const next = at + sizeOf(opcode);
    if (opcode === EVM.JUMP) return this.#writeJump();
    if (opcode === EVM.JUMPI) return this.#writeJumpIf(next);
    if (callOpcodes.has(opcode) || haltOpcodes.has(opcode)) return this.#writeCallOrHalt(opcode, rule, next);
    if (opcode === EVM.GAS) this.#instructions.pushGas();
    else this.#instructions.write({ code, at, opcode, takes: rule.takes });
    return next;
  }

  #chargeGas({ gas }: Rule): void {
    const emit = this.#emit;
    if (this.#gasPatchAt === undefined) {
      emit.get(local.gas);
      emit.code(op.i64Const);
      this.#gasPatchAt = emit.writer.reserve();
      emit.code(op.i64Sub, op.tee, local.gas, op.i64Const, 0, op.i64LessSigned, op.branchIf, 0);
    }
    this.#pendingGas += gas;
  }

  #patchGasCharge(): void {
    if (this.#gasPatchAt !== undefined) this.#emit.writer.fill(this.#gasPatchAt, this.#pendingGas);
    this.#gasPatchAt = undefined;
    this.#pendingGas = 0;
  }

  #writeJump(): number | undefined {
    const target = this.#stack.pop();
    const constantTarget = constantValue(target);
    if (constantTarget === undefined || !this.#isJumpable(constantTarget)) {
      this.#stack.loadUnspilled();
      this.#jumpDynamic(target);
      return undefined;
    }
    const to = Number(constantTarget);
    return this.#visited.has(to) ? this.#endFunctionAt(to) : to;
  }

  #isJumpable(target: bigint): boolean {
    return target < BigInt(this.#contract.code.length) && this.#contract.isJumpable(Number(target));
  }

  /** Writes a JUMPI. This function continues with the fall-through, unless the interpreter has only seen the jump. */
  #writeJumpIf(next: number): number | undefined {
    const emit = this.#emit;
    const target = this.#stack.pop();
    const condition = this.#stack.pop();
    const constantTarget = constantValue(target);
    const to = constantTarget !== undefined && this.#isJumpable(constantTarget) ? Number(constantTarget) : undefined;
    this.#stack.loadUnspilled();
    const isZero = isEqual(emit, condition, limbsOf(0n));
    if (isZero === true) return next; // `true` and `false` are constants; "pushed" is known only at run time.
    if (isZero === false) {
      if (to === undefined) this.#jumpDynamic(target);
      return to !== undefined && this.#visited.has(to) ? this.#endFunctionAt(to) : to;
    }
    const { isSeen } = this.#contract;
    const isJumpHotPath = to !== undefined && !this.#visited.has(to) && isSeen(to) && !isSeen(next);
    if (!isJumpHotPath) emit.code(op.i32Eqz);
    emit.code(op.if, type.void);
    if (isJumpHotPath) this.#continueAt(next, 1);
    else if (to === undefined) this.#jumpDynamic(target);
    else this.#continueAt(to, 1);
    emit.code(op.end);
    return isJumpHotPath ? to : next;
  }

  /** Leaves the rest to the core: `startCallAt` runs a call or creation, and `finish` ends the frame. */
  #writeCallOrHalt(opcode: number, { takes }: Rule, next: number): undefined {
    const emit = this.#emit;
    const stack = this.#stack;
    this.#patchGasCharge();
    const isHalt = haltOpcodes.has(opcode);
    // A frame that ends does not need the rest of its stack.
    const from = isHalt ? stack.top - takes + 1 : Number.NEGATIVE_INFINITY;
    stack.loadUnspilled(from);
    stack.emitSpills(from);
    this.#pushState();
    emit.i32(opcode);
    if (!isHalt) emit.i32(next);
    emit.code(op.call, isHalt ? indexOf.finish : indexOf.startCallAt, op.return);
    return undefined;
  }

  #pushState(): void {
    this.#emit.get(local.frame);
    this.#stack.pushPointer();
    this.#emit.get(local.gas);
  }

  #endFunctionAt(at: number, isNeeded = false): undefined {
    this.#patchGasCharge();
    this.#stack.loadUnspilled();
    this.#continueAt(at, 0, isNeeded);
    return undefined;
  }

  /** Jumps to `at` by a loop, a tail call, or through the interpreter. `depth` counts the enclosing `if` blocks. */
  #continueAt(at: number, depth: number, isNeeded = false): void {
    const emit = this.#emit;
    this.#stack.emitSpills();
    if (at === this.#entry) {
      this.#hasLoop = true;
      this.#stack.pushPointer();
      emit.set(local.sp);
      emit.code(op.branch, depth + 1);
      return;
    }
    this.#pushState();
    const index = this.#options.functionAt(at, isNeeded);
    if (index === undefined) {
      emit.i32(at);
      emit.code(op.call, indexOf.resume, op.return);
    } else {
      emit.code(op.returnCall);
      emit.writer.unsigned(index);
    }
  }

  /** Jumps to a target that is known only at run time, or that is not valid. */
  #jumpDynamic([low, ...upper]: Limbs): void {
    const emit = this.#emit;
    this.#stack.emitSpills();
    this.#pushState();
    const nonZeroUpperLimbs = upper.filter((limb) => limb !== 0n);
    const isOutOfRange = nonZeroUpperLimbs.some(isConstant) || (isConstant(low) && low >= 1n << 31n);
    // Push the target, or -1 if it does not fit into 32 bits.
    if (isOutOfRange) emit.i32(-1);
    else {
      emit.push(low);
      emit.code(op.toI32);
      emit.i32(-1);
      emit.push(low);
      emit.i64(32n);
      emit.code(op.i64Shr);
      for (const limb of nonZeroUpperLimbs) {
        emit.push(limb);
        emit.code(op.i64Or);
      }
      emit.code(op.i64Eqz, op.select);
    }
    emit.code(op.returnCall, jumpAnywhere);
  }
}
