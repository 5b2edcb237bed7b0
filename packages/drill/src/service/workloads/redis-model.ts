/** What Redis' commands do to two keys of one type, `a` and `b`. Pure. */
import { isDeepStrictEqual } from "node:util";
import type { Random } from "@coracle/sim";
import type { Round } from "../../client-workload.ts";
import type { DataModel, Prediction } from "./commands.ts";

export const KEYS = ["a", "b"] as const;
type Key = (typeof KEYS)[number];

/** The fields of a hash, the scores of a sorted set, or the members of a set, each with 1. */
type Numbers = Record<string, number>;

/** An empty value stands for a key that does not exist. */
const EMPTY = { string: "", list: [] as string[], hash: {} as Numbers, set: {} as Numbers, zset: {} as Numbers };
export type Type = keyof typeof EMPTY;

/** Times to live are multiples of this, so neither the drill's length nor a wrong clock changes them. */
export const TTL_UNIT_MS = 10 * 86_400_000;

interface State<Value = unknown> {
  readonly type: Type;
  readonly values: Record<Key, Value>;
  /** In units; 0 for none. */
  readonly ttls: Record<Key, number>;
}

export type Words = readonly (string | number)[];

/** A command, several of them, or a read of both keys. */
export type RedisRequest =
  | Words
  | { readonly through: "MULTI" | "DISCARD" | "EVAL"; readonly commands: readonly Words[] }
  /** The command changes the watched key, so the transaction that follows must abort. */
  | { readonly watch: Key; readonly command: Words }
  | { readonly inspect: Type }
  | "probe";

/** A state, and random arguments for one command. */
interface Draw<Value> extends State<Value> {
  readonly key: Key;
  readonly other: Key;
  readonly value: Value;
  readonly field: string;
  readonly number: number;
  readonly ttl: number;
  readonly random: Random;
}

type Rows<Value> = Record<string, (draw: Draw<Value>) => Prediction<Words> | undefined>;

export const FIELDS = ["f", "g", "h", "i"];
/** Keeps a string a number that JavaScript can count with. */
const MAX_DIGITS = 12;
const COMMANDS_AT_ONCE = 4;
const OWN_TYPE_SHARE = 0.7;

const exists = (value: unknown): boolean => Object.keys(value as object).length > 0;
const secondsOf = (ttl: number): number => (ttl * TTL_UNIT_MS) / 1000;

/** Replaces a key's value and its time to live. */
function store<Value>({ values, ttls }: State<Value>, key: Key, value: Value, ttl = 0): void {
  [values[key], ttls[key]] = [structuredClone(value), ttl];
}

const strings: Rows<string> = {
  SET(draw) {
    const { key, value, number, ttl, ttls, random } = draw;
    const options = random.pick([[], ["NX"], ["XX"], ["KEEPTTL"], ["EX", secondsOf(ttl)], ["EX", secondsOf(ttl)]]);
    const words = ["SET", key, number, ...options];
    if (options[0] === (value ? "NX" : "XX")) return [words, null];
    store(draw, key, String(number), options[0] === "KEEPTTL" ? ttls[key] : options[0] === "EX" ? ttl : 0);
    return [words, "OK"];
  },
  GETSET(draw) {
    store(draw, draw.key, String(draw.number));
    return [["GETSET", draw.key, draw.number], draw.value || null];
  },
  INCRBY({ values, key, value, number }) {
    values[key] = String(Number(value) + number);
    return [["INCRBY", key, number], Number(values[key])];
  },
  APPEND({ values, key, value, number }) {
    if (value.length + String(number).length > MAX_DIGITS) return undefined;
    values[key] += number;
    return [["APPEND", key, number], values[key].length];
  },
  GETDEL(draw) {
    store(draw, draw.key, "");
    return [["GETDEL", draw.key], draw.value || null];
  },
  MSET(draw) {
    for (const key of KEYS) store(draw, key, String(draw.number));
    return [["MSET", "a", draw.number, "b", draw.number], "OK"];
  },
  MSETNX({ values, number }) {
    const isFree = !values.a && !values.b;
    if (isFree) values.a = values.b = String(number);
    return [["MSETNX", "a", number, "b", number], Number(isFree)];
  },
};

