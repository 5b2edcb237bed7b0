/** LZF, the compression that Redis uses for long strings. */

import { allocate, copyRange } from "../buffers.ts";
import { damaged } from "./format.ts";

/** A control byte below this value begins a run of literal bytes. Any other one repeats earlier output. */
const FIRST_BACK_REFERENCE = 32;
/** The best possible compression: three bytes of input give at most 264 bytes of output. */
const MAX_RATIO = 88;

export function decompress(input: Buffer, length: number): Buffer {
  if (length > input.length * MAX_RATIO) throw unreadable();
  const output = allocate(length);
  let [from, to] = [0, 0];
  while (from < input.length) {
    const control = input[from++] as number;
    if (control < FIRST_BACK_REFERENCE) {
      const count = control + 1;
      if (from + count > input.length || to + count > length) throw unreadable();
      copyRange(output, to, input, from, from + count);
      from += count;
      to += count;
      continue;
    }
    // The top 3 bits are the length minus 2 (7: add the next byte).
    // The other 5 bits and one more byte are the distance minus 1.
    let count = control >> 5;
    if (count === 7) count += input[from++] ?? 0;
    const start = to - ((control & 31) << 8) - (input[from++] ?? 0) - 1;
    if (start < 0 || to + count + 2 > length) throw unreadable();
    // Copy byte by byte: the source may include bytes that this loop has just written.
    for (let i = 0; i < count + 2; i++) output[to++] = output[start + i] as number;
  }
  if (to !== length) throw unreadable();
  return output;
}

const unreadable = (): Error => damaged("a compressed string that can't be unpacked");
