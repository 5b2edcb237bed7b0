/**
 * The part of the JIT that translates EVM instructions without control flow to WebAssembly. A 256-bit word is four
 * 64-bit limbs (emitter.ts). Common instructions become inline code; all others call the interpreter's `perform`.
 */

import { isDup, isSwap, pushedAt, pushesNothing } from "./contract.ts";
import { type Emitter, isConstant, type Limb, type Limbs, local } from "./emitter.ts";
import { type CoreLayout, indexOf } from "./layout.ts";
import { EVM } from "./opcodes.ts";
import { type Stack, Word } from "./stack.ts";
import { op, type } from "./wasm.ts";
import * as words from "./words.ts";

export interface InstructionContext {
  readonly code: Uint8Array;
  readonly at: number;
  readonly opcode: number;
  readonly takes: number;
}

/** The conditions under which 64-bit arithmetic is enough: all limbs in `upper` are 0, and `divisor` is not. */
interface Fits64Bits {
  readonly upper: readonly Limb[];
  readonly divisor: Limb;
}

/** All instructions of a function are in one WebAssembly block. Running out of gas branches out of it, to `halt`. */
export class InstructionWriter {
  readonly emit: Emitter;
  readonly stack: Stack;
  readonly #layout: CoreLayout;
  /** The size to which earlier instructions of this function have already expanded the EVM's memory. */
  #memorySize = 0;

  constructor(emit: Emitter, stack: Stack, layout: CoreLayout) {
    this.emit = emit;
    this.stack = stack;
    this.#layout = layout;
  }

  /** `at` is the instruction's offset in `code`, and `takes` the number of values that it pops. */
  write({ code, at, opcode, takes }: InstructionContext): void {
    const { stack } = this;
    if (opcode >= EVM.PUSH0 && opcode <= EVM.PUSH32) this.#push(words.limbsOf(pushedAt(code, at)));
    else if (isDup(opcode)) stack.push(stack.at(opcode - EVM.DUP1));
    else if (isSwap(opcode)) stack.swap(opcode - EVM.SWAP1 + 1);
    else if (opcode === EVM.POP) stack.drop(1);
    else if (opcode === EVM.CODESIZE) this.#push(words.limbsOf(BigInt(code.length)));
    else if (opcode === EVM.PC) this.#push(words.limbsOf(BigInt(at)));
    else if (opcode !== EVM.JUMPDEST && !this.#tryArithmetic(opcode) && !this.#tryAccess(opcode))
      this.#callInterpreter(opcode, takes);
  }

  #push(limbs: Limbs): void {
    this.stack.push(new Word(limbs));
  }

