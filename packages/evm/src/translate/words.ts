/** The JIT's 256-bit arithmetic on four 64-bit limbs. Limbs that are constants are folded, and emit no code. */
import { type Emitter, isConstant, type Limb, type Limbs } from "./emitter.ts";
import { op } from "./wasm.ts";

const ALL_ONES = (1n << 64n) - 1n;
const wrap = (value: bigint): bigint => value & ALL_ONES;

export const limbsOf = (value: bigint): Limbs => [
  wrap(value),
  wrap(value >> 64n),
  wrap(value >> 128n),
  wrap(value >> 192n),
];

/** Returns the word's value if all limbs are constants. */
export function constantValue(limbs: Limbs): bigint | undefined {
  let value = 0n;
  for (let i = 3; i >= 0; i--) {
    const limb = limbs[i] as Limb;
    if (!isConstant(limb)) return undefined;
    value = (value << 64n) | limb;
  }
  return value;
}

/** Calls `make` from the lowest limb up, which carries rely on. */
const makeLimbs = (make: (index: number) => Limb): Limbs => [make(0), make(1), make(2), make(3)];
const zipLimbs = (a: Limbs, b: Limbs, combine: (x: Limb, y: Limb, index: number) => Limb): Limbs =>
  makeLimbs((index) => combine(a[index] as Limb, b[index] as Limb, index));

/** Emits a 64-bit operation, and returns the local that holds its result. */
function binary(emit: Emitter, code: number, x: Limb, y: Limb): number {
  emit.push(x);
  emit.push(y);
  emit.code(code);
  return emit.popToLocal();
}

export const and = (emit: Emitter, a: Limbs, b: Limbs): Limbs =>
  zipLimbs(a, b, (x, y) => {
    if (isConstant(x) && isConstant(y)) return x & y;
    if (x === 0n || y === 0n) return 0n;
    if (x === ALL_ONES) return y;
    return y === ALL_ONES ? x : binary(emit, op.i64And, x, y);
  });

export const or = (emit: Emitter, a: Limbs, b: Limbs): Limbs =>
  zipLimbs(a, b, (x, y) => {
    if (isConstant(x) && isConstant(y)) return x | y;
    if (x === ALL_ONES || y === ALL_ONES) return ALL_ONES;
    if (x === 0n) return y;
    return y === 0n ? x : binary(emit, op.i64Or, x, y);
  });

export const xor = (emit: Emitter, a: Limbs, b: Limbs): Limbs =>
  zipLimbs(a, b, (x, y) => {
    if (isConstant(x) && isConstant(y)) return x ^ y;
    if (x === 0n) return y;
    return y === 0n ? x : binary(emit, op.i64Xor, x, y);
  });

export const not = (emit: Emitter, a: Limbs): Limbs => xor(emit, a, [ALL_ONES, ALL_ONES, ALL_ONES, ALL_ONES]);

export function add(emit: Emitter, a: Limbs, b: Limbs): Limbs {
  let carry: Limb = 0n;
  return zipLimbs(a, b, (x, y, index) => {
    const [sum, carryOut] = addLimbs(emit, x, y, index);
    const [total, carryOfCarry] = addLimbs(emit, sum, carry, index);
    carry = orLimbs(emit, carryOut, carryOfCarry);
    return total;
  });
}

/** Returns the sum and the carry. The highest limb needs no carry. */
function addLimbs(emit: Emitter, x: Limb, y: Limb, index: number): readonly [Limb, Limb] {
  if (isConstant(x) && isConstant(y)) return [wrap(x + y), (x + y) >> 64n];
  if (y === 0n) return [x, 0n];
  if (x === 0n) return [y, 0n];
  const sum = binary(emit, op.i64Add, x, y);
  return [sum, index === 3 ? 0n : compareToFlag(emit, op.i64Less, sum, y)];
}

export function subtract(emit: Emitter, a: Limbs, b: Limbs): Limbs {
  let borrow: Limb = 0n;
  return zipLimbs(a, b, (x, y, index) => {
    const [difference, borrowOut] = subtractLimbs(emit, x, y, index);
    const [total, borrowOfBorrow] = subtractLimbs(emit, difference, borrow, index);
    borrow = orLimbs(emit, borrowOut, borrowOfBorrow);
    return total;
  });
}

function subtractLimbs(emit: Emitter, x: Limb, y: Limb, index: number): readonly [Limb, Limb] {
  if (isConstant(x) && isConstant(y)) return [wrap(x - y), x < y ? 1n : 0n];
  if (y === 0n) return [x, 0n];
  return [binary(emit, op.i64Sub, x, y), index === 3 ? 0n : compareToFlag(emit, op.i64Less, x, y)];
}

function compareToFlag(emit: Emitter, code: number, x: Limb, y: Limb): number {
  emit.push(x);
  emit.push(y);
  emit.code(code);
  return emit.popFlagToLocal();
}

function orLimbs(emit: Emitter, x: Limb, y: Limb): Limb {
  if (x === 0n) return y;
  return y === 0n ? x : binary(emit, op.i64Or, x, y);
}

/** A condition: either its constant value, or "pushed" if it is on WebAssembly's stack. */
export type Condition = boolean | "pushed";

