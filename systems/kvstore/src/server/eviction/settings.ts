/** The eviction settings (`maxmemory`, its policy and its sample size), in Redis' notation. */
import { KvStoreError } from "../../errors.ts";

export interface Policy {
  /** Whether only keys with an expiry are evicted. */
  readonly isVolatile: boolean;
  /** Which go first: the least recently used, the least frequently used, any, or those that expire first. */
  readonly order: "lru" | "lfu" | "random" | "ttl";
}

export const POLICIES = {
  "volatile-lru": { isVolatile: true, order: "lru" },
  "volatile-lfu": { isVolatile: true, order: "lfu" },
  "volatile-random": { isVolatile: true, order: "random" },
  "volatile-ttl": { isVolatile: true, order: "ttl" },
  "allkeys-lru": { isVolatile: false, order: "lru" },
  "allkeys-lfu": { isVolatile: false, order: "lfu" },
  "allkeys-random": { isVolatile: false, order: "random" },
  noeviction: undefined,
} as const satisfies Record<string, Policy | undefined>;

export type PolicyName = keyof typeof POLICIES;
export const POLICY_NAMES = Object.keys(POLICIES) as [PolicyName, ...PolicyName[]];

export interface EvictionSettings {
  /** The limit on the data's size in bytes; 0 for none. */
  readonly maxmemory: number;
  readonly maxmemoryPolicy: PolicyName;
  /** How many keys are looked at for each one that is evicted. */
  readonly maxmemorySamples: number;
}

export const NO_EVICTION: EvictionSettings = { maxmemory: 0, maxmemoryPolicy: "noeviction", maxmemorySamples: 5 };
export const MAX_SAMPLES = 64;

const UNITS: Readonly<Record<string, number>> = {
  ...{ "": 1, b: 1, k: 1e3, m: 1e6, g: 1e9 },
  ...{ kb: 2 ** 10, mb: 2 ** 20, gb: 2 ** 30 },
};

const badConfig = (why: string): KvStoreError => new KvStoreError("bad-config", why);

/** Parses `100mb` and the like. Throws `bad-config`. */
export function parseBytes(text: string): number {
  const [, digits, unit = ""] = /^(\d+)([a-z]*)$/.exec(text.toLowerCase()) ?? [];
  const bytes = Number(digits) * (UNITS[unit] ?? Number.NaN);
  if (!Number.isSafeInteger(bytes)) throw badConfig("argument must be a memory value");
  return bytes;
}

function parsePolicy(text: string): PolicyName {
  const name = POLICY_NAMES.find((known) => known === text.toLowerCase());
  if (!name) throw badConfig(`argument(s) must be one of the following: ${POLICY_NAMES.join(", ")}`);
  return name;
}

function parseSamples(text: string): number {
  if (!/^-?\d+$/.test(text)) throw badConfig("argument couldn't be parsed into an integer");
  const samples = Number(text);
  if (samples < 1 || samples > MAX_SAMPLES) throw badConfig(`argument must be between 1 and ${MAX_SAMPLES} inclusive`);
  return samples;
}

/** By their names in CONFIG. A parser throws `bad-config`. */
export const EVICTION_CONFIG: ReadonlyMap<
  string,
  readonly [setting: keyof EvictionSettings, parse: (text: string) => number | PolicyName]
> = new Map([
  ["maxmemory", ["maxmemory", parseBytes]],
  ["maxmemory-policy", ["maxmemoryPolicy", parsePolicy]],
  ["maxmemory-samples", ["maxmemorySamples", parseSamples]],
] as const);
