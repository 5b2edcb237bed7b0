/** The EVM's interpreter loop. It runs a frame until a call, a return, translated code, or `SLICE_GAS` gas. */
import { exitFrame } from "./calls";
import { Code, FIRST_FUNCTION, JUMPABLE, VISITED } from "./code";
import {
  Frame,
  frameCaller,
  frameValue,
  INVALID_JUMP,
  INVALID_OPCODE,
  OUT_OF_GAS,
  STACK_OVERFLOW,
  STACK_UNDERFLOW,
  SUCCESS,
} from "./frame";
import * as host from "./host";
import { expandMemory } from "./memory";
import { div, mod, mul } from "./multiply";
import * as op from "./opcodes";
import { environment, finish, halt, perform, readInput, startCall } from "./perform";
import { rows, watchedRows } from "./rules";
import { accountAddress, accountBalance } from "./state";
import {
  add,
  clip,
  copy,
  equal,
  isLess,
  isLessSigned,
  isZero,
  push,
  set,
  shiftLeft,
  shiftRight,
  sub,
  swap,
} from "./word";
import { SLICE_GAS, shouldReport, WATCH_STEPS, watching } from "./watch";

/** The slow path, for failed stack checks and for every traced step. Returns `SUCCESS`, or why the frame fails. */
function inspect(frame: Frame, code: Code, pc: usize, sp: usize, gas: i64): u32 {
  const opcode = load<u8>(pc) as u32;
  const depth = (frame.floor - sp) as u32;
  if (watching == WATCH_STEPS && shouldReport(opcode))
    host.step((pc - code.bytes) as u32, opcode, frame.depth, gas, sp, changetype<usize>(frame));
  const row = rows + (opcode << 3);
  const needed = load<u16>(row) as u32;
  if (needed & 1) return INVALID_OPCODE;
  if (depth < needed) return STACK_UNDERFLOW;
  return depth - needed > load<u16>(row, 2) ? STACK_OVERFLOW : SUCCESS;
}

