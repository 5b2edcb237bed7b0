/** The opcodes for control flow, stack, numbers and hashes. Signature checks are in signature-operations.ts. */
import { hash160, ripemd160, sha1, sha256, sha256d } from "../primitives/hash.ts";
import { SEQUENCE_DISABLED } from "./checker.ts";
import { isTrue, type Machine, type Operation } from "./machine.ts";
import { type OpName, op } from "./opcodes.ts";
import type { ScriptResult } from "./script-error.ts";
import { checkMultisig, checkSignature, checkSignatureAdd } from "./signature-operations.ts";

/** Executes the operation, then fails with `reason` unless it left true on the stack. The …VERIFY opcodes do this. */
const verifying =
  (operation: Operation, reason: NonNullable<ScriptResult>): Operation =>
  (machine) =>
    operation(machine) ?? (isTrue(machine.pop()) ? undefined : reason);

const unary =
  (compute: (a: number) => number): Operation =>
  (machine) => {
    const value = compute(machine.numberAt(0));
    machine.pop();
    machine.pushNumber(value);
  };

const binary =
  (compute: (a: number, b: number) => number): Operation =>
  (machine) => {
    machine.need(2);
    const value = compute(machine.numberAt(1), machine.numberAt(0));
    machine.pop();
    machine.pop();
    machine.pushNumber(value);
  };

const comparing = (compare: (a: number, b: number) => boolean): Operation => binary((a, b) => (compare(a, b) ? 1 : 0));

const hashing =
  (hash: (bytes: Buffer) => Buffer): Operation =>
  (machine) =>
    machine.push(hash(machine.pop()));

const nop: Operation = (machine) =>
  machine.has("DISCOURAGE_UPGRADABLE_NOPS") ? "DISCOURAGE_UPGRADABLE_NOPS" : undefined;

/** Copies the items at these depths to the top, one after the other. `count` items must be on the stack. */
const copying =
  (count: number, ...depths: readonly number[]): Operation =>
  (machine) => {
    machine.need(count);
    for (const depth of depths) machine.push(machine.top(depth));
  };

/** Moves the item `depth` below the top to the top. Repeats this `times` times. */
const moving =
  (depth: number, times = 1): Operation =>
  (machine) => {
    machine.need(depth + 1);
    for (let i = 0; i < times; i++) machine.push(machine.take(depth));
  };

const conditional =
  (expected: boolean): Operation =>
  (machine) => {
    if (!machine.isExecuting) return machine.enter(false);
    if (machine.stack.length === 0) return "UNBALANCED_CONDITIONAL";
    const item = machine.top();
    const isMinimal = item.length === 0 || (item.length === 1 && item[0] === 1);
    if (machine.version === "tapscript" && !isMinimal) return "TAPSCRIPT_MINIMALIF";
    if (machine.version === "witness" && machine.has("MINIMALIF") && !isMinimal) return "MINIMALIF";
    return machine.enter(isTrue(machine.pop()) === expected);
  };

const pickOrRoll =
  (move: boolean): Operation =>
  (machine) => {
    machine.need(2);
    const depth = machine.numberAt(0);
    machine.pop();
    if (depth < 0 || depth >= machine.stack.length) return "INVALID_STACK_OPERATION";
    machine.push(move ? machine.take(depth) : machine.top(depth));
    return undefined;
  };

const constant =
  (value: number): Operation =>
  (machine) =>
    machine.pushNumber(value);

/** Lock times may take five bytes, since an unsigned 32-bit number can need five as a signed number. */
const LOCK_TIME_BYTES = 5;

function checkLockTime(machine: Machine): ScriptResult {
  if (!machine.has("CHECKLOCKTIMEVERIFY")) return undefined;
  const lockTime = machine.numberAt(0, LOCK_TIME_BYTES);
  if (lockTime < 0) return "NEGATIVE_LOCKTIME";
  return machine.checker.checkLockTime(lockTime) ? undefined : "UNSATISFIED_LOCKTIME";
}

function checkSequence(machine: Machine): ScriptResult {
  if (!machine.has("CHECKSEQUENCEVERIFY")) return undefined;
  const sequence = machine.numberAt(0, LOCK_TIME_BYTES);
  if (sequence < 0) return "NEGATIVE_LOCKTIME";
  // `&` uses only the lowest 32 bits, which include this bit.
  if ((sequence & SEQUENCE_DISABLED) !== 0) return undefined;
  return machine.checker.checkSequence(sequence) ? undefined : "UNSATISFIED_LOCKTIME";
}

const equal: Operation = (machine) => {
  machine.need(2);
  machine.pushBoolean(machine.pop().equals(machine.pop()));
};

const within: Operation = (machine) => {
  machine.need(3);
  const [value, low, high] = [machine.numberAt(2), machine.numberAt(1), machine.numberAt(0)];
  machine.stack.length -= 3;
  machine.pushBoolean(low <= value && value < high);
};

const tuck: Operation = (machine) => {
  machine.need(2);
  machine.stack.splice(-2, 0, machine.top());
};

function codeSeparator(machine: Machine): undefined {
  machine.codeStart = machine.offset;
  machine.separator = machine.position;
}