const lists: Rows<string[]> = {
  LPUSH: ({ key, value, field, number }) => [["LPUSH", key, field, number], value.unshift(String(number), field)],
  RPOP: ({ key, value }) => [["RPOP", key], value.pop() ?? null],
  LREM({ values, key, value, field }) {
    const at = value.lastIndexOf(field);
    values[key] = value.filter((_, n) => n !== at);
    return [["LREM", key, -1, field], Number(at >= 0)];
  },
  RPOPLPUSH({ values, key, other, value }) {
    const moved = value.splice(-1);
    values[other].unshift(...moved);
    return [["RPOPLPUSH", key, other], moved[0] ?? null];
  },
  LTRIM({ values, key, value, random }) {
    const [start, stop] = [random.int(2), 2 + random.int(6)];
    values[key] = value.slice(start, stop + 1);
    return [["LTRIM", key, start, stop], "OK"];
  },
};

/** Each returns how many fields it has added or removed. */
function add(numbers: Numbers, field: string, number: number): number {
  const isNew = !(field in numbers);
  numbers[field] = number;
  return Number(isNew);
}
const remove = (numbers: Numbers, field: string): number => Number(field in numbers && delete numbers[field]);

function increment({ value, field, number }: Draw<Numbers>): number {
  value[field] = (value[field] ?? 0) + number;
  return value[field];
}

const hashes: Rows<Numbers> = {
  HSET: ({ key, value, field, number }) => [["HSET", key, field, number], add(value, field, number)],
  HINCRBY: (draw) => [["HINCRBY", draw.key, draw.field, draw.number], increment(draw)],
  HDEL: ({ key, value, field }) => [["HDEL", key, field], remove(value, field)],
};

const sets: Rows<Numbers> = {
  SADD: ({ key, value, field }) => [["SADD", key, field, "j"], add(value, field, 1) + add(value, "j", 1)],
  SREM: ({ key, value, field }) => [["SREM", key, field, "j"], remove(value, field) + remove(value, "j")],
  SMOVE({ values, key, other, value, field }) {
    const count = remove(value, field);
    if (count > 0) add(values[other], field, 1);
    return [["SMOVE", key, other, field], count];
  },
  SUNIONSTORE(draw) {
    const union = { ...draw.values.a, ...draw.values.b };
    store(draw, draw.key, union);
    return [["SUNIONSTORE", draw.key, "a", "b"], Object.keys(union).length];
  },
};

const sortedSets: Rows<Numbers> = {
  ZADD({ key, value, field, number, random }) {
    const options = random.pick([[], [], ["NX"], ["XX"]]);
    const isSkipped = options[0] === (field in value ? "NX" : "XX");
    return [["ZADD", key, ...options, number, field], isSkipped ? 0 : add(value, field, number)];
  },
  ZINCRBY: (draw) => [["ZINCRBY", draw.key, draw.number, draw.field], String(increment(draw))],
  ZREM: ({ key, value, field }) => [["ZREM", key, field], remove(value, field)],
  ZPOPMIN({ key, value }) {
    const [lowest] = Object.entries(value).sort(([a, x], [b, y]) => x - y || a.localeCompare(b));
    if (lowest) remove(value, lowest[0]);
    return [["ZPOPMIN", key], lowest?.map(String) ?? []];
  },
};

