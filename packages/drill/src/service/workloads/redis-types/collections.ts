/** Commands on lists, hashes and sets. */
import type { Random } from "@coracle/sim";
import { type Draw, exists, type Key, type Rows, store } from "./draw.ts";

/** The fields of a hash, the scores of a sorted set, or the members of a set, each with 1. */
export type Numbers = Record<string, number>;

/** More elements than servers keep in one node of a tree, or in their compact encoding. */
const MANY = Array.from({ length: 300 }, (_, n) => `m${n}`);
const MANY_SHARE = 0.15;
const ENDS = ["LEFT", "RIGHT"];

/** Mostly a few fields, and sometimes hundreds. */
export const drawFields = ({ fields, random }: Draw<unknown>): readonly string[] =>
  random.chance(MANY_SHARE) ? MANY.slice(random.int(MANY.length / 2)) : fields;

/** Two indexes, which may be negative or beyond the ends, and the items from the one to the other. */
export function drawSpan<T>(list: readonly T[], random: Random): { indexes: number[]; items: T[] } {
  const start = random.pick([0, 0, 1, 1, 2, -2, -list.length - 1]);
  const stop = random.pick([-1, -1, -2, -2, 0, 1, 5, 200, list.length]);
  return { indexes: [start, stop], items: list.slice(start, stop === -1 ? undefined : stop + 1) };
}

/** Removes items from one end, and returns them in that order. */
const popFrom = (list: string[], end: string, count: number): string[] =>
  end === "LEFT" ? list.splice(0, count) : list.splice(-count).reverse();

export const sum = (numbers: readonly number[]): number => numbers.reduce((total, each) => total + each, 0);

/** The keys from which a command computes what it stores at `key`, which may be one of them. */
export const drawSources = ({ key, other, random }: Draw<unknown>): Key[] =>
  random.pick([[other], [key, other], [other, key]]);

export const lists: Rows<string[]> = {
  LPUSH: ({ key, value, field, number }) => [["LPUSH", key, field, number], value.unshift(String(number), field)],
  RPOP: ({ key, value }) => [["RPOP", key], value.pop() ?? null],
  RPUSH(draw) {
    const items = draw.value.length < MANY.length ? drawFields(draw) : [draw.field];
    return [["RPUSH", draw.key, ...items], draw.value.push(...items)];
  },
  LPOP: ({ key, value }) => [["LPOP", key], value.shift() ?? null],
  "LPOP with a count"({ key, value, random }) {
    const [end, count] = [random.pick(ENDS), random.pick([1, 2, 100])];
    return [[end === "LEFT" ? "LPOP" : "RPOP", key, count], exists(value) ? popFrom(value, end, count) : null];
  },
  LRANGE({ key, value, random }) {
    const { indexes, items } = drawSpan(value, random);
    return [["LRANGE", key, ...indexes], items];
  },
  LINSERT({ key, value, field, random }) {
    if (value.length === 0) return undefined;
    const [pivot, side] = [random.pick(value), random.pick(["BEFORE", "AFTER"])];
    value.splice(value.indexOf(pivot) + Number(side === "AFTER"), 0, field);
    return [["LINSERT", key, side, pivot, field], value.length];
  },
  LSET({ key, value, field, random }) {
    if (value.length === 0) return undefined;
    const at = random.int(value.length);
    value[at] = field;
    return [["LSET", key, at - value.length, field], "OK"];
  },
  LREM({ values, key, value, field, random }) {
    const count = random.int(5) - 2;
    const all = [...value.keys()].filter((at) => value[at] === field);
    const removed = count > 0 ? all.slice(0, count) : all.slice(count);
    values[key] = value.filter((_, at) => !removed.includes(at));
    return [["LREM", key, count, field], removed.length];
  },
  RPOPLPUSH({ values, key, other, value }) {
    const moved = value.splice(-1);
    values[other].unshift(...moved);
    return [["RPOPLPUSH", key, other], moved[0] ?? null];
  },
  LMOVE({ values, key, other, value, random }) {
    const [target, from, to] = [random.pick([key, other, other]), random.pick(ENDS), random.pick(ENDS)];
    const moved = value.splice(from === "LEFT" ? 0 : -1, 1);
    values[target].splice(to === "LEFT" ? 0 : Infinity, 0, ...moved);
    return [["LMOVE", key, target, from, to], moved[0] ?? null];
  },
  RPUSHX: ({ key, value, field }) => [["RPUSHX", key, field], exists(value) ? value.push(field) : 0],
  LMPOP({ values, key, other, random }) {
    const [source, end, count] = [exists(values[key]) ? key : other, random.pick(ENDS), 1 + random.int(3)];
    const popped = popFrom(values[source], end, count);
    return [["LMPOP", 2, key, other, end, "COUNT", count], popped.length > 0 ? [source, popped] : null];
  },
  LPOS({ key, value, field, random }) {
    const [rank, count] = [random.pick([1, 2, -1, -2]), random.pick([undefined, 0, 2])];
    const all = [...value.keys()].filter((at) => value[at] === field);
    const found = (rank > 0 ? all : all.reverse()).slice(Math.abs(rank) - 1);
    const words = ["LPOS", key, field, "RANK", rank];
    return count === undefined
      ? [words, found[0] ?? null]
      : [[...words, "COUNT", count], found.slice(0, count || undefined)];
  },
  LINDEX({ key, value, random }) {
    const at = random.int(2 * value.length + 2) - value.length - 1;
    return [["LINDEX", key, at], value.at(at) ?? null];
  },
  SORT(draw) {
    const { key, other, value, random } = draw;
    const [order, limit] = [random.pick([[], ["DESC"]]), random.pick([[], ["LIMIT", 1, 200]])];
    // Redis sorts by bytes if it stores the result, and else by the locale.
    const sorted = order.length > 0 ? value.toSorted().reverse() : value.toSorted();
    const items = limit.length > 0 ? sorted.slice(1, 201) : sorted;
    store(draw, other, items);
    return [["SORT", key, ...limit, ...order, "ALPHA", "STORE", other], items.length];
  },
  LTRIM({ values, key, value, random }) {
    const { indexes, items } = drawSpan(value, random);
    values[key] = items;
    return [["LTRIM", key, ...indexes], "OK"];
  },
};

