/** The values in force of the CONFIG settings that have no other home. settings/member-config.ts decides them. */

import { MAX_LONG } from "../store/collections/arguments.ts";
import { parseInteger } from "../store/encoding/numbers.ts";

/** Applies the value. Returns the reason if it is invalid. */
type Setter = (text: string) => string | undefined;

interface Setting {
  readonly set: Setter;
  text: string;
}

/** Redis' settings for in-memory encodings. They have no effect here, but some programs set them at startup. */
const IGNORED_SETTINGS: readonly (readonly [name: string, alias: string | undefined, value: number])[] = [
  ["hash-max-listpack-entries", "hash-max-ziplist-entries", 512],
  ["hash-max-listpack-value", "hash-max-ziplist-value", 64],
  ["zset-max-listpack-entries", "zset-max-ziplist-entries", 128],
  ["zset-max-listpack-value", "zset-max-ziplist-value", 64],
  ["list-max-listpack-size", "list-max-ziplist-size", -2],
  ["list-compress-depth", undefined, 0],
  ["set-max-intset-entries", undefined, 512],
  ["set-max-listpack-entries", undefined, 128],
  ["set-max-listpack-value", undefined, 64],
  ["stream-node-max-entries", undefined, 100],
  ["stream-node-max-bytes", undefined, 4096],
  ["hll-sparse-max-bytes", undefined, 3000],
];

/** Redis' earlier names, and the present name of each. */
export const ALIASES: ReadonlyMap<string, string> = new Map([
  ["lua-time-limit", "busy-reply-threshold"],
  ...IGNORED_SETTINGS.flatMap(([name, alias]) => (alias ? [[alias, name] as const] : [])),
]);

/** Each setting's name, its field in `RuntimeConfig`, and its minimum. */
const NUMBER_SETTINGS = [
  ["slowlog-log-slower-than", "slowerThanMicros", -1n],
  ["slowlog-max-len", "slowLogLength", 0n],
  ["latency-monitor-threshold", "spikeMs", 0n],
  ["tracking-table-max-keys", "maxTrackedKeys", 0n],
  ["acllog-max-len", "denialsLength", 0n],
  ["busy-reply-threshold", "busyMs", 0n],
] as const;

export class RuntimeConfig {
  /** Calls that take at least this long are in SLOWLOG. Negative: none are. */
  slowerThanMicros = 10_000;
  slowLogLength = 128;
  /** Calls that take at least this long are in LATENCY. 0: none are. */
  spikeMs = 0;
  measuresLatency = true;
  percentiles: readonly number[] = [50, 99, 99.9];
  /** How many keys are remembered for clients that use tracking. 0: no limit. */
  maxTrackedKeys = 1_000_000;
  denialsLength = 128;
  /** Once a script has run for this long, commands that wait for its end are refused. 0: they always wait. */
  busyMs = 5000;
  readonly #settings = new Map<string, Setting>();

  constructor() {
    for (const [name, field, min] of NUMBER_SETTINGS)
      this.#addNumber(name, min, this[field], (value) => (this[field] = value));
    for (const [name, , value] of IGNORED_SETTINGS)
      this.#addNumber(name, value < 0 ? -(2n ** 31n) : 0n, value, () => {});
    this.#add("latency-tracking", "yes", (text) => {
      const word = text.toLowerCase();
      if (word !== "yes" && word !== "no") return "argument must be 'yes' or 'no'";
      this.measuresLatency = word === "yes";
      return undefined;
    });
    this.#add("latency-tracking-info-percentiles", "50 99 99.9", (text) => this.#setPercentiles(text));
  }

  /** The values by name, as CONFIG GET shows them. */
  get settings(): ReadonlyMap<string, { readonly text: string }> {
    return this.#settings;
  }

  /** Changes a setting. Returns the reason if the value is invalid. */
  set(name: string, text: string): string | undefined {
    const setting = this.#settings.get(name);
    const problem = setting?.set(text);
    if (setting && problem === undefined) setting.text = text.toLowerCase();
    return problem;
  }

  #add(name: string, text: string, set: Setter): void {
    this.#settings.set(name, { text, set });
  }

  #addNumber(name: string, min: bigint, value: number, apply: (value: number) => void): void {
    this.#add(name, String(value), (text) => {
      const given = parseInteger(Buffer.from(text));
      if (given === undefined) return "argument couldn't be parsed into an integer";
      if (given < min) return `argument must be between ${min} and ${MAX_LONG} inclusive`;
      apply(Number(given));
      return undefined;
    });
  }

  #setPercentiles(text: string): string | undefined {
    const words = text.split(" ").filter(Boolean);
    if (!words.every((word) => /^\d+(\.\d+)?$/.test(word)))
      return "Invalid latency-tracking-info-percentiles parameters";
    const values = words.map(Number);
    if (values.some((value) => value > 100))
      return "latency-tracking-info-percentiles parameters should sit between [0.0,100.0]";
    this.percentiles = values;
    return undefined;
  }
}
