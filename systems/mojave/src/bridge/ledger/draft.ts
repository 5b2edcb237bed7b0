/** Collects changes to the bridge's key-value records for one write (`Draft`), and maintains the bridge's totals. */
import { type Bytes, EMPTY } from "@coracle/evm";
import { refundMarkerAddress } from "../../records/activation.ts";
import { encodeMint, type Mint, origins, unusedMintNumber } from "../../records/mints.ts";
import { recordNames } from "../../records/names.ts";
import type { ListOptions, NamedValue, RecordChange, Records } from "../../records/records.ts";

/** Yields to the event loop. */
export type YieldNow = () => Promise<void>;

/** The value of a record that is only a flag. */
export const PRESENT: Bytes = Uint8Array.of(1);

export interface BridgeTotals {
  /** The bridge's balance on Bitcoin, in satoshis. */
  held: bigint;
  /** All deposits minus all withdrawals that were paid, in satoshis. */
  owed: bigint;
  /** The number of withdrawals that are neither paid nor refunded. */
  due: bigint;
}

type StoredTotals = Record<keyof BridgeTotals | "stamp", string>;

export const encodeJson = (value: object): Bytes =>
  Buffer.from(JSON.stringify(value, (_, each) => (typeof each === "bigint" ? String(each) : each)));

export const decodeJson = <Value>(bytes: Bytes): Value => JSON.parse(Buffer.from(bytes).toString()) as Value;

/**
 * A fingerprint of the two records that an earlier version changes first whenever it leads. That version does not
 * update the totals, so they are stale if their stored stamp differs from this one.
 */
function stampOf(records: Records): string {
  const locator = records.get(recordNames.bridgeLocator) ?? EMPTY;
  // The locator begins with its newest block, so its first bytes change with every block read.
  return Buffer.concat([locator.subarray(0, 48), records.get(recordNames.nextWithdrawal) ?? EMPTY]).toString("hex");
}

/** The totals as last written. If `isCurrent` is false, `upgradeRecords` must migrate the records first. */
export function totalsIn(records: Records): BridgeTotals & { readonly isCurrent: boolean } {
  const found = records.get(recordNames.bridgeTotals);
  if (!found) return { held: 0n, owed: 0n, due: 0n, isCurrent: false };
  const { held, owed, due, stamp } = decodeJson<StoredTotals>(found);
  return { held: BigInt(held), owed: BigInt(owed), due: BigInt(due), isCurrent: stamp === stampOf(records) };
}

/** A write batch that reads through to the records. Its changes are written atomically. */
export class Draft implements Records {
  readonly totals: BridgeTotals;
  readonly #records: Records;
  readonly #changes = new Map<string, Bytes | undefined>();
  #unusedMintNumber: bigint | undefined;

  constructor(records: Records) {
    const { held, owed, due } = totalsIn(records);
    this.totals = { held, owed, due };
    this.#records = records;
  }

  get size(): number {
    return this.#changes.size;
  }

  get(name: string): Bytes | undefined {
    return this.#changes.has(name) ? this.#changes.get(name) : this.#records.get(name);
  }

  list(prefix: string, options: ListOptions = {}): Iterable<NamedValue> {
    const { after, isReversed = false, limit } = options;
    const isListed = (name: string) =>
      name.startsWith(prefix) && (after === undefined || (isReversed ? name < after : name > after));
    const changed = [...this.#changes.keys()].filter(isListed);
    if (changed.length === 0) return this.#records.list(prefix, options);
    const rows = new Map(this.#records.list(prefix, { ...options, ...(limit && { limit: limit + changed.length }) }));
    for (const name of changed) {
      const value = this.#changes.get(name);
      if (value) rows.set(name, value);
      else rows.delete(name);
    }
    return [...rows].sort(([a], [b]) => (a < b === isReversed ? 1 : -1)).slice(0, limit);
  }

  set(name: string, value: Bytes): void {
    this.#changes.set(name, value);
  }

  /** Returns whether the record existed. */
  delete(name: string): boolean {
    const exists = this.get(name) !== undefined;
    if (exists) this.#changes.set(name, undefined);
    return exists;
  }

  /** Queues a mint, and returns its number. For validating nodes, a zero mint before a refund names its withdrawal. */
  addMint(mint: Mint): bigint {
    if (mint.origin === origins.returned && this.get(recordNames.activation))
      this.addMint({
        origin: origins.refundMarker,
        to: refundMarkerAddress(BigInt(mint.source)),
        gwei: 0n,
        source: "",
      });
    const number = this.#unusedMintNumber ?? unusedMintNumber(this);
    this.set(recordNames.mint(number), encodeMint(mint));
    this.#unusedMintNumber = number + 1n;
    return number;
  }

  /** Returns and clears the changes so far, without the totals. The caller must write them. */
  drainChanges(): readonly RecordChange[] {
    const changes = [...this.#changes];
    this.#changes.clear();
    return changes;
  }

  /** All changes, and the totals that they lead to. */
  changes(): readonly RecordChange[] {
    return [...this.#changes, [recordNames.bridgeTotals, encodeJson({ ...this.totals, stamp: stampOf(this) })]];
  }
}

const PAGE = 500;

/** Calls `visit` for each record with this prefix, and yields to the event loop between pages. */
export async function walk(
  { records, yieldNow }: { readonly records: Records; readonly yieldNow: YieldNow },
  prefix: string,
  visit: (name: string, value: Bytes) => void,
  pageSize = PAGE,
): Promise<void> {
  for (let after = prefix; ; await yieldNow()) {
    const page = [...records.list(prefix, { after, limit: pageSize })];
    for (const [name, value] of page) visit(name, value);
    if (page.length < pageSize) return;
    [after] = page.at(-1) as NamedValue;
  }
}
