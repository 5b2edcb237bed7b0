/** The few records of a backup that are needed to compare it with Bitcoin. They contain no private key. */
import { type Bytes, fromHex, toHex } from "@coracle/evm";
import { recordNames } from "../records/names.ts";
import type { Records } from "../records/records.ts";

export const BITCOIN_RECORDS: readonly string[] = [
  recordNames.settlement,
  recordNames.bitcoinChain,
  recordNames.bridgeLocator,
  recordNames.keyHistory,
  recordNames.activation,
];

export const excerptOf = (values: ReadonlyMap<string, Bytes>): Records => ({
  get: (name) => values.get(name),
  list(prefix, { after, isReversed = false, limit } = {}) {
    const precedes = (a: string, b: string) => (isReversed ? a > b : a < b);
    return [...values]
      .filter(([name]) => name.startsWith(prefix) && (after === undefined || precedes(after, name)))
      .sort(([a], [b]) => (precedes(a, b) ? -1 : 1))
      .slice(0, limit);
  },
});

/** What `coracle restore` gives to `mojave-sequencer compare-backup`, in JSON. Bytes are in hex. */
export interface ComparisonRequest {
  readonly height: number;
  readonly firstAccount: string;
  /** The account of the key in the sequencers' Secret, which a running pod may not have yet. */
  readonly givenAccount: string | undefined;
  /** The last batch that a running sequencer has seen on Bitcoin. */
  readonly committedBatch: number;
  readonly records: readonly (readonly [name: string, value: string])[];
}

export const encodeExcerpt = (records: Records): ComparisonRequest["records"] =>
  [...records.list("")]
    .filter(([name]) => BITCOIN_RECORDS.includes(name) || name.startsWith("batch/"))
    .map(([name, value]) => [name, toHex(value)]);

export const decodeExcerpt = (records: ComparisonRequest["records"]): Records =>
  excerptOf(new Map(records.map(([name, value]) => [name, fromHex(value)])));
