/** The EVM's memory: one buffer per call depth, which later frames at that depth reuse. */
import { after, Frame, fail, framesEnd, OUT_OF_GAS, root } from "./frame";

/** The bytes for all frames together, more than 5 billion gas can pay for. Beyond it a frame is out of gas. */
const most: u64 = 1 << 30;
let held: u64 = 0;
/** Larger buffers are not kept for the next transaction. */
const mostKept: u32 = 1 << 16;
let hasLarge: bool = false;

/** The total gas for a memory of this many words (yellow paper, C_mem). */
function price(words: u64): i64 {
  return (words * 3 + ((words * words) >> 9)) as i64;
}

/** Expands memory to cover [offset, offset + size). Returns the remaining gas, negative if it ran out. */
// @ts-expect-error: decorator
@inline
export function reach(frame: Frame, offset: u64, size: u64, gas: i64): i64 {
  return size == 0 || offset + size <= frame.memorySize ? gas : extend(frame, offset + size, gas);
}

function extend(frame: Frame, end: u64, gas: i64): i64 {
  if (end + held > most) return fail(OUT_OF_GAS);
  const words = (end + 31) >> 5;
  const left = gas - price(words) + price(frame.memorySize >> 5);
  if (left < 0) return fail(OUT_OF_GAS);
  const size = (words << 5) as u32;
  reserve(frame, size);
  memory.fill(frame.memory + frame.memorySize, 0, size - frame.memorySize);
  frame.memorySize = size;
  return left;
}

export function reserve(frame: Frame, size: u32): void {
  if (size <= frame.memoryCapacity) return;
  const capacity = max(4096, max(size, frame.memoryCapacity * 2));
  frame.memory = frame.memory == 0 ? heap.alloc(capacity) : heap.realloc(frame.memory, capacity);
  held += capacity - frame.memoryCapacity;
  if (capacity > mostKept) hasLarge = true;
  frame.memoryCapacity = capacity;
}

export function dropLarge(): void {
  if (!hasLarge) return;
  hasLarge = false;
  for (let frame = root; changetype<usize>(frame) < framesEnd; frame = after(frame)) {
    if (frame.memoryCapacity <= mostKept) continue;
    heap.free(frame.memory);
    held -= frame.memoryCapacity;
    frame.memory = 0;
    frame.memoryCapacity = 0;
  }
}

/** Copies from `offset` of a source; what lies beyond its end is 0. */
export function copyPadded(to: usize, from: usize, fromSize: u32, offset: u64, size: u32): void {
  const there: u32 = offset >= fromSize ? 0 : min(size, fromSize - (offset as u32));
  memory.copy(to, from + (there == 0 ? 0 : (offset as usize)), there);
  memory.fill(to + there, 0, size - there);
}
