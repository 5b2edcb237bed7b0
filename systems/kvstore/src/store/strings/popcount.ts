/** Counts set bits with the processor's own instruction. The best JavaScript takes several times as long. */
import type { Span } from "../encoding/bytes.ts";
import { assemble, type Kernel } from "../encoding/kernel.ts";

const BLOCK_BYTES = 32;

/** Returns the ones before `$end`, a positive multiple of `BLOCK_BYTES`. */
const COUNT = `
  loop
    local.get $end  i32.const ${BLOCK_BYTES}  i32.sub  local.set $end
    local.get $ones
    local.get $end  i64.load offset=0   i64.popcnt  i32.wrap_i64  i32.add
    local.get $end  i64.load offset=8   i64.popcnt  i32.wrap_i64  i32.add
    local.get $end  i64.load offset=16  i64.popcnt  i32.wrap_i64  i32.add
    local.get $end  i64.load offset=24  i64.popcnt  i32.wrap_i64  i32.add
    local.set $ones
    local.get $end  br_if 0
  end
  local.get $ones`;

let kernel: Kernel | undefined;

const ONES_IN_BYTE = Uint8Array.from({ length: 256 }, (_, byte) => byte.toString(2).replaceAll("0", "").length);

export const onesInByte = (byte: number): number => ONES_IN_BYTE[byte] as number;

/** For at most 64 KiB. */
export function onesInSpan({ bytes, start, end }: Span): number {
  const blocksEnd = end - ((end - start) % BLOCK_BYTES);
  let ones = 0;
  for (let at = blocksEnd; at < end; at++) ones += onesInByte(bytes[at] as number);
  if (blocksEnd === start) return ones;
  kernel ??= assemble({ $end: "i32", $ones: "i32" }, COUNT);
  return ones + kernel.run(bytes.copy(kernel.memory, 0, start, blocksEnd));
}
