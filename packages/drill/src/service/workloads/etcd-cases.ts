/** Makes up requests for the model of etcd. Each option is drawn by itself, so that any two can meet. Pure. */
import type { Random } from "@coracle/sim";
import type { Round } from "../../client-workload.ts";
import type { Compare, KeyRange, RangeRequest, RequestOp, TxnRequest } from "../etcd-messages.ts";
import { NO_LEASE } from "../etcd-messages.ts";
import type { DataModel } from "./commands.ts";
import type { EtcdRequest, State } from "./etcd-model.ts";
import {
  ALL_KEYS,
  applyEtcd,
  covers,
  emptyState,
  eventsOf,
  FIELD_OF,
  KEYS,
  LEASE_SECONDS,
  learnRevision,
  pairsAt,
  within,
} from "./etcd-model.ts";

const MAX_LEASES = 2;
/** How often a put becomes the moment that later reads of the past go back to. */
const PAST_SHARE = 0.1;
const OPTION_SHARE = 0.25;

const sometimes = <T extends object>(random: Random, option: T): Partial<T> =>
  random.chance(OPTION_SHARE) ? option : {};

function drawKeys(random: Random): KeyRange {
  const first = random.int(KEYS.length);
  const rangeEnd = random.pick([...KEYS.slice(first + 1), ALL_KEYS.rangeEnd]);
  return random.pick([{ key: KEYS[first] as string }, { key: KEYS[first] as string, rangeEnd }, ALL_KEYS]);
}

/** Options that need no revisions, which are not known yet after a transaction's own writes. */
const drawPlainRange = (random: Random): RangeRequest => ({
  ...drawKeys(random),
  limit: random.int(4),
  ...sometimes(random, { sortOrder: "descending" as const }),
  ...random.pick([{}, {}, {}, { keysOnly: true }, { keysOnly: true }, { countOnly: true }]),
});

export function drawRange(state: State, random: Random, revision?: number): RequestOp {
  const request = { ...drawPlainRange(random), ...(revision && { revision }) };
  const pairs = within(pairsAt(state, revision), request);
  if (pairs.length === 0) return { range: request };
  const bound = (): number => Number(random.pick(pairs)[random.pick(["createRevision", "modRevision"] as const)]);
  const filter = random.pick(["minModRevision", "maxModRevision", "minCreateRevision", "maxCreateRevision"]);
  const sortTarget = random.pick(["version", "createRevision", "modRevision", "value"] as const);
  // etcd promises no order among equals.
  const hasTies = new Set(pairs.map((pair) => pair[sortTarget])).size < pairs.length;
  const sorting = { sortTarget, sortOrder: random.pick(["ascending", "descending"] as const) };
  const isSorted = !hasTies && !(request.keysOnly && sortTarget === "value") && random.chance(0.5);
  return { range: { ...request, ...sometimes(random, { [filter]: bound() }), ...(isSorted && sorting) } };
}

function drawPut(state: State, { random, value }: Round, key = random.pick(KEYS)): RequestOp {
  const kept = within(state.pairs, { key }).length > 0 && random.pick(["value", "lease", "", "", ""]);
  return {
    put: {
      key,
      ...(kept === "value" ? { ignoreValue: true } : { value: String(value()) }),
      ...(kept === "lease" ? { ignoreLease: true } : { lease: random.pick([...state.leases, NO_LEASE]) }),
      prevKv: random.chance(0.8),
    },
  };
}

/** Its operand is at or beside the actual one, where mistakes show. */
function drawCompare(state: State, random: Random): Compare {
  const keys = random.chance(OPTION_SHARE) ? drawKeys(random) : { key: random.pick(KEYS) };
  const target = random.pick(Object.keys(FIELD_OF) as Compare["target"][]);
  const result = random.pick(["equal", "greater", "less", "notEqual"] as const);
  if (target === "LEASE") return { ...keys, target, result, lease: random.pick([...state.leases, NO_LEASE]) };
  const actual = Number(within(state.pairs, keys)[0]?.[FIELD_OF[target]] ?? 0);
  const operand = Math.max(0, actual + random.pick([-1, 0, 0, 1]));
  return { ...keys, target, result, [FIELD_OF[target]]: target === "VALUE" ? String(operand) : operand };
}

