/** What the two stores share: a fixed set of keys that are overwritten in turn, and the laws of an archive. */
import { randomBytes, randomUUID } from "node:crypto";
import { MIB } from "../resources.ts";
import type { System, Workload } from "../system.ts";

export type Pair = readonly [key: string, value: Buffer];

export interface StoreClient {
  put(pairs: readonly Pair[]): Promise<void>;
  get(keys: readonly string[]): Promise<readonly unknown[]>;
  /** Like `put`, together with data that expires or is trimmed. */
  churn(pairs: readonly Pair[], step: number): Promise<void>;
}

const VALUE_BYTES = 1000;
const LOAD_BYTES = 2e6;
const STEP_KEYS = 80;
const READ_KEYS = 100;
/** A larger store is checked by a sample of this size. */
const MAX_CHECKED_KEYS = 50_000;
/** A prime, so that the writes reach all keys, and neighbours are written far apart. */
const STRIDE = 7919;
/** Values are cut from this, so that they don't compress. */
const NOISE = randomBytes(2 * MIB);

export const STORE_STEP_MS = 1000;
export const WRITTEN_BYTES_PER_SECOND = (STEP_KEYS * VALUE_BYTES * 1000) / STORE_STEP_MS;

const keyOf = (index: number): string => `key:${String(index).padStart(8, "0")}`;
const range = (from: number, count: number): number[] => Array.from({ length: count }, (_, at) => from + at);

function valueFor(index: number, version: number, valueBytes: number): Buffer {
  const label = Buffer.from(`${index}/${version}/`);
  const from = ((index + version) * STRIDE) % MIB;
  return Buffer.concat([label, NOISE.subarray(from, from + valueBytes - label.length)]);
}

/** A step that fails is repeated with the same values. So between steps, the value of every key is known. */
export function storeWorkload(client: StoreClient, valueBytes = VALUE_BYTES): Workload {
  let [keyCount, steps] = [0, 0];
  const versions = new Map<number, number>();
  const pairsOf = (indexes: number[], version: number) =>
    indexes.map((index): Pair => [keyOf(index), valueFor(index, version, valueBytes)]);
  const lastValueOf = (index: number): Buffer => valueFor(index, versions.get(index) ?? 0, valueBytes);
  return {
    async growTo(megabytes) {
      for (const wanted = Math.round((megabytes * 1e6) / valueBytes); keyCount < wanted;) {
        const indexes = range(keyCount, Math.min(Math.ceil(LOAD_BYTES / valueBytes), wanted - keyCount));
        await client.put(pairsOf(indexes, 0));
        keyCount += indexes.length;
      }
    },
    async step() {
      const indexes = range(steps * STEP_KEYS, STEP_KEYS).map((write) => (write * STRIDE) % keyCount);
      await client.churn(pairsOf(indexes, steps + 1), steps);
      steps++;
      for (const index of indexes) versions.set(index, steps);
    },
    async check() {
      const gap = Math.ceil(keyCount / MAX_CHECKED_KEYS);
      const checked = range(0, Math.floor(keyCount / gap)).map((at) => at * gap);
      for (let at = 0; at < checked.length; at += READ_KEYS) {
        const indexes = checked.slice(at, at + READ_KEYS);
        const values = await client.get(indexes.map(keyOf));
        const wrong = indexes.find((index, n) => !isEqual(values[n], lastValueOf(index)));
        if (wrong !== undefined) return `${keyOf(wrong)} does not have the value that was last acknowledged`;
      }
      return undefined;
    },
    async mark() {
      const mark = Buffer.from(randomUUID());
      await client.put([["mark", mark]]);
      return async () => isEqual((await client.get(["mark"]))[0], mark);
    },
  };
}

const isEqual = (found: unknown, expected: Buffer): boolean => found instanceof Uint8Array && expected.equals(found);

const BASE_MINUTES = 5;
const RETENTION_SECONDS = 60;
/** The agent deletes the log in runs of up to 1,000 s, and looks for expired ones every five minutes. */
const KEPT_SECONDS = RETENTION_SECONDS + 60 * BASE_MINUTES + 1000 + 300;

export const STORE_AGENT = { BACKUP_SCHEDULE: `*/${BASE_MINUTES} * * * *`, BACKUP_RETENTION: `${RETENTION_SECONDS}s` };

/** Besides the log, an archive holds a few base backups, and the restores that went through the log. */
export const archiveLaws = (liveBytes: number): System["laws"] => ({
  archive: {
    follows: "live data",
    noise: liveBytes,
    allowance: 1.3 * WRITTEN_BYTES_PER_SECOND * KEPT_SECONDS + 6 * liveBytes,
  },
  "objects in the archive": { follows: "nothing", noise: 100, allowance: KEPT_SECONDS },
});