const anyType: Rows<unknown> = {
  EXPIRE({ ttls, key, value, ttl }) {
    ttls[key] = ttl;
    return [["EXPIRE", key, secondsOf(ttl)], Number(exists(value))];
  },
  PERSIST({ ttls, key }) {
    const hadTtl = ttls[key] > 0;
    ttls[key] = 0;
    return [["PERSIST", key], Number(hadTtl)];
  },
  DEL(draw) {
    store(draw, draw.key, EMPTY[draw.type]);
    return [["DEL", draw.key], Number(exists(draw.value))];
  },
  RENAME(draw) {
    const { key, other, value } = draw;
    if (!exists(value)) return undefined;
    store(draw, other, value, draw.ttls[key]);
    store(draw, key, EMPTY[draw.type]);
    return [["RENAME", key, other], "OK"];
  },
  COPY(draw) {
    const { key, other, value } = draw;
    if (exists(value)) store(draw, other, value, draw.ttls[key]);
    return [["COPY", key, other, "REPLACE"], Number(exists(value))];
  },
};

const ROWS = { string: strings, list: lists, hash: hashes, set: sets, zset: sortedSets };
const TYPES = Object.keys(ROWS) as Type[];

function planCommand(op: string, state: State, { random, value }: Round): Prediction<Words> | undefined {
  const row = (ROWS[state.type] as Rows<unknown>)[op] ?? anyType[op];
  const [key, other] = random.chance(0.5) ? KEYS : (["b", "a"] as const);
  const drawn = { key, other, field: random.pick(FIELDS), number: value(), ttl: 2 + random.int(3), random };
  const prediction = row?.({ ...state, ...drawn, value: state.values[key] });
  for (const each of KEYS) if (!exists(state.values[each])) state.ttls[each] = 0;
  return prediction;
}

/** Plans any command that the service has not refused, mostly one of the set's own type. */
function planAny(state: State, round: Round): Prediction<Words> | undefined {
  const rows = round.random.chance(OWN_TYPE_SHARE) ? ROWS[state.type] : anyType;
  const op = round.random.pick(Object.keys(rows));
  return round.operations.includes(op) ? planCommand(op, state, round) : undefined;
}

function planSeveral(through: "MULTI" | "DISCARD" | "EVAL", state: State, round: Round) {
  const planned = Array.from({ length: COMMANDS_AT_ONCE }, () => planAny(state, round)).filter((each) => !!each);
  const request = { through, commands: planned.map(([words]) => words) };
  return [request, through === "DISCARD" ? "OK" : planned.map(([, reply]) => reply)] as const;
}

/** In a transaction or a script, a command must see what those before it have done. */
const COMBINATIONS: Record<string, (state: State, round: Round) => Prediction<RedisRequest> | undefined> = {
  MULTI: (state, round) => planSeveral("MULTI", state, round),
  EVAL: (state, round) => planSeveral("EVAL", state, round),
  DISCARD: (state, round) => planSeveral("DISCARD", structuredClone(state), round),
  WATCH(state, round) {
    const { values, ttls } = structuredClone(state);
    const [command, reply] = planAny(state, round) ?? [];
    const isChanged = (key: Key) => !isDeepStrictEqual([values[key], ttls[key]], [state.values[key], state.ttls[key]]);
    const watch = KEYS.find(isChanged);
    return command && watch && [{ watch, command }, [reply, null]];
  },
};

export const REDIS_COMMANDS = [...Object.values(ROWS), anyType, COMBINATIONS].flatMap((rows) => Object.keys(rows));

const times = (count: number, ...ops: string[]): string[] => Array.from({ length: count }, () => ops).flat();

export const redisModel: DataModel<State, RedisRequest> = {
  // Most keys should have a value, and a time to live that a command could lose.
  favourites: ["SET", "LPUSH", "HSET", "SADD", "ZADD", ...times(4, "EXPIRE", "MULTI", "WATCH", "EXPIRE", "EVAL")],
  probe: "probe",
  kinds: TYPES.length,
  create(kind) {
    const type = TYPES[kind] as Type;
    return { type, values: { a: structuredClone(EMPTY[type]), b: structuredClone(EMPTY[type]) }, ttls: { a: 0, b: 0 } };
  },
  plan: (op, state, round) => (op in COMBINATIONS ? COMBINATIONS[op]?.(state, round) : planCommand(op, state, round)),
  inspect: ({ type, values, ttls }) => [{ inspect: type }, { values, ttls }],
};
