/** Commands on sorted sets. */
import {
  add,
  drawFields,
  drawSources,
  drawSpan,
  increment,
  type Numbers,
  remove,
  removing,
  sum,
} from "./collections.ts";
import { type Draw, exists, type Rows, store, type Words } from "./draw.ts";

type Row = Rows<Numbers>[string];

export const byScore = (scores: Numbers): [member: string, score: number][] =>
  Object.entries(scores).sort(([a, x], [b, y]) => x - y || (a < b ? -1 : 1));

/** The members up to one of the scores, as a queue of delayed jobs or a sliding window asks for them. */
function drawDue({ value, random }: Draw<Numbers>): [max: string, members: string[]] {
  const [max, isOpen] = [random.pick([0, ...Object.values(value)]), random.chance(0.5)];
  const due = byScore(value).filter(([, score]) => (isOpen ? score < max : score <= max));
  return [`${isOpen ? "(" : ""}${max}`, due.map(([member]) => member)];
}

/** `scoreOf` gets a member's score in each source, and returns undefined to leave it out. */
const storing =
  (name: string, scoreOf: (scores: (number | undefined)[]) => number | undefined, ...options: string[]): Row =>
  (draw) => {
    const { values, key } = draw;
    const sources = drawSources(draw);
    const members = Object.keys({ ...values.a, ...values.b }).flatMap((member) => {
      const score = scoreOf(sources.map((source) => values[source][member]));
      return score === undefined ? [] : [[member, score] as const];
    });
    store(draw, key, Object.fromEntries(members));
    return [[name, key, sources.length, ...sources, ...options], members.length];
  };

const known = (scores: readonly (number | undefined)[]): number[] => scores.filter((score) => score !== undefined);

const inOrder = (scores: Numbers, isReversed: boolean) => (isReversed ? byScore(scores).reverse() : byScore(scores));

/** Returns the members with their scores, as a server writes them. */
function pop(scores: Numbers, end: string, count: number): string[][] {
  const popped = inOrder(scores, end === "MAX").slice(0, count);
  for (const [member] of popped) remove(scores, member);
  return popped.map((pair) => pair.map(String));
}

const popping =
  (end: string): Row =>
  ({ key, value, random }) => {
    const count = random.pick([[], [], [2], [100]]);
    return [[`ZPOP${end}`, key, ...count], pop(value, end, count[0] ?? 1).flat()];
  };

/** The arguments of ZRANGE, by rank or by score, in either direction, and the members that they select. */
function drawRange(draw: Draw<Numbers>): [words: Words, members: [member: string, score: number][]] {
  const { value, random } = draw;
  const direction = random.pick([[], ["REV"]]);
  const ordered = inOrder(value, direction.length > 0);
  if (random.chance(0.5)) {
    const { indexes, items } = drawSpan(ordered, random);
    return [[...indexes, ...direction], items];
  }
  const [[max, due], limit] = [drawDue(draw), random.pick([[], ["LIMIT", 1, 2]])];
  const members = ordered.filter(([member]) => due.includes(member));
  const bounds = direction.length > 0 ? [max, "-inf"] : ["-inf", max];
  return [[...bounds, "BYSCORE", ...direction, ...limit], limit.length > 0 ? members.slice(1, 3) : members];
}

/** A ZADD with one of the comparisons, if it has any, and its other options drawn each by itself. */
const adding =
  (...comparisons: string[]): Row =>
  (draw) => {
    const { key, value, number, random } = draw;
    const choices = comparisons.length > 0 ? [comparisons, ["", "XX"]] : [["", "", "NX", "XX"]];
    const options = [...choices, ["", "CH"]].map((choice) => random.pick(choice)).filter(Boolean);
    const has = (option: string): boolean => options.includes(option);
    const isTaken = (score: number, old: number | undefined): boolean =>
      old === undefined ? !has("XX") : !has("NX") && score !== old && !has(score > old ? "LT" : "GT");
    const pairs = drawFields(draw).map((field) => [random.pick([number, 1, -1 - random.int(99)]), field] as const);
    const taken = pairs.filter(([score, field]) => isTaken(score, value[field]));
    const added = sum(taken.map(([score, field]) => add(value, field, score)));
    return [["ZADD", key, ...options, ...pairs.flat()], has("CH") ? taken.length : added];
  };

export const sortedSets: Rows<Numbers> = {
  ZADD: adding(),
  "ZADD with GT or LT": adding("GT", "LT"),
  ZCOUNT(draw) {
    const [max, members] = drawDue(draw);
    return [["ZCOUNT", draw.key, "-inf", max], members.length];
  },
  ZRANK({ key, value, field, random }) {
    const member = random.pick([field, ...Object.keys(value)]);
    return [["ZRANK", key, member], member in value ? byScore(value).findIndex(([each]) => each === member) : null];
  },
  ZRANGEBYSCORE(draw) {
    const [max, members] = drawDue(draw);
    return [["ZRANGEBYSCORE", draw.key, "-inf", max], members];
  },
  ZREMRANGEBYSCORE(draw) {
    const [max, members] = drawDue(draw);
    return [["ZREMRANGEBYSCORE", draw.key, "-inf", max], sum(members.map((member) => remove(draw.value, member)))];
  },
  ZINCRBY: (draw) => [["ZINCRBY", draw.key, draw.number, draw.field], String(increment(draw))],
  ZREM: removing("ZREM"),
  ZPOPMIN: popping("MIN"),
  ZPOPMAX: popping("MAX"),
  ZMPOP({ values, key, other, random }) {
    const [source, end, count] = [exists(values[key]) ? key : other, random.pick(["MIN", "MAX"]), 1 + random.int(3)];
    const popped = pop(values[source], end, count);
    return [["ZMPOP", 2, key, other, end, "COUNT", count], popped.length > 0 ? [source, popped] : null];
  },
  ZREMRANGEBYRANK({ key, value, random }) {
    const { indexes, items } = drawSpan(byScore(value), random);
    return [["ZREMRANGEBYRANK", key, ...indexes], sum(items.map(([member]) => remove(value, member)))];
  },
  "ZRANGE with options"(draw) {
    const [words, members] = drawRange(draw);
    return [["ZRANGE", draw.key, ...words, "WITHSCORES"], members.flat().map(String)];
  },
  ZRANGESTORE(draw) {
    const [words, members] = drawRange(draw);
    store(draw, draw.other, Object.fromEntries(members));
    return [["ZRANGESTORE", draw.other, draw.key, ...words], members.length];
  },
  // Sums would double again and again, until they are no longer exact.
  ZUNIONSTORE: storing("ZUNIONSTORE", (scores) => known(scores).sort((a, b) => b - a)[0], "AGGREGATE", "MAX"),
  ZINTERSTORE: storing(
    "ZINTERSTORE",
    (scores) => (scores.includes(undefined) ? undefined : Math.min(...known(scores))),
    "AGGREGATE",
    "MIN",
  ),
  ZDIFFSTORE: storing("ZDIFFSTORE", (scores) => (known(scores).length === 1 ? scores[0] : undefined)),
};
