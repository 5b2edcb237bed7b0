/** What translated contracts call, beside the larger instructions of perform.ts. */
import { leave } from "./calls";
import { Code, JUMPABLE, SEEN } from "./code";
import { Frame, INVALID_JUMP } from "./frame";
import { reach } from "./memory";
import { depart } from "./perform";

/** The frame goes on at that offset of its code, in whichever way `run` chooses. */
export function resume(frame: Frame, sp: usize, gas: i64, at: u32): Frame {
  frame.pc = changetype<Code>(frame.code).bytes + at;
  frame.sp = sp;
  frame.gas = gas;
  return frame;
}

/**
 * The check at the start of a function has failed. If it is not for the gas, the stack is too short or nearly full: the
 * interpreter finds out whether that matters.
 */
export function pause(frame: Frame, sp: usize, gas: i64, at: u32): Frame {
  if (gas >= frame.pause) frame.isInterpreted = 1;
  return resume(frame, sp, gas, at);
}

/** A jump to where no function begins. */
export function jump(frame: Frame, sp: usize, gas: i64, to: u32): Frame {
  const code = changetype<Code>(frame.code);
  const isRight = to < code.size && (load<u16>(code.places + (to << 1)) & JUMPABLE) != 0;
  return isRight ? resume(frame, sp, gas, to) : leave(frame, INVALID_JUMP, 0, 0);
}

export function departAt(frame: Frame, sp: usize, gas: i64, opcode: u32, next: u32): Frame {
  return depart(frame, sp, gas, opcode, changetype<Code>(frame.code).bytes + next);
}

/** Makes 32 bytes of memory usable. */
export function extend(frame: Frame, offset: u64, gas: i64): i64 {
  return reach(frame, offset, 32, gas);
}

/** Forgets all translated functions of the code. */
export function detach(code: Code): void {
  for (let at = code.places; at <= code.places + (code.size << 1); at += 2)
    store<u16>(at, load<u16>(at) & (JUMPABLE | SEEN));
}