/** Writes only the keys `free`, and none of them twice. Each read must see the writes before it. */
function drawBranch(state: State, round: Round, free: readonly string[], mayNest: boolean): RequestOp[] {
  const { random } = round;
  const keys = drawKeys(random);
  const isDeleting = random.chance(OPTION_SHARE) && KEYS.every((key) => free.includes(key) || !covers(keys, key));
  const left = free.filter((key) => !isDeleting || !covers(keys, key));
  const written = left.filter(() => random.chance(0.4));
  const others = left.filter((key) => !written.includes(key));
  return [
    drawRange(state, random),
    ...(isDeleting ? [{ deleteRange: { ...keys, prevKv: random.chance(0.8) } }] : []),
    ...written.map((key) => drawPut(state, round, key)),
    ...(mayNest && random.chance(OPTION_SHARE) ? [{ txn: drawTxn(state, round, others, false) }] : []),
    { range: drawPlainRange(random) },
  ];
}

function drawTxn(state: State, round: Round, free = KEYS, mayNest = true): TxnRequest {
  // A nested one begins after other writes, so its first read can't be drawn for this state.
  const branch = () => drawBranch(state, round, free, mayNest).slice(mayNest ? 0 : 1);
  const compare = Array.from({ length: 1 + round.random.int(2) }, () => drawCompare(state, round.random));
  return { compare, success: branch(), failure: branch() };
}

/** Undefined if it would deliver nothing, since it could then never end. */
export function drawWatch(state: State, random: Random, startRevision: number) {
  const filters = [random.pick(["noPut", "noDelete"] as const)];
  const keys = random.chance(OPTION_SHARE) ? drawKeys(random) : ALL_KEYS;
  const watch = { ...keys, startRevision, prevKv: random.chance(0.8), ...sometimes(random, { filters }) };
  const last = eventsOf(state, watch).at(-1);
  return last && { watch, until: last.revision };
}

const ifAny = <T, Result>(list: readonly T[], random: Random, make: (picked: T) => Result): Result | undefined =>
  list.length > 0 ? make(random.pick(list)) : undefined;

const DRAWS: Record<string, (state: State, round: Round) => EtcdRequest | undefined> = {
  Put: drawPut,
  DeleteRange: (_, { random }) => ({ deleteRange: { ...drawKeys(random), prevKv: random.chance(0.8) } }),
  Range: (state, { random }) => drawRange(state, random),
  "Range at a revision": (state, { random }) =>
    ifAny(state.past && random.chance(0.5) ? [state.past] : state.history, random, ({ revision }) =>
      drawRange(state, random, revision),
    ),
  Txn: (state, round) => ({ txn: drawTxn(state, round) }),
  LeaseGrant: ({ leases }) => (leases.length < MAX_LEASES ? { grant: LEASE_SECONDS } : undefined),
  LeaseRevoke: ({ leases }, { random }) => ifAny(leases, random, (revoke) => ({ revoke })),
  LeaseTimeToLive: ({ leases }, { random }) => ifAny(leases, random, (keysOf) => ({ keysOf })),
  "Watch from a revision": (state, { random }) =>
    ifAny(state.history, random, ({ revision }) => drawWatch(state, random, revision)),
};

export const ETCD_COMMANDS = Object.keys(DRAWS);

export const etcdModel: DataModel<State, EtcdRequest> = {
  favourites: ["Put", "Txn", "Put", "LeaseGrant", "Put", "Txn", "Put", "Range"],
  // Few, so that many requests meet the same lease.
  kinds: 2,
  create: emptyState,
  plan(op, state, round) {
    const request = DRAWS[op]?.(state, round);
    return request && [request, applyEtcd(state, request)];
  },
  inspect: (state) => [{ range: ALL_KEYS }, applyEtcd(state, { range: ALL_KEYS })],
  learn(state, op, { revision = 0, lease }, { random }, before) {
    learnRevision(state, before, revision);
    if (lease) state.leases = [...state.leases, lease];
    const newest = state.history.at(-1);
    if (op === "Put" && newest && (!state.past || random.chance(PAST_SHARE))) state.past = newest;
  },
  cleanUp: ({ leases }) => leases.map((revoke) => ({ revoke })),
};