const flow: Partial<Record<OpName, Operation>> = {
  OP_NOP: () => undefined,
  OP_CHECKLOCKTIMEVERIFY: checkLockTime,
  OP_CHECKSEQUENCEVERIFY: checkSequence,
  OP_NOP1: nop,
  OP_NOP4: nop,
  OP_NOP5: nop,
  OP_NOP6: nop,
  OP_NOP7: nop,
  OP_NOP8: nop,
  OP_NOP9: nop,
  OP_NOP10: nop,
  OP_IF: conditional(true),
  OP_NOTIF: conditional(false),
  OP_ELSE: (machine) => (machine.toggle() ? undefined : "UNBALANCED_CONDITIONAL"),
  OP_ENDIF: (machine) => (machine.leave() ? undefined : "UNBALANCED_CONDITIONAL"),
  OP_VERIFY: verifying(() => undefined, "VERIFY"),
  OP_RETURN: () => "OP_RETURN",
  OP_CODESEPARATOR: codeSeparator,
};

const stacks: Partial<Record<OpName, Operation>> = {
  OP_TOALTSTACK: (machine) => void machine.altStack.push(machine.pop()),
  OP_FROMALTSTACK: (machine) => {
    const item = machine.altStack.pop();
    if (item === undefined) return "INVALID_ALTSTACK_OPERATION";
    machine.push(item);
    return undefined;
  },
  OP_2DROP: (machine) => {
    machine.need(2);
    machine.stack.length -= 2;
  },
  OP_2DUP: copying(2, 1, 1),
  OP_3DUP: copying(3, 2, 2, 2),
  OP_2OVER: copying(4, 3, 3),
  OP_2ROT: moving(5, 2),
  OP_2SWAP: moving(3, 2),
  OP_IFDUP: (machine) => {
    const item = machine.top();
    if (isTrue(item)) machine.push(item);
  },
  OP_DEPTH: (machine) => machine.pushNumber(machine.stack.length),
  OP_DROP: (machine) => void machine.pop(),
  OP_DUP: copying(1, 0),
  OP_NIP: (machine) => {
    machine.need(2);
    machine.take(1);
  },
  OP_OVER: copying(2, 1),
  OP_PICK: pickOrRoll(false),
  OP_ROLL: pickOrRoll(true),
  OP_ROT: moving(2),
  OP_SWAP: moving(1),
  OP_TUCK: tuck,
  OP_SIZE: (machine) => machine.pushNumber(machine.top().length),
  OP_EQUAL: equal,
  OP_EQUALVERIFY: verifying(equal, "EQUALVERIFY"),
};

const numEqual = comparing((a, b) => a === b);

const numbers: Partial<Record<OpName, Operation>> = {
  OP_1ADD: unary((a) => a + 1),
  OP_1SUB: unary((a) => a - 1),
  OP_NEGATE: unary((a) => -a),
  OP_ABS: unary(Math.abs),
  OP_NOT: unary((a) => (a === 0 ? 1 : 0)),
  OP_0NOTEQUAL: unary((a) => (a === 0 ? 0 : 1)),
  OP_ADD: binary((a, b) => a + b),
  OP_SUB: binary((a, b) => a - b),
  OP_BOOLAND: comparing((a, b) => a !== 0 && b !== 0),
  OP_BOOLOR: comparing((a, b) => a !== 0 || b !== 0),
  OP_NUMEQUAL: numEqual,
  OP_NUMEQUALVERIFY: verifying(numEqual, "NUMEQUALVERIFY"),
  OP_NUMNOTEQUAL: comparing((a, b) => a !== b),
  OP_LESSTHAN: comparing((a, b) => a < b),
  OP_GREATERTHAN: comparing((a, b) => a > b),
  OP_LESSTHANOREQUAL: comparing((a, b) => a <= b),
  OP_GREATERTHANOREQUAL: comparing((a, b) => a >= b),
  OP_MIN: binary(Math.min),
  OP_MAX: binary(Math.max),
  OP_WITHIN: within,
};

const crypto: Partial<Record<OpName, Operation>> = {
  OP_RIPEMD160: hashing(ripemd160),
  OP_SHA1: hashing(sha1),
  OP_SHA256: hashing(sha256),
  OP_HASH160: hashing(hash160),
  OP_HASH256: hashing(sha256d),
  OP_CHECKSIG: checkSignature,
  OP_CHECKSIGVERIFY: verifying(checkSignature, "CHECKSIGVERIFY"),
  OP_CHECKSIGADD: checkSignatureAdd,
  OP_CHECKMULTISIG: checkMultisig,
  OP_CHECKMULTISIGVERIFY: verifying(checkMultisig, "CHECKMULTISIGVERIFY"),
};

function tableOf(...rows: readonly Partial<Record<OpName, Operation>>[]): readonly (Operation | undefined)[] {
  const table = new Array<Operation | undefined>(256).fill(undefined);
  table[op.OP_1NEGATE] = constant(-1);
  for (let code = op.OP_1; code <= op.OP_16; code++) table[code] = constant(code - op.OP_1 + 1);
  for (const row of rows) for (const [name, operation] of Object.entries(row)) table[op[name as OpName]] = operation;
  return table;
}

/** The operation of each opcode. Undefined for opcodes that are invalid when executed. */
export const operations: readonly (Operation | undefined)[] = tableOf(flow, stacks, numbers, crypto);
