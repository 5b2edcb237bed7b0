/** Workloads after YCSB: values of 1,000 bytes that can't be compressed, of which a few get most of the requests. */
import { randomBytes } from "node:crypto";
import { bulk, command, type Exchange, keyOf, OK, runLoad } from "./load.ts";
import type { Workload } from "./workloads.ts";

export const VALUE_BYTES = 1000;
const KEYS_PER_REQUEST = 200;
const PRIME = 15_485_863;
const NOISE_BYTES = 2 ** 20;
const NOISE = randomBytes(NOISE_BYTES + VALUE_BYTES).toString("latin1");

/** A key always has the same value, so that each read can be checked. */
function valueOfKey(key: number): string {
  const start = (key * 1009) % NOISE_BYTES;
  return NOISE.slice(start, start + VALUE_BYTES);
}

const get = (key: number): Exchange => [command("GET", keyOf(key)), bulk(valueOfKey(key))];
const set = (key: number): Exchange => [command("SET", keyOf(key), valueOfKey(key)), OK];

export const loading = (keys: number): Workload => ({
  name: "loading in key order",
  operations: keys,
  run: async ({ port }) => {
    let next = 0;
    const result = await runLoad(port, 4, () => {
      const batch = Array.from({ length: Math.min(KEYS_PER_REQUEST, keys - next) }, () => next++);
      return batch.length > 0
        ? [command("MSET", ...batch.flatMap((key) => [keyOf(key), valueOfKey(key)])), OK]
        : undefined;
    });
    return { ...result, count: keys, perSecond: (result.perSecond * keys) / result.count };
  },
});

export function mixes(keys: number, seconds: number): Workload[] {
  const uniform = (): number => Math.floor(Math.random() * keys);
  // Zipf's law: the nth most popular key gets about 1/n of the first's requests. The prime scatters them over the data.
  const skewed = (): number => (Math.floor(keys ** Math.random()) * PRIME) % keys;
  const mix = (name: string, writeShare: number, pick: () => number): Workload => ({
    name,
    operations: Number.POSITIVE_INFINITY,
    run: ({ port }) => {
      const end = performance.now() + 1000 * seconds;
      return runLoad(port, 50, () =>
        performance.now() < end ? (Math.random() < writeShare ? set : get)(pick()) : undefined,
      );
    },
  });
  return [
    mix("skewed, 5 % writes", 0.05, skewed),
    mix("skewed, 50 % writes", 0.5, skewed),
    mix("uniform, only writes", 1, uniform),
  ];
}
