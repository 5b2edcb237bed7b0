import { toHex } from "../../bytes/hex.ts";
import type { FrameStart } from "../../execute/tracer.ts";
import { precompiles } from "../../precompiles/precompiles.ts";
import type { TracerFactory } from "./tracers.ts";

const ENTRY_BYTES = 24;

/** Geth's `4byteTracer`: counts how often each function was called. The keys are `selector-sizeOfArguments`. */
export const fourByteTracer: TracerFactory = ({ rules }, _config, budget) => {
  const counts = new Map<string, number>();
  return {
    enter: ({ kind, to, input }: FrameStart) => {
      if (!kind.includes("CALL") || input.length < 4 || precompiles(rules).has(toHex(to).slice(2))) return;
      const key = `${toHex(input.subarray(0, 4))}-${input.length - 4}`;
      if (!counts.has(key)) budget.spend(ENTRY_BYTES);
      counts.set(key, (counts.get(key) ?? 0) + 1);
    },
    result: () => JSON.stringify(Object.fromEntries(counts)),
  };
};
