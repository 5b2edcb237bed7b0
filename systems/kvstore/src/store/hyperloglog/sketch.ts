/**
 * HyperLogLogs ("sketches") estimate how many different elements were added, in 12 KiB at most. They are strings in
 * Redis' format, so that data can be moved in both directions. The registers are dense (dense.ts) or sparse (sparse.ts).
 *
 *     "HYLL" | encoding (8 bit) | 0 (24 bit) | count (64 bit, little endian; highest bit: not known) | registers
 */
import { copyInto } from "../../buffers.ts";
import { KvStoreError } from "../../errors.ts";
import { borrowString } from "../collections/strings.ts";
import type { ReadableKeyspace } from "../keyspace.ts";
import { chargeSteps, withTemporaryMemory } from "../meter.ts";
import { DENSE_BYTES, HEADER_BYTES, mergeDense } from "./dense.ts";
import { mergeSparse } from "./sparse.ts";

const ENCODING_AT = 4;
const [DENSE, SPARSE] = [0, 1];
const HEADER = Buffer.from("HYLL\0\0\0\0\0\0\0\0\0\0\0\x80", "latin1");
const MAGIC = HEADER.readUInt32BE();

/** The cost of one pass over all registers, for the work limit (meter.ts). */
export const PASS_STEPS = 20;

export const isDense = (sketch: Buffer): boolean => sketch[ENCODING_AT] === DENSE;

/** Valid until the next write. Throws if the value is no HyperLogLog. */
export function sketchIn({ parts }: ReadableKeyspace, stored: Buffer): Buffer {
  const sketch = borrowString(parts, stored);
  const hasEncoding = isDense(sketch) ? sketch.length === DENSE_BYTES : sketch[ENCODING_AT] === SPARSE;
  if (sketch.length < HEADER_BYTES || sketch.readUInt32BE() !== MAGIC || !hasEncoding)
    throw new KvStoreError("bad-arguments", "WRONGTYPE Key is not a valid HyperLogLog string value.");
  return sketch;
}

export function writeHeader(sketch: Buffer): void {
  copyInto(sketch, HEADER, 0);
  sketch[ENCODING_AT] = sketch.length === DENSE_BYTES ? DENSE : SPARSE;
}

const SCRATCH = Buffer.alloc(DENSE_BYTES);

/** A dense copy, valid until the next call of this or `unionAt`. */
export function denseCopyOf(sketch: Buffer): Buffer {
  chargeSteps(PASS_STEPS);
  if (isDense(sketch)) SCRATCH.set(sketch);
  else mergeSparse(SCRATCH.fill(0), sketch);
  return SCRATCH;
}

/** Like `denseCopyOf`, with the highest registers of all these keys. */
export function unionAt(space: ReadableKeyspace, keys: readonly Buffer[]): Buffer {
  let union: Buffer | undefined;
  for (const key of keys) {
    const stored = withTemporaryMemory(() => space.get(key));
    if (!stored) continue;
    const sketch = sketchIn(space, stored);
    chargeSteps(PASS_STEPS);
    if (union) (isDense(sketch) ? mergeDense : mergeSparse)(union, sketch);
    else union = denseCopyOf(sketch);
  }
  return union ?? SCRATCH.fill(0);
}
