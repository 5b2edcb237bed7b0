/** What etcd's requests do to a few keys and their leases. Requests and replies have the fields of etcd's own. Pure. */
import { ANY } from "../../anomalies/commands.ts";
import type { Compare, KeyRange, KeyValue, RangeRequest, RequestOp, WatchCreate } from "../etcd-messages.ts";
import { NO_LEASE } from "../etcd-messages.ts";

export const KEYS = ["a", "b", "c", "d"];
export const ALL_KEYS = { key: "a", rangeEnd: "e" };
/** As the end of a range, this stands for all keys from its first one on. */
export const NO_END = "\0";
/** Far longer than a round. */
export const LEASE_SECONDS = 900;
export const HISTORY_REVISIONS = 8;

/** A revision is `ANY` until the service has named it. */
export type Pair = Omit<KeyValue, "createRevision" | "modRevision"> &
  Readonly<Record<"createRevision" | "modRevision", number | typeof ANY>>;

export type EtcdRequest =
  | RequestOp
  | { readonly grant: number }
  | { readonly revoke: string }
  | { readonly keysOf: string }
  /** It ends at the revision `until`. With `isAtCompaction`, the pairs before its first revision are gone. */
  | { readonly watch: WatchCreate; readonly until: number; readonly isAtCompaction?: boolean };

/** Without `kv`, it is a deletion. */
export interface ModelEvent {
  readonly revision: number;
  readonly key: string;
  readonly kv: Pair | undefined;
  readonly prevKv: Pair | typeof ANY | undefined;
}

/** A revision that has changed the keys. */
export interface Revision {
  readonly revision: number;
  readonly pairs: readonly Pair[];
  readonly events: readonly ModelEvent[];
}

export interface State {
  /** In the order of their keys. */
  pairs: readonly Pair[];
  leases: readonly string[];
  /** A revision that may be far older than the history. */
  past?: Revision;
  history: readonly Revision[];
}

export const emptyState = (): State => ({ pairs: [], leases: [], history: [] });

export const covers = ({ key, rangeEnd }: KeyRange, other: string): boolean =>
  rangeEnd ? other >= key && (rangeEnd === NO_END || other < rangeEnd) : other === key;
export const within = (pairs: readonly Pair[], range: KeyRange): Pair[] =>
  pairs.filter(({ key }) => covers(range, key));

export const FIELD_OF = {
  VERSION: "version",
  CREATE: "createRevision",
  MOD: "modRevision",
  VALUE: "value",
  LEASE: "lease",
} as const;

/** It must hold for each key of its range. A key that does not exist has no value, and 0 as each number. */
function holds({ pairs }: State, compare: Compare): boolean {
  const field = FIELD_OF[compare.target];
  const found = within(pairs, compare).map((pair) => pair[field]);
  if (found.length === 0 && field === "value") return false;
  const ordered = (each: string | number) => (field === "value" ? each : BigInt.asIntN(64, BigInt(each)));
  const operand = ordered(compare[field] ?? 0);
  return (found.length > 0 ? found : [0]).map(ordered).every((actual) => {
    const isEqual = actual === operand;
    return { equal: isEqual, greater: actual > operand, less: actual < operand, notEqual: !isEqual }[compare.result];
  });
}

export const pairsAt = ({ pairs, past, history }: State, revision: number | undefined): readonly Pair[] =>
  [past, ...history].find((each) => each && each.revision === revision)?.pairs ?? pairs;

const isBetween = (revision: number | typeof ANY, min = 0, max = Infinity): boolean =>
  revision === ANY || (revision >= min && revision <= max);

/** As in etcd, `count` ignores the limit and the filters. */
function range(state: State, request: RangeRequest) {
  const { sortTarget = "key", sortOrder, limit, keysOnly, countOnly } = request;
  const all = within(pairsAt(state, request.revision), request);
  const matching = all
    .filter(({ modRevision }) => isBetween(modRevision, request.minModRevision, request.maxModRevision))
    .filter(({ createRevision }) => isBetween(createRevision, request.minCreateRevision, request.maxCreateRevision))
    .sort((a, b) => (a[sortTarget] < b[sortTarget] ? -1 : 1) * (sortOrder === "descending" ? -1 : 1));
  const kvs = matching.slice(0, limit || undefined).map((pair) => (keysOnly ? { ...pair, value: "" } : pair));
  return { kvs: countOnly ? [] : kvs, count: all.length, more: !countOnly && kvs.length < matching.length };
}