/** Each returns how many fields it has added or removed. */
export function add(numbers: Numbers, field: string, number: number): number {
  const isNew = !(field in numbers);
  numbers[field] = number;
  return Number(isNew);
}
export const remove = (numbers: Numbers, field: string): number => Number(field in numbers && delete numbers[field]);

export const removing =
  (name: string): Rows<Numbers>[string] =>
  (draw) => {
    const fields = [...drawFields(draw), "j"];
    return [[name, draw.key, ...fields], sum(fields.map((field) => remove(draw.value, field)))];
  };

export function increment({ value, field, number }: Draw<Numbers>): number {
  value[field] = (value[field] ?? 0) + number;
  return value[field];
}

export const hashes: Rows<Numbers> = {
  HSET(draw) {
    const { key, value, number } = draw;
    const fields = drawFields(draw);
    const added = sum(fields.map((field) => add(value, field, number)));
    return [["HSET", key, ...fields.flatMap((field) => [field, number])], added];
  },
  HINCRBY: (draw) => [["HINCRBY", draw.key, draw.field, draw.number], increment(draw)],
  HSETNX: ({ key, value, field, number }) => [
    ["HSETNX", key, field, number],
    add(value, field, value[field] ?? number),
  ],
  HGET: ({ key, value, field }) => [["HGET", key, field], value[field]?.toString() ?? null],
  HMGET: ({ key, value, fields }) => [["HMGET", key, ...fields], fields.map((each) => value[each]?.toString() ?? null)],
  HDEL: removing("HDEL"),
};

const storing =
  (name: string, isKept: (isIn: readonly boolean[]) => boolean): Rows<Numbers>[string] =>
  (draw) => {
    const { values, key } = draw;
    const sources = drawSources(draw);
    const all = Object.keys({ ...values.a, ...values.b });
    const members = all.filter((member) => isKept(sources.map((source) => member in values[source])));
    store(draw, key, Object.fromEntries(members.map((member) => [member, 1])));
    return [[name, key, ...sources], members.length];
  };

export const sets: Rows<Numbers> = {
  SADD(draw) {
    const members = [...drawFields(draw), "j"];
    return [["SADD", draw.key, ...members], sum(members.map((member) => add(draw.value, member, 1)))];
  },
  SREM: removing("SREM"),
  SISMEMBER: ({ key, value, field }) => [["SISMEMBER", key, field], Number(field in value)],
  SMISMEMBER: ({ key, value, fields }) => [["SMISMEMBER", key, ...fields], fields.map((each) => Number(each in value))],
  SINTERCARD({ values, key, other, random }) {
    const [limit, shared] = [random.int(3), Object.keys(values.a).filter((member) => member in values.b)];
    return [["SINTERCARD", 2, key, other, "LIMIT", limit], Math.min(shared.length, limit || Infinity)];
  },
  SMOVE({ values, key, other, value, field, random }) {
    const [target, count] = [random.pick([key, other, other]), remove(value, field)];
    if (count > 0) add(values[target], field, 1);
    return [["SMOVE", key, target, field], count];
  },
  SUNIONSTORE: storing("SUNIONSTORE", (isIn) => isIn.includes(true)),
  SINTERSTORE: storing("SINTERSTORE", (isIn) => !isIn.includes(false)),
  SDIFFSTORE: storing("SDIFFSTORE", (isIn) => isIn.lastIndexOf(true) === 0),
};