  /** Writes arithmetic. Returns false if the interpreter must do it. */
  #tryArithmetic(opcode: number): boolean {
    const { emit, stack } = this;
    const unary = unaries.get(opcode);
    const binary = binaries.get(opcode);
    if (unary) this.#push(unary(emit, stack.pop()));
    else if (binary) this.#push(binary(emit, stack.pop(), stack.pop()));
    else if (opcode === EVM.SHL || opcode === EVM.SHR) return this.#tryConstantShift(opcode);
    else if (opcode === EVM.MUL || opcode === EVM.DIV || opcode === EVM.MOD) this.#multiplyOrDivide(opcode);
    else return false;
    return true;
  }

  #tryConstantShift(opcode: number): boolean {
    const { emit, stack } = this;
    const known = stack.at(0).limbs;
    const shiftBits = known && words.constantValue(known);
    if (shiftBits === undefined) return false;
    stack.drop(1);
    const value = stack.pop();
    const shift = opcode === EVM.SHL ? words.shiftLeft : words.shiftRight;
    this.#push(shiftBits > 255n ? words.limbsOf(0n) : shift(emit, value, Number(shiftBits)));
    return true;
  }

  /** Handles 64-bit operands, which are the usual case. The interpreter handles all others. */
  #multiplyOrDivide(opcode: number): void {
    const { emit, stack } = this;
    const [a, b] = [stack.load(stack.at(0)), stack.load(stack.at(1))];
    const upper = [...a.slice(1), ...b.slice(1)].filter((limb) => limb !== 0n);
    const divisor = opcode === EVM.MUL ? 1n : b[0];
    const alwaysFits = upper.length === 0 && isConstant(divisor) && divisor !== 0n;
    // `upper` has no constant zeros, so a constant in it means that an operand certainly exceeds 64 bits.
    if (alwaysFits || !upper.some(isConstant)) {
      const result = alwaysFits
        ? compute64Bit(emit, opcode, a[0], b[0])
        : this.#branchOnOperandSize(opcode, a, b, { upper, divisor });
      stack.drop(2);
      this.#push(result);
    } else this.#callInterpreter(opcode, 2);
  }

  /** Writes code that decides at run time whether 64-bit arithmetic is enough. */
  #branchOnOperandSize(opcode: number, [a]: Limbs, [b]: Limbs, size: Fits64Bits): Limbs {
    const { emit, stack } = this;
    stack.invalidate(2);
    const result = [emit.allocate(), emit.allocate(), emit.allocate(), emit.allocate()] as const;
    this.#pushFits64Bits(size);
    emit.code(op.if, type.void);
    for (const [index, limb] of compute64Bit(emit, opcode, a, b).entries()) {
      emit.push(limb);
      emit.set(result[index] as number);
    }
    emit.code(op.else);
    stack.emitSpills(stack.top - 1);
    this.#callPerform(opcode);
    emit.code(op.drop);
    for (const [index, limb] of result.entries()) {
      stack.pushLimb(stack.top - 1, index);
      emit.set(limb);
    }
    emit.code(op.end);
    return result;
  }

  /** Pushes whether the condition holds at run time. */
  #pushFits64Bits({ upper, divisor }: Fits64Bits): void {
    const { emit } = this;
    for (const [index, limb] of upper.entries()) {
      emit.push(limb);
      if (index > 0) emit.code(op.i64Or);
    }
    if (upper.length > 0) emit.code(op.i64Eqz);
    if (isConstant(divisor) && divisor !== 0n) return;
    emit.push(divisor);
    emit.i64(0n);
    emit.code(op.i64Ne);
    if (upper.length > 0) emit.code(op.i32And);
  }

  /** Writes instructions that read the frame or the block, and MLOAD and MSTORE. Returns false for all others. */
  #tryAccess(opcode: number): boolean {
    const layout = this.#layout;
    const sizes = new Map([
      [EVM.CALLDATASIZE, layout.frameInputSize],
      [EVM.RETURNDATASIZE, layout.frameReturnedSize],
      [EVM.MSIZE, layout.frameMemorySize],
    ]);
    const size = sizes.get(opcode);
    if (size !== undefined) {
      this.emit.get(local.frame);
      this.emit.loadI32AsI64(size);
      this.#push([this.emit.popToLocal(), 0n, 0n, 0n]);
    } else if (opcode === EVM.ADDRESS) this.#readWord(layout.addressIn, layout.frameAccount);
    else if (opcode === EVM.SELFBALANCE) this.#readWord(layout.balanceIn, layout.frameAccount);
    else if (opcode === EVM.CALLER) this.#readWord(layout.frameCallerAt);
    else if (opcode === EVM.CALLVALUE) this.#readWord(layout.frameValueAt);
    else if (isEnvironment(opcode)) {
      this.emit.i32(layout.environmentAt + (opcode - EVM.ADDRESS) * 32);
      this.#pushWordAt(0);
    } else if (opcode === EVM.MLOAD) this.#loadMemory();
    else if (opcode === EVM.MSTORE) this.#storeMemory();
    else return false;
    return true;
  }

  /** Reads the word at `offset` in the frame or, with `pointer`, in the object to which that frame field points. */
  #readWord(offset: number, pointer?: number): void {
    this.emit.get(local.frame);
    if (pointer !== undefined) this.emit.loadI32(pointer);
    this.#pushWordAt(offset);
  }

  /** Reads a word. Takes the address from WebAssembly's stack. */
  #pushWordAt(offset: number): void {
    const { emit } = this;
    emit.set(local.address);
    const limb = (index: number) => {
      emit.get(local.address);
      emit.loadI64(offset + index * 8);
      return emit.popToLocal();
    };
    this.#push([limb(0), limb(1), limb(2), limb(3)]);
  }

  #loadMemory(): void {
    const { emit } = this;
    const offset = this.#ensureMemory(this.stack.pop());
    emit.get(local.address);
    const [limb2, limb3] = emit.loadBytes(offset);
    emit.get(local.address);
    const [limb0, limb1] = emit.loadBytes(offset + 16);
    this.#push([limb0, limb1, limb2, limb3]);
  }

  #storeMemory(): void {
    const { emit, stack } = this;
    const target = stack.pop();
    const value = stack.pop();
    const offset = this.#ensureMemory(target);
    emit.get(local.address);
    emit.pushBytes(value[3], value[2]);
    emit.storeBytes(offset);
    emit.get(local.address);
    emit.pushBytes(value[1], value[0]);
    emit.storeBytes(offset + 16);
  }

  /** Expands the EVM's memory to hold a word at `target`. It is then at `local.address` plus the returned offset. */
  #ensureMemory(target: Limbs): number {
    const { emit } = this;
    const { frameMemory, frameMemorySize } = this.#layout;
    const known = words.constantValue(target);
    if (known !== undefined && known < 1n << 30n) {
      const end = Number(known) + 32;
      if (end > this.#memorySize) {
        emit.get(local.frame);
        emit.loadI32(frameMemorySize);
        emit.i32(end);
        emit.code(op.i32Less);
        this.#extendIf(() => emit.i64(known));
        this.#memorySize = end;
      }
      emit.get(local.frame);
      emit.loadI32(frameMemory);
      emit.set(local.address);
      return Number(known);
    }
    const [low, ...upper] = target;
    const pushHighBits = () => {
      emit.push(low);
      emit.i64(32n);
      emit.code(op.i64Shr);
      for (const limb of upper) {
        if (limb === 0n) continue;
        emit.push(limb);
        emit.code(op.i64Or);
      }
    };
    pushHighBits();
    emit.i64(0n);
    emit.code(op.i64Ne);
    emit.push(low);
    emit.i64(32n);
    emit.code(op.i64Add);
    emit.get(local.frame);
    emit.loadI32AsI64(frameMemorySize);
    emit.code(op.i64Greater, op.i32Or);
    this.#extendIf(() => {
      // Like the interpreter, use 2^40 for all offsets that no amount of gas could pay for.
      emit.push(low);
      emit.i64(1n << 40n);
      pushHighBits();
      emit.code(op.i64Eqz, op.select);
    });
    emit.push(low);
    emit.code(op.toI32);
    emit.get(local.frame);
    emit.loadI32(frameMemory);
    emit.code(op.i32Add);
    emit.set(local.address);
    return 0;
  }

  /** Extends the contract's memory under a condition, which is taken from WebAssembly's stack. */
  #extendIf(pushOffset: () => void): void {
    const { emit } = this;
    emit.code(op.if, type.void);
    emit.get(local.frame);
    pushOffset();
    emit.get(local.gas);
    emit.code(op.call, indexOf.expandForWord);
    this.#updateGas(1);
    emit.code(op.end);
  }

  /** Pops the remaining gas, and halts the frame if it is negative. `depth` counts the `if` blocks around this code. */
  #updateGas(depth: number): void {
    const { emit } = this;
    emit.tee(local.gas);
    emit.i64(0n);
    emit.code(op.i64LessSigned, op.branchIf, depth);
  }

  #callPerform(opcode: number): void {
    const { emit } = this;
    emit.get(local.frame);
    this.stack.pushPointer();
    emit.get(local.gas);
    emit.i32(opcode);
    emit.code(op.call, indexOf.perform);
  }

  #callInterpreter(opcode: number, takes: number): void {
    this.stack.spill(takes);
    this.#callPerform(opcode);
    this.#updateGas(0);
    this.stack.drop(takes);
    if (!pushesNothing(opcode)) this.stack.pushSpilled();
  }

  pushGas(): void {
    this.emit.get(local.gas);
    this.#push([this.emit.popToLocal(), 0n, 0n, 0n]);
  }
}

