/** Commands on strings: numbers, and texts so long that a server may store or send them in parts. */
import { type Draw, drawExpiry, KEYS, type Rows, secondsOf, store, type Words } from "./draw.ts";

/** Keeps a string a number that JavaScript can count with. */
const MAX_DIGITS = 12;

/** Returns the words of a SET with one of the conditions, and whether that holds. */
function set(draw: Draw<string>, conditions: readonly string[]): [words: Words, isSet: boolean] {
  const { key, value, number, ttls, random } = draw;
  const [condition, expiry] = [random.pick([[], [random.pick(conditions)]]), drawExpiry(draw, "KEEPTTL")];
  const isSet = condition[0] !== (value ? "NX" : "XX");
  if (isSet) store(draw, key, String(number), expiry.ttlAfter(ttls[key]));
  return [
    [
      "SET",
      key,
      number,
      ...random.pick([
        [...condition, ...expiry.words],
        [...expiry.words, ...condition],
      ]),
    ],
    isSet,
  ];
}

export const strings: Rows<string> = {
  SET(draw) {
    const [words, isSet] = set(draw, ["NX", "XX"]);
    return [words, isSet ? "OK" : null];
  },
  "SET with EXAT"(draw) {
    // A server may store the key, although its time is over.
    store(draw, draw.key, "");
    return [["SET", draw.key, draw.number, "EXAT", 1], "OK"];
  },
  GETSET(draw) {
    store(draw, draw.key, String(draw.number));
    return [["GETSET", draw.key, draw.number], draw.value || null];
  },
  // Redis takes GET together with NX only from version 7 on.
  "SET with GET": (draw) => [[...set(draw, ["XX"])[0], "GET"], draw.value || null],
  SETNX({ values, key, value, number }) {
    values[key] ||= String(number);
    return [["SETNX", key, number], Number(!value)];
  },
  SETEX(draw) {
    store(draw, draw.key, String(draw.number), draw.ttl);
    return [["SETEX", draw.key, secondsOf(draw.ttl), draw.number], "OK"];
  },
  GETEX(draw) {
    const { key, value, ttls, random } = draw;
    const [expiry, isOver] = [drawExpiry(draw, "PERSIST"), random.chance(0.2)];
    store(draw, key, isOver ? "" : value, expiry.ttlAfter(ttls[key]));
    return [["GETEX", key, ...(isOver ? ["EXAT", 1] : expiry.words)], value || null];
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
  MGET: ({ values }) => [
    ["MGET", "a", "b"],
    [values.a || null, values.b || null],
  ],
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

/** In a text, each of these letters stands for a block of it. */
export const BLOCK_LETTERS = "uvwxyz";
export const BLOCK_BYTES = 12_000;
const MAX_BLOCKS = 8;

const drawBlocks = ({ random }: Draw<string>, max: number): string =>
  Array.from({ length: 1 + random.int(max) }, () => random.pick([...BLOCK_LETTERS])).join("");

export const texts: Rows<string> = {
  SET(draw) {
    store(draw, draw.key, drawBlocks(draw, MAX_BLOCKS));
    return [["SET", draw.key, draw.values[draw.key]], "OK"];
  },
  APPEND(draw) {
    const { values, key, value } = draw;
    if (value.length > MAX_BLOCKS) return undefined;
    const blocks = drawBlocks(draw, 3);
    values[key] += blocks;
    return [["APPEND", key, blocks], values[key].length * BLOCK_BYTES];
  },
  SETRANGE(draw) {
    const { values, key, value, random } = draw;
    const [at, blocks] = [random.int(1 + Math.min(value.length, MAX_BLOCKS)), drawBlocks(draw, 2)];
    values[key] = value.slice(0, at) + blocks + value.slice(at + blocks.length);
    return [["SETRANGE", key, at * BLOCK_BYTES, blocks], values[key].length * BLOCK_BYTES];
  },
  GETRANGE({ key, value, random }) {
    const at = random.int(1 + value.length);
    return [["GETRANGE", key, at * BLOCK_BYTES, (at + 2) * BLOCK_BYTES - 1], value.slice(at, at + 2)];
  },
};