export function interpret(frame: Frame): Frame {
  const code = changetype<Code>(frame.code);
  const floor = frame.floor;
  const jumpTable = code.jumpTable; // Flags for each code offset: see `Code.jumpTable`.
  const checks = watching == WATCH_STEPS ? watchedRows : rows; // The opcode table: see rules.ts.
  const mayRunTranslated = watching != WATCH_STEPS && !frame.isInterpreted; // Whether translated code may take over.
  let pc = frame.pc;
  let sp = frame.sp; // The stack grows downwards in 32-byte words, so `sp += 32` pops one.
  let gas = frame.gas;
  // Yielding would report a step twice, so traced frames don't yield.
  const yieldAtGas = watching == WATCH_STEPS ? 0 : max<i64>(0, gas - SLICE_GAS);
  while (true) {
    const opcode = load<u8>(pc) as u32;
    const row = checks + (opcode << 3);
    // One unsigned comparison detects stack underflow, stack overflow and invalid opcodes.
    if (((floor - sp) as u32) - load<u16>(row) > load<u16>(row, 2)) {
      const why = inspect(frame, code, pc, sp, gas);
      if (why != SUCCESS) return exitFrame(frame, why, 0, 0);
    }
    const price = load<u32>(row, 4) as i64;
    gas -= price;
    if (gas < yieldAtGas) {
      if (gas < 0) return exitFrame(frame, OUT_OF_GAS, 0, 0);
      frame.pc = pc;
      frame.sp = sp;
      frame.gas = gas + price; // The gas slice is used up. `run` resumes here and charges the price again.
      return frame;
    }
    pc++;
    switch (opcode) {
      case op.ADD:
        add(sp);
        sp += 32;
        continue;
      case op.MUL:
        mul(sp);
        sp += 32;
        continue;
      case op.SUB:
        sub(sp);
        sp += 32;
        continue;
      case op.DIV:
        div(sp);
        sp += 32;
        continue;
      case op.MOD:
        mod(sp);
        sp += 32;
        continue;
      case op.LT:
        set(sp + 32, isLess(sp, sp + 32) ? 1 : 0);
        sp += 32;
        continue;
      case op.GT:
        set(sp + 32, isLess(sp + 32, sp) ? 1 : 0);
        sp += 32;
        continue;
      case op.SLT:
        set(sp + 32, isLessSigned(sp, sp + 32) ? 1 : 0);
        sp += 32;
        continue;
      case op.SGT:
        set(sp + 32, isLessSigned(sp + 32, sp) ? 1 : 0);
        sp += 32;
        continue;
      case op.EQ:
        set(sp + 32, equal(sp, sp + 32) ? 1 : 0);
        sp += 32;
        continue;
      case op.ISZERO:
        set(sp, isZero(sp) ? 1 : 0);
        continue;
      case op.AND:
        store<u64>(sp, load<u64>(sp) & load<u64>(sp, 32), 32);
        store<u64>(sp, load<u64>(sp, 8) & load<u64>(sp, 40), 40);
        store<u64>(sp, load<u64>(sp, 16) & load<u64>(sp, 48), 48);
        store<u64>(sp, load<u64>(sp, 24) & load<u64>(sp, 56), 56);
        sp += 32;
        continue;
      case op.OR:
        store<u64>(sp, load<u64>(sp) | load<u64>(sp, 32), 32);
        store<u64>(sp, load<u64>(sp, 8) | load<u64>(sp, 40), 40);
        store<u64>(sp, load<u64>(sp, 16) | load<u64>(sp, 48), 48);
        store<u64>(sp, load<u64>(sp, 24) | load<u64>(sp, 56), 56);
        sp += 32;
        continue;
      case op.XOR:
        store<u64>(sp, load<u64>(sp) ^ load<u64>(sp, 32), 32);
        store<u64>(sp, load<u64>(sp, 8) ^ load<u64>(sp, 40), 40);
        store<u64>(sp, load<u64>(sp, 16) ^ load<u64>(sp, 48), 48);
        store<u64>(sp, load<u64>(sp, 24) ^ load<u64>(sp, 56), 56);
        sp += 32;
        continue;
      case op.NOT:
        store<u64>(sp, ~load<u64>(sp));
        store<u64>(sp, ~load<u64>(sp, 8), 8);
        store<u64>(sp, ~load<u64>(sp, 16), 16);
        store<u64>(sp, ~load<u64>(sp, 24), 24);
        continue;
      case op.SHL:
        shiftLeft(sp);
        sp += 32;
        continue;
      case op.SHR:
        shiftRight(sp);
        sp += 32;
        continue;
      case op.ADDRESS:
        sp -= 32;
        copy(sp, frame.account + accountAddress);
        continue;
      case op.CALLER:
        sp -= 32;
        copy(sp, changetype<usize>(frame) + frameCaller);
        continue;
      case op.CALLVALUE:
        sp -= 32;
        copy(sp, changetype<usize>(frame) + frameValue);
        continue;
      case op.CALLDATALOAD:
        readInput(frame, sp);
        continue;
      case op.CALLDATASIZE:
        sp -= 32;
        set(sp, frame.inputSize);
        continue;
      case op.CODESIZE:
        sp -= 32;
        set(sp, code.size);
        continue;
      case op.RETURNDATASIZE:
        sp -= 32;
        set(sp, frame.returnedSize);
        continue;
      case op.ORIGIN:
      case op.GASPRICE:
      case op.COINBASE:
      case op.TIMESTAMP:
      case op.NUMBER:
      case op.PREVRANDAO:
      case op.GASLIMIT:
      case op.CHAINID:
      case op.BASEFEE:
      case op.BLOBBASEFEE:
        sp -= 32;
        copy(sp, environment + ((opcode - op.ADDRESS) << 5));
        continue;
      case op.SELFBALANCE:
        sp -= 32;
        copy(sp, frame.account + accountBalance);
        continue;
      case op.POP:
        sp += 32;
        continue;
      case op.MLOAD: {
        const offset = clip(sp);
        gas = expandMemory(frame, offset, 32, gas);
        if (gas < 0) return halt(frame);
        swap(sp, frame.memory + (offset as usize)); // Copies and reverses the byte order.
        continue;
      }
      case op.MSTORE: {
        const offset = clip(sp);
        gas = expandMemory(frame, offset, 32, gas);
        if (gas < 0) return halt(frame);
        swap(frame.memory + (offset as usize), sp + 32);
        sp += 64;
        continue;
      }
      case op.JUMPI:
        if (isZero(sp + 32)) {
          sp += 64;
          const nextEntryAt = jumpTable + ((pc - code.bytes) << 1); // Tell the JIT that this branch was reached.
          const entry = load<u16>(nextEntryAt);
          if (!(entry & VISITED)) store<u16>(nextEntryAt, entry | VISITED);
          continue;
        }
      // Falls through: a jump that is taken differs from JUMP only in popping the condition.
      case op.JUMP: {
        const to = clip(sp);
        if (to >= code.size) return exitFrame(frame, INVALID_JUMP, 0, 0);
        const targetEntryAt = jumpTable + ((to as usize) << 1);
        const entry = load<u16>(targetEntryAt) as u32;
        if (!(entry & JUMPABLE)) return exitFrame(frame, INVALID_JUMP, 0, 0);
        pc = code.bytes + (to as usize);
        sp += opcode == op.JUMP ? 32 : 64;
        if (entry == (JUMPABLE | VISITED)) continue;
        store<u16>(targetEntryAt, entry | VISITED);
        if (entry < FIRST_FUNCTION || !mayRunTranslated) continue; // Otherwise `run` calls the translated function.
        frame.pc = pc;
        frame.sp = sp;
        frame.gas = gas;
        return frame;
      }
      case op.PC:
        sp -= 32;
        set(sp, pc - 1 - code.bytes);
        continue;
      case op.MSIZE:
        sp -= 32;
        set(sp, frame.memorySize);
        continue;
      case op.GAS:
        sp -= 32;
        set(sp, gas);
        continue;
      case op.JUMPDEST:
        continue;
      case op.PUSH0:
        sp -= 32;
        set(sp, 0);
        continue;
      case op.PUSH1:
        sp -= 32;
        set(sp, load<u8>(pc));
        pc++;
        continue;
      case op.PUSH2:
        sp -= 32;
        set(sp, bswap<u16>(load<u16>(pc)));
        pc += 2;
        continue;
      case op.DUP1:
      case op.DUP2:
      case op.DUP3:
      case op.DUP4:
      case op.DUP5:
      case op.DUP6:
      case op.DUP7:
      case op.DUP8:
      case op.DUP9:
      case op.DUP10:
      case op.DUP11:
      case op.DUP12:
      case op.DUP13:
      case op.DUP14:
      case op.DUP15:
      case op.DUP16:
        sp -= 32;
        copy(sp, sp + ((opcode - (op.DUP1 - 1)) << 5));
        continue;
      case op.SWAP1:
      case op.SWAP2:
      case op.SWAP3:
      case op.SWAP4:
      case op.SWAP5:
      case op.SWAP6:
      case op.SWAP7:
      case op.SWAP8:
      case op.SWAP9:
      case op.SWAP10:
      case op.SWAP11:
      case op.SWAP12:
      case op.SWAP13:
      case op.SWAP14:
      case op.SWAP15:
      case op.SWAP16:
        exchange(sp, sp + ((opcode - (op.SWAP1 - 1)) << 5));
        continue;
      case op.CLZ:
      case op.BALANCE:
      case op.EXTCODESIZE:
      case op.EXTCODEHASH:
      case op.BLOCKHASH:
      case op.BLOBHASH:
      case op.SLOAD:
      case op.TLOAD:
        gas = perform(frame, sp, gas, opcode);
        if (gas < 0) return halt(frame);
        continue;
      case op.SDIV:
      case op.SMOD:
      case op.EXP:
      case op.SIGNEXTEND:
      case op.BYTE:
      case op.SAR:
      case op.KECCAK256:
        gas = perform(frame, sp, gas, opcode);
        if (gas < 0) return halt(frame);
        sp += 32;
        continue;
      case op.ADDMOD:
      case op.MULMOD:
      case op.MSTORE8:
      case op.SSTORE:
      case op.TSTORE:
        gas = perform(frame, sp, gas, opcode);
        if (gas < 0) return halt(frame);
        sp += 64;
        continue;
      case op.CALLDATACOPY:
      case op.CODECOPY:
      case op.RETURNDATACOPY:
      case op.MCOPY:
        gas = perform(frame, sp, gas, opcode);
        if (gas < 0) return halt(frame);
        sp += 96;
        continue;
      case op.EXTCODECOPY:
        gas = perform(frame, sp, gas, opcode);
        if (gas < 0) return halt(frame);
        sp += 128;
        continue;
      case op.LOG0:
      case op.LOG1:
      case op.LOG2:
      case op.LOG3:
      case op.LOG4:
        gas = perform(frame, sp, gas, opcode);
        if (gas < 0) return halt(frame);
        sp += (opcode - (op.LOG0 - 2)) << 5;
        continue;
      case op.CREATE:
      case op.CALL:
      case op.CALLCODE:
      case op.DELEGATECALL:
      case op.CREATE2:
      case op.STATICCALL: {
        const next = startCall(frame, sp, gas, opcode, pc); // Starts the callee's frame.
        if (next != frame) return next;
        sp = frame.sp;
        gas = frame.gas;
        continue;
      }
      case op.STOP:
      case op.RETURN:
      case op.REVERT:
      case op.SELFDESTRUCT:
        return finish(frame, sp, gas, opcode);
      default:
        // PUSH3 to PUSH32. Invalid opcodes never get here: they fail the stack check.
        sp -= 32;
        push(sp, pc, opcode - op.PUSH0);
        pc += opcode - op.PUSH0;
    }
  }
}

// @ts-expect-error: decorator
@inline
function exchange(a: usize, b: usize): void {
  for (let i = 0; i < 32; i += 8) {
    const value = load<u64>(a + i);
    store<u64>(a + i, load<u64>(b + i));
    store<u64>(b + i, value);
  }
}
