/** Leases as the log knows them, without a clock. The leader decides when a lease has expired, and proposes that. */
import { STEP_KEYS, type Steps } from "./steps.ts";

/** In seconds, as in etcd: 285 years. */
export const MAX_TTL = 9_000_000_000;

export interface Lease {
  readonly id: bigint;
  readonly ttl: number;
  /**
   * How often the lease was renewed. A proposal to expire it contains this number, so that a renewal which was logged
   * first wins.
   */
  renewals: number;
  keys: Set<string>;
}

/** Holds all keys of a lease, and perhaps more: it does not shrink when keys leave. */
interface KeySpan {
  first: string;
  last: string;
  isComplete: boolean;
}

/** By `Lease.keys`, for those leases whose span was asked for. */
const spans = new WeakMap<ReadonlySet<string>, KeySpan>();

function widen(span: KeySpan, key: string): void {
  if (key < span.first) span.first = key;
  if (key > span.last) span.last = key;
}

/** `keys` must not be empty. Only the first call reads them, since `Leases.move` keeps the span up to date. */
export function* spanOf(keys: ReadonlySet<string>): Steps<Readonly<KeySpan>> {
  const [first = ""] = keys;
  const span = spans.get(keys) ?? { first, last: first, isComplete: false };
  if (span.isComplete) return span;
  spans.set(keys, span);
  let scanned = 0;
  for (const key of keys) {
    widen(span, key);
    if (++scanned % STEP_KEYS === 0) yield STEP_KEYS;
  }
  span.isComplete = true;
  return span;
}

export class Leases {
  readonly #byId = new Map<bigint, Lease>();
  readonly #stale = new Set<bigint>();

  /** The leases that must end because of a restore. This member's own note: no command, snapshot or digest reads it. */
  get stale(): ReadonlySet<bigint> {
    return this.#stale;
  }

  markStale(ids: Iterable<bigint>): void {
    for (const id of ids) this.#stale.add(id);
  }

  get size(): number {
    return this.#byId.size;
  }

  get(id: bigint): Lease | undefined {
    return this.#byId.get(id);
  }

  all(): IterableIterator<Lease> {
    return this.#byId.values();
  }

  grant(id: bigint, ttl: number, renewals = 0): Lease {
    const lease = { id, ttl, renewals, keys: new Set<string>() };
    this.#byId.set(id, lease);
    return lease;
  }

  /**
   * Adapts the leases after all keys were replaced. Leases in `metadata` are added, and each lease gets the keys in
   * `keysByLease`, or none.
   */
  applyRestore(metadata: Iterable<Pick<Lease, "id" | "ttl">>, keysByLease: ReadonlyMap<bigint, Set<string>>): void {
    for (const { id, ttl } of metadata) {
      const lease = this.#byId.get(id) ?? this.grant(id, ttl);
      // Count this as a renewal: a proposal to expire the lease may be on its way, from when it had other keys.
      lease.renewals++;
    }
    for (const lease of this.#byId.values()) lease.keys = keysByLease.get(lease.id) ?? new Set();
  }

  remove(id: bigint): void {
    this.#byId.delete(id);
    this.#stale.delete(id);
  }

  /** Moves a key from one lease to another; 0n stands for none. */
  move(key: string, from: bigint, to: bigint): void {
    if (from === to) return;
    if (from !== 0n) this.#byId.get(from)?.keys.delete(key);
    const keys = to === 0n ? undefined : this.#byId.get(to)?.keys.add(key);
    const span = keys && spans.get(keys);
    if (span) widen(span, key);
  }
}
