import type { Bytes } from "../types.ts";

const scratch = Buffer.alloc(1 << 14);

/**
 * Copies a small value into a shared buffer, for LMDB's `putSync`, which has copied the value when it returns. The
 * binding looks up the address of every buffer that it has not seen before, which takes longer than this copy.
 */
export function scratchCopy(value: Bytes): Buffer {
  const { length } = value;
  if (length === 0 || length > scratch.length) return Buffer.from(value.buffer, value.byteOffset, length);
  scratch.set(value);
  return scratch.subarray(0, length);
}