type Unary = (emit: Emitter, a: Limbs) => Limbs;
type Binary = (emit: Emitter, a: Limbs, b: Limbs) => Limbs;

const unaries = new Map<number, Unary>([
  [EVM.ISZERO, (emit, a) => words.wordOf(emit, words.isEqual(emit, a, words.limbsOf(0n)))],
  [EVM.NOT, words.not],
]);

const binaries = new Map<number, Binary>([
  [EVM.ADD, words.add],
  [EVM.SUB, words.subtract],
  [EVM.LT, (emit, a, b) => words.wordOf(emit, words.isLess(emit, a, b))],
  [EVM.GT, (emit, a, b) => words.wordOf(emit, words.isLess(emit, b, a))],
  [EVM.SLT, (emit, a, b) => words.wordOf(emit, words.isLess(emit, a, b, true))],
  [EVM.SGT, (emit, a, b) => words.wordOf(emit, words.isLess(emit, b, a, true))],
  [EVM.EQ, (emit, a, b) => words.wordOf(emit, words.isEqual(emit, a, b))],
  [EVM.AND, words.and],
  [EVM.OR, words.or],
  [EVM.XOR, words.xor],
]);

const environment = new Set([
  EVM.ORIGIN,
  EVM.GASPRICE,
  EVM.COINBASE,
  EVM.TIMESTAMP,
  EVM.NUMBER,
  EVM.DIFFICULTY,
  EVM.GASLIMIT,
  EVM.CHAINID,
  EVM.BASEFEE,
  EVM.BLOBBASEFEE,
]);
const isEnvironment = (opcode: number): boolean => environment.has(opcode);

/** Calculates with 64-bit operands. The divisor must not be 0. */
function compute64Bit(emit: Emitter, opcode: number, a: Limb, b: Limb): Limbs {
  if (opcode === EVM.MUL) return [...words.multiply(emit, a, b), 0n, 0n];
  emit.push(a);
  emit.push(b);
  emit.code(opcode === EVM.DIV ? op.i64Div : op.i64Rem);
  return [emit.popToLocal(), 0n, 0n, 0n];
}
