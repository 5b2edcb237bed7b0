/** PFADD and PFMERGE. Members compare their rows, so the bytes depend only on the registers, as in every version. */
import { OK } from "../../reply.ts";
import { lengthIn } from "../collections/strings.ts";
import type { Edit } from "../edit.ts";
import { expiryIn, storedValue } from "../encoding/value.ts";
import type { Keyspace } from "../keyspace.ts";
import { chargeSteps } from "../meter.ts";
import { patchString } from "../strings/write.ts";
import { DENSE_BYTES, raiseRegister, registerAt } from "./dense.ts";
import { type Register, registerOf } from "./hash.ts";
import { denseCopyOf, isDense, PASS_STEPS, sketchIn, unionAt, writeHeader } from "./sketch.ts";
import { toSparse, withRegister } from "./sparse.ts";

/** For more elements, converting a sparse sketch once is faster than searching it for each. */
const MAX_SPARSE_EDITS = 16;
/** For the work limit (meter.ts): bytes of elements that are hashed, or of opcodes that are searched. */
const BYTES_PER_STEP = 256;

const EMPTY_SKETCH = toSparse(Buffer.alloc(DENSE_BYTES)) as Buffer;
writeHeader(EMPTY_SKETCH);

/** Returns `sketch` itself if no register is raised. */
function withRegisters(sketch: Buffer, registers: readonly Register[]): Buffer {
  if (isDense(sketch)) {
    if (registers.every(({ index, value }) => registerAt(sketch, index) >= value)) return sketch;
  } else if (registers.length > 0 && registers.length <= MAX_SPARSE_EDITS) {
    chargeSteps((registers.length * sketch.length) / BYTES_PER_STEP);
    const edited = registers.reduce<Buffer | undefined>((last, next) => last && withRegister(last, next), sketch);
    if (edited) return edited;
  }
  const dense = denseCopyOf(sketch);
  const raised = registers.filter(({ index, value }) => raiseRegister(dense, index, value));
  return raised.length > 0 ? smallestFormOf(dense) : sketch;
}

function smallestFormOf(dense: Buffer): Buffer {
  const sparse = toSparse(dense);
  if (sparse) chargeSteps(4 * PASS_STEPS);
  return sparse ?? dense;
}

function putSketch(space: Keyspace, key: Buffer, old: Buffer | undefined, sketch: Buffer): void {
  writeHeader(sketch);
  if (isDense(sketch) && lengthIn(old) === DENSE_BYTES) patchString(space, key, old, DENSE_BYTES, [[0, sketch]]);
  else space.put(key, storedValue(sketch, old && expiryIn(old)), old);
}

const add: Edit = (space, args) => {
  const key = args[0] as Buffer;
  const old = space.get(key);
  const before = old ? sketchIn(space, old) : EMPTY_SKETCH;
  const elements = args.slice(1);
  chargeSteps(elements.reduce((steps, { length }) => steps + 0.25 + length / BYTES_PER_STEP, 0));
  const after = withRegisters(before, elements.map(registerOf));
  if (old && after === before) return 0;
  putSketch(space, key, old, after);
  return 1;
};

const merge: Edit = (space, keys) => {
  const key = keys[0] as Buffer;
  putSketch(space, key, space.get(key), smallestFormOf(unionAt(space, keys)));
  return OK;
};

export const HYPERLOGLOG_EDITS = { pfadd: add, pfmerge: merge } as const satisfies Record<string, Edit>;
