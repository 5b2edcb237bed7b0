/**
 * Generates the keys and values for the load generator. The linearizability check gets slower with each operation on a
 * key, so the keys that all clients share are rotated.
 */
import type { Random } from "@coracle/sim";
import type { Names } from "./plugin.ts";

const SHARED_KEYS = 16;
const OPERATIONS_PER_GENERATION = 2000;

export function createNames(prefix: string, random: Random): Names {
  let sharedCount = 0;
  let freshCount = 0;
  let valueCount = 0;
  return {
    shared: () => `${prefix}:g${Math.floor(sharedCount++ / OPERATIONS_PER_GENERATION)}:k${random.int(SHARED_KEYS)}`,
    fresh: () => `${prefix}:n${freshCount++}`,
    value: () => `v${valueCount++}`,
  };
}
