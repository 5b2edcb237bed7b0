/** Commands on sorted sets. */
import { add, drawFields, drawSources, increment, type Numbers, remove, removing, sum } from "./collections.ts";
import { type Draw, type Rows, store } from "./draw.ts";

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

const popping =
  (name: string, at: number): Row =>
  ({ key, value }) => {
    const outermost = byScore(value).at(at);
    if (outermost) remove(value, outermost[0]);
    return [[name, key], outermost?.map(String) ?? []];
  };

/** Two ranks, which may be negative or beyond the end, and the members from the one to the other. */
function drawRanks({ value, random }: Draw<Numbers>, isReversed = false) {
  const [start, stop] = [random.int(3), random.pick([-1, -2, 0, 1, 5, 200])];
  const ordered = isReversed ? byScore(value).reverse() : byScore(value);
  return { ranks: [start, stop], members: ordered.slice(start, stop === -1 ? undefined : stop + 1) };
}

export const sortedSets: Rows<Numbers> = {
  ZADD(draw) {
    const { key, value, number, random } = draw;
    const options = random.pick([[], [], ["NX"], ["XX"]]);
    const pairs = drawFields(draw).map((field) => [random.pick([number, 1, -1 - random.int(99)]), field] as const);
    const taken = pairs.filter(([, field]) => options[0] !== (field in value ? "NX" : "XX"));
    return [["ZADD", key, ...options, ...pairs.flat()], sum(taken.map(([score, field]) => add(value, field, score)))];
  },
  "ZADD with GT or LT"({ key, value, field, number, random }) {
    const [old, score, option] = [value[field], random.pick([number, 1, -1]), random.pick(["GT", "LT"])];
    const isChanged = old === undefined || (option === "GT" ? score > old : score < old);
    if (isChanged) value[field] = score;
    return [["ZADD", key, option, "CH", score, field], Number(isChanged)];
  },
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
  ZPOPMIN: popping("ZPOPMIN", 0),
  ZPOPMAX: popping("ZPOPMAX", -1),
  ZREMRANGEBYRANK(draw) {
    const { ranks, members } = drawRanks(draw);
    return [["ZREMRANGEBYRANK", draw.key, ...ranks], sum(members.map(([member]) => remove(draw.value, member)))];
  },
  ZRANGESTORE(draw) {
    const options = draw.random.pick([[], ["REV"]]);
    const { ranks, members } = drawRanks(draw, options.length > 0);
    store(draw, draw.other, Object.fromEntries(members));
    return [["ZRANGESTORE", draw.other, draw.key, ...ranks, ...options], members.length];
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