export const eventsOf = ({ history }: State, watch: WatchCreate): ModelEvent[] =>
  history
    .flatMap(({ events }) => events)
    .filter(({ revision, key }) => revision >= watch.startRevision && covers(watch, key))
    .filter(({ kv }) => !watch.filters?.includes(kv ? "noPut" : "noDelete"));

/** Changes `state`, and returns the reply. All comparisons see the state `before`, also those of a nested transaction. */
export function applyEtcd(state: State, request: EtcdRequest, before: State = { ...state }): unknown {
  if ("txn" in request) {
    const { compare, success, failure = [] } = request.txn;
    const succeeded = compare.every((each) => holds(before, each));
    return { succeeded, responses: (succeeded ? success : failure).map((each) => applyEtcd(state, each, before)) };
  }
  if ("range" in request) return range(state, request.range);
  if ("deleteRange" in request) {
    const deleted = within(state.pairs, request.deleteRange);
    state.pairs = state.pairs.filter((pair) => !deleted.includes(pair));
    return { prevKvs: request.deleteRange.prevKv ? deleted : [], deleted: deleted.length };
  }
  if ("put" in request) {
    const [old] = within(state.pairs, request.put);
    const { key, value = old?.value ?? "", lease = old?.lease ?? NO_LEASE, prevKv } = request.put;
    const [version, createRevision] = [1 + (old?.version ?? 0), old?.createRevision ?? ANY];
    const pair: Pair = { key, value, version, createRevision, modRevision: ANY, lease };
    state.pairs = [...state.pairs.filter((each) => each !== old), pair].sort((a, b) => a.key.localeCompare(b.key));
    return { prevKv: prevKv ? old : undefined };
  }
  if ("watch" in request) {
    const { watch, isAtCompaction } = request;
    const isGone = ({ revision }: ModelEvent): boolean => isAtCompaction === true && revision === watch.startRevision;
    return eventsOf(state, watch).map((event) => ({
      ...event,
      prevKv: watch.prevKv ? (isGone(event) ? ANY : event.prevKv) : undefined,
    }));
  }
  if ("keysOf" in request) {
    const keys = state.pairs.filter(({ lease }) => lease === request.keysOf).map(({ key }) => key);
    return { grantedTtl: LEASE_SECONDS, keys };
  }
  if ("revoke" in request) {
    state.pairs = state.pairs.filter(({ lease }) => lease !== request.revoke);
    state.leases = state.leases.filter((lease) => lease !== request.revoke);
  }
  return "OK";
}

/** Completes the state after a request with the revision that the service gave it. */
export function learnRevision(state: State, before: State, revision: number): void {
  const known = (each: Pair["modRevision"]): number => (each === ANY ? revision : each);
  const pairs = state.pairs.map((pair) => ({
    ...pair,
    createRevision: known(pair.createRevision),
    modRevision: known(pair.modRevision),
  }));
  const events = KEYS.flatMap((key): ModelEvent[] => {
    const [[kv], [prevKv]] = [within(pairs, { key }), within(before.pairs, { key })];
    if (kv?.modRevision === prevKv?.modRevision) return [];
    if (!kv || !prevKv || kv.createRevision === prevKv.createRevision) return [{ revision, key, kv, prevKv }];
    // It was deleted and created again. Versions of etcd differ in what they take for the pair before the put.
    return [
      { revision, key, kv: undefined, prevKv },
      { revision, key, kv, prevKv: ANY },
    ];
  });
  state.pairs = pairs;
  if (events.length > 0) state.history = [...state.history, { revision, pairs, events }].slice(-HISTORY_REVISIONS);
}