export function isEqual(emit: Emitter, a: Limbs, b: Limbs): Condition {
  const pairs = a.map((x, i) => [x, b[i] as Limb] as const).filter(([x, y]) => x !== y);
  if (pairs.some(([x, y]) => isConstant(x) && isConstant(y))) return false;
  if (pairs.length === 0) return true;
  for (const [index, [x, y]] of pairs.entries()) {
    if (x === 0n) emit.push(y);
    else {
      emit.push(x);
      if (y !== 0n) {
        emit.push(y);
        emit.code(op.i64Xor);
      }
    }
    if (index > 0) emit.code(op.i64Or);
  }
  emit.code(op.i64Eqz);
  return "pushed";
}

/** Tests whether a < b. */
export function isLess(emit: Emitter, a: Limbs, b: Limbs, isSigned = false): Condition {
  let result: Condition = false;
  for (let i = 0; i < 4; i++) {
    const [x, y] = [a[i] as Limb, b[i] as Limb];
    if (x === y) continue;
    const isTop = isSigned && i === 3;
    if (isConstant(x) && isConstant(y)) {
      if (result === "pushed") emit.code(op.drop);
      result = isTop ? BigInt.asIntN(64, x) < BigInt.asIntN(64, y) : x < y;
      continue;
    }
    // The comparison of the lower limbs counts only if these limbs are equal.
    if (result === "pushed") {
      compare(emit, op.i64Eq, x, y);
      emit.code(op.i32And);
      compare(emit, isTop ? op.i64LessSigned : op.i64Less, x, y);
      emit.code(op.i32Or);
    } else {
      const code = isTop ? op.i64LessSigned : op.i64Less;
      // x <= y is the same as not (y < x).
      if (result) compare(emit, code, y, x);
      else compare(emit, code, x, y);
      if (result) emit.code(op.i32Eqz);
    }
    result = "pushed";
  }
  return result;
}

function compare(emit: Emitter, code: number, x: Limb, y: Limb): void {
  emit.push(x);
  emit.push(y);
  emit.code(code);
}

/** Returns the condition as a word, 0 or 1. */
export function wordOf(emit: Emitter, condition: Condition): Limbs {
  return [condition === "pushed" ? emit.popFlagToLocal() : condition ? 1n : 0n, 0n, 0n, 0n];
}

export function shiftLeft(emit: Emitter, a: Limbs, by: number): Limbs {
  const limb = (index: number): Limb => (index < 0 ? 0n : (a[index] as Limb));
  const [limbs, bits] = [by >> 6, by & 63];
  return makeLimbs((index) => funnelShift(emit, limb(index - limbs), limb(index - limbs - 1), bits));
}

export function shiftRight(emit: Emitter, a: Limbs, by: number): Limbs {
  const limb = (index: number): Limb => (index > 3 ? 0n : (a[index] as Limb));
  const [limbs, bits] = [by >> 6, by & 63];
  return makeLimbs((index) => {
    const from = index + limbs;
    return bits === 0 ? limb(from) : funnelShift(emit, limb(from + 1), limb(from), 64 - bits);
  });
}

/** Returns `high` shifted left by `bits`, filled with the highest bits of `low`. */
function funnelShift(emit: Emitter, high: Limb, low: Limb, bits: number): Limb {
  if (bits === 0) return high;
  const upper = shifted(emit, op.i64Shl, high, bits, isConstant(high) ? wrap(high << BigInt(bits)) : 0n);
  const lower = shifted(emit, op.i64Shr, low, 64 - bits, isConstant(low) ? low >> BigInt(64 - bits) : 0n);
  if (isConstant(upper) && isConstant(lower)) return upper | lower;
  return orLimbs(emit, upper, lower);
}

const shifted = (emit: Emitter, code: number, limb: Limb, by: number, known: bigint): Limb =>
  isConstant(limb) ? known : binary(emit, code, limb, BigInt(by));

const LOW_HALF = 0xffffffffn;

/** Returns the 128 bits of a product, the low limb first. */
export function multiply(emit: Emitter, x: Limb, y: Limb): readonly [Limb, Limb] {
  if (isConstant(x) && isConstant(y)) return [wrap(x * y), (x * y) >> 64n];
  if (isConstant(x)) return multiply(emit, y, x);
  if (y === 0n) return [0n, 0n];
  if (y === 1n) return [x, 0n];
  const low = binary(emit, op.i64Mul, x, y);
  // WebAssembly has no high half of a product, so build it from products of 32-bit halves.
  const [xLow, xHigh] = halves(emit, x);
  const [yLow, yHigh] = isConstant(y) ? [y & LOW_HALF, y >> 32n] : halves(emit, y);
  const lowest = binary(emit, op.i64Mul, xLow, yLow);
  const firstCross = binary(
    emit,
    op.i64Add,
    binary(emit, op.i64Mul, xHigh, yLow),
    binary(emit, op.i64Shr, lowest, 32n),
  );
  if (yHigh === 0n) return [low, binary(emit, op.i64Shr, firstCross, 32n)];
  const [middle, carried] = halves(emit, firstCross);
  const secondCross = binary(emit, op.i64Add, binary(emit, op.i64Mul, xLow, yHigh), middle);
  const top = binary(emit, op.i64Add, binary(emit, op.i64Mul, xHigh, yHigh), carried);
  return [low, binary(emit, op.i64Add, top, binary(emit, op.i64Shr, secondCross, 32n))];
}

const halves = (emit: Emitter, x: Limb): readonly [Limb, Limb] => [
  binary(emit, op.i64And, x, LOW_HALF),
  binary(emit, op.i64Shr, x, 32n),
];
