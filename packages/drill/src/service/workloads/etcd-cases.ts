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
  NO_END,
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

type DrawKeys = typeof drawKeys;

const drawEndlessKeys: DrawKeys = (random) => ({ key: random.pick(KEYS), rangeEnd: NO_END });

/** Options that need no revisions, which are not known yet after a transaction's own writes. */
const drawPlainRange = (random: Random, draw = drawKeys): RangeRequest => ({
  ...draw(random),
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
function drawCompare(state: State, random: Random, draw: DrawKeys): Compare {
  const keys = random.chance(OPTION_SHARE) ? draw(random) : { key: random.pick(KEYS) };
  const target = random.pick(Object.keys(FIELD_OF) as Compare["target"][]);
  const result = random.pick(["equal", "greater", "less", "notEqual"] as const);
  if (target === "LEASE") return { ...keys, target, result, lease: random.pick([...state.leases, NO_LEASE]) };
  const actual = Number(within(state.pairs, keys)[0]?.[FIELD_OF[target]] ?? 0);
  const operand = Math.max(0, actual + random.pick([-1, 0, 0, 1]));
  return { ...keys, target, result, [FIELD_OF[target]]: target === "VALUE" ? String(operand) : operand };
}

/** Of a transaction: the keys that it may write, whether it may have another in it, and what its ranges are. */
interface Scope {
  readonly free: readonly string[];
  readonly mayNest: boolean;
  readonly draw: DrawKeys;
}

/** Writes no key twice, unless etcd allows that. Each read must see the writes before it. */
function drawBranch(state: State, round: Round, { free, mayNest, draw }: Scope): RequestOp[] {
  const { random } = round;
  const keys = draw(random);
  const isDeleting = random.chance(0.5) && KEYS.every((key) => free.includes(key) || !covers(keys, key));
  const kept = free.filter((key) => !isDeleting || !covers(keys, key));
  // A put may follow a deletion of its key only if that range has no end.
  const written = (keys.rangeEnd === NO_END ? free : kept).filter(() => random.chance(0.4));
  const left = { ...state, pairs: state.pairs.filter(({ key }) => kept.includes(key)) };
  const nested = { free: kept.filter((key) => !written.includes(key)), mayNest: false, draw };
  return [
    drawRange(state, random),
    ...(isDeleting ? [{ deleteRange: { ...keys, prevKv: random.chance(0.8) } }] : []),
    ...written.map((key) => drawPut(left, round, key)),
    ...(mayNest && random.chance(OPTION_SHARE) ? [{ txn: drawTxn(state, round, nested) }] : []),
    { range: drawPlainRange(random, draw) },
  ];
}

function drawTxn(state: State, round: Round, scope: Scope): TxnRequest {
  // A nested one begins after other writes, so its first read can't be drawn for this state.
  const branch = () => drawBranch(state, round, scope).slice(scope.mayNest ? 0 : 1);
  const compare = Array.from({ length: 1 + round.random.int(2) }, () => drawCompare(state, round.random, scope.draw));
  return { compare, success: branch(), failure: branch() };
}

const drawingTxn = (draw: DrawKeys) => (state: State, round: Round) => ({
  txn: drawTxn(state, round, { free: KEYS, mayNest: true, draw }),
});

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
  Txn: drawingTxn(drawKeys),
  LeaseGrant: ({ leases }) => (leases.length < MAX_LEASES ? { grant: LEASE_SECONDS } : undefined),
  LeaseRevoke: ({ leases }, { random }) => ifAny(leases, random, (revoke) => ({ revoke })),
  LeaseTimeToLive: ({ leases }, { random }) => ifAny(leases, random, (keysOf) => ({ keysOf })),
  "Watch from a revision": (state, { random }) =>
    ifAny(state.history, random, ({ revision }) => drawWatch(state, random, revision)),
};

export const ETCD_COMMANDS = Object.keys(DRAWS);

/** It reads and deletes up to the end of the keyspace, so it is only for keys after which there are no others. */
export const ENDLESS_TXN = "Txn with ranges without an end";

export const etcdModel: DataModel<State, EtcdRequest> = {
  favourites: ["Put", "Txn", "Put", "LeaseGrant", "Put", "Txn", "Put", "Range"],
  // Few, so that many requests meet the same lease.
  kinds: 2,
  create: emptyState,
  plan(op, state, round) {
    const request = (op === ENDLESS_TXN ? drawingTxn(drawEndlessKeys) : DRAWS[op])?.(state, round);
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
