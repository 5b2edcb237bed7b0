/** LZF, the compression that Redis uses for long strings. */
import { damaged } from "./format.ts";

/** A byte below this value begins a run of literal bytes. */
const LITERALS = 32;
/** Three bytes stand for at most 264. */
const MAX_RATIO = 88;

export function decompress(input: Buffer, length: number): Buffer {
  if (length > input.length * MAX_RATIO) throw bad();
  const output = Buffer.allocUnsafe(length);
  let [from, to] = [0, 0];
  while (from < input.length) {
    const control = input[from++] as number;
    if (control < LITERALS) {
      const count = control + 1;
      if (from + count > input.length || to + count > length) throw bad();
      input.copy(output, to, from, from + count);
      from += count;
      to += count;
      continue;
    }
    let count = control >> 5;
    if (count === 7) count += input[from++] ?? 0;
    const start = to - ((control & 31) << 8) - (input[from++] ?? 0) - 1;
    if (start < 0 || to + count + 2 > length) throw bad();
    // Copy byte by byte: the source may include bytes that this loop has just written.
    for (let i = 0; i < count + 2; i++) output[to++] = output[start + i] as number;
  }
  if (to !== length) throw bad();
  return output;
}

const bad = (): Error => damaged("a compressed string that can't be unpacked");
