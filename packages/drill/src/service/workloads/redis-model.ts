/** What Redis does to two keys of one type, with single commands and with composed cases. Pure. */
import type { DataModel } from "./commands.ts";
import { FEATURES, NON_ATOMIC, planCase, type RedisCase, suitsType } from "./redis-cases.ts";
import { exists, type Key, type Words } from "./redis-types/draw.ts";
import { anyType } from "./redis-types/keys.ts";
import { groupOf, type MaybeStream } from "./redis-types/streams.ts";
import { planCommand, type State, TYPES, type Type, visible } from "./redis-types/types.ts";
import { WAITERS } from "./redis-types/waiters.ts";

export type RedisRequest = Words | RedisCase | { readonly inspect: Type } | "probe";

const ALL_TYPES = Object.keys(TYPES) as Type[];
const ROWS = Object.assign({}, ...Object.values(TYPES).map(({ rows }) => rows), anyType);
const INSPECTIONS = Object.values(TYPES).flatMap(({ inspectsBy }) => inspectsBy ?? []);
export const REDIS_COMMANDS = [...Object.keys(ROWS), ...INSPECTIONS, ...FEATURES];

const times = (count: number, ...ops: string[]): string[] => Array.from({ length: count }, () => ops).flat();

const contentOf = (state: State, key: Key) => ({
  ...visible(state, key),
  group: state.type === "stream" ? groupOf(state.values[key] as MaybeStream) : undefined,
});

export const redisModel: DataModel<State, RedisRequest> = {
  favourites: [
    // Most keys should have a value, and a time to live that a command could lose.
    ...times(2, "SET", "LPUSH", "HSET", "HSET", "SADD", "ZADD", "XADD", "XADD", "XREADGROUP", "XGROUP"),
    ...times(6, "EXPIRE"),
    ...times(3, ...Object.keys(WAITERS), "SPOP", "PEXPIRE", "change of type", "EVAL in MULTI"),
    // A drill has time for some thousand round trips, and these try many commands in each.
    ...times(12, "MULTI", "WATCH", "EVAL", "pipeline", "expiry", "expiry of a field"),
  ],
  probe: "probe",
  kinds: ALL_TYPES.length,
  create(kind, { operations }) {
    const isOffered = (type: Type): boolean => [undefined, ...operations].includes(TYPES[type].inspectsBy);
    const type = ALL_TYPES.filter(isOffered)[kind] ?? "string";
    const { empty } = TYPES[type];
    return { type, values: { a: structuredClone(empty), b: structuredClone(empty) }, ttls: { a: 0, b: 0 } };
  },
  suits: (op, { type }) =>
    FEATURES.includes(op)
      ? suitsType(op, type)
      : op in TYPES[type].rows || op in anyType || op === TYPES[type].inspectsBy,
  plan(op, state, round) {
    if (INSPECTIONS.includes(op)) return redisModel.inspect(state);
    return FEATURES.includes(op) ? planCase(op, state, round) : planCommand(op, state, round);
  },
  inspect: (state) => [{ inspect: state.type }, { a: contentOf(state, "a"), b: contentOf(state, "b") }],
  inspectsBy: ({ type }) => TYPES[type].inspectsBy,
  learn(state, _, { reply }) {
    const key = state.poppedFrom;
    if (!key) return;
    state.poppedFrom = undefined;
    const popped = (reply as { replies?: unknown[] }).replies?.at(-1);
    Reflect.deleteProperty(state.values[key] as object, String(popped));
    if (!exists(state.values[key])) state.ttls[key] = 0;
  },
  nonAtomic: NON_ATOMIC,
  nondeterministic: ["SPOP"],
};
