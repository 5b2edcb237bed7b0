/**
 * The type system of Miniscript: which expressions fit together. The rules below are the tables of BIP 379, with its
 * letters, and x, y and z for a fragment's first, second and third argument.
 */
import type { Fragment } from "./fragments.ts";

/**
 * Types: B pushes a value, V verifies, K pushes a key, W works below the top of the stack.
 * Stack: z consumes no item, o exactly one, n needs a non-zero top item, u pushes exactly 1 when satisfied.
 * Dissatisfaction: d is always possible, e is unique, f needs a signature.
 * Satisfaction: s needs a signature, m is non-malleable. x means that the last opcode has no VERIFY form.
 * Timelocks: g relative time, h relative height, i absolute time, j absolute height, k no mix of times and heights.
 */
const LETTERS = "BVKWzonduefsmxghijk";

/** A set of letters, as a bit mask: bit i stands for `LETTERS[i]`. */
export type Properties = number;

const maskCache = new Map<string, Properties>();

/** The set of these letters. */
function maskOf(letters: string): Properties {
  const cached = maskCache.get(letters);
  if (cached !== undefined) return cached;
  const mask = [...letters].reduce((all, letter) => all | (1 << LETTERS.indexOf(letter)), 0);
  maskCache.set(letters, mask);
  return mask;
}

export const has = (all: Properties, letters: string): boolean => (all & maskOf(letters)) === maskOf(letters);
/** Keeps only these letters of a set. */
const only = (all: Properties, letters: string): Properties => all & maskOf(letters);
/** These letters if the condition holds, otherwise none. */
const when = (condition: boolean, letters: Properties | string): Properties => {
  if (!condition) return 0;
  return typeof letters === "string" ? maskOf(letters) : letters;
};

/** Whether `x` and `y` together don't need both a height and a time in the same kind of timelock. */
const hasNoTimelockMix = (x: Properties, y: Properties): boolean =>
  !["gh", "hg", "ij", "ji"].some(([one = "", other = ""]) => has(x, one) && has(y, other));

const TIMELOCKS = "ghij";
const TIMELOCKS_AND_K = "ghijk";
const LOCK_TYPE_FLAG = 2 ** 22;
const LOCK_TIME_THRESHOLD = 500_000_000;

interface PropertyInputs {
  readonly subs: readonly Properties[];
  readonly number: number;
  readonly isTapscript: boolean;
}

/** `x`, `y` and `z` are the properties of the first three subexpressions. */
interface SubProperties extends PropertyInputs {
  readonly x: Properties;
  readonly y: Properties;
  readonly z: Properties;
}

const always = (letters: string) => (): Properties => maskOf(letters);
const hashLock = always("Bonudmk");

const PROPERTIES: Readonly<Record<Fragment, (given: SubProperties) => Properties>> = {
  0: always("Bzudemsxk"),
  1: always("Bzufmxk"),
  pk_k: always("Konudemsxk"),
  pk_h: always("Knudemsxk"),
  older: ({ number }) => maskOf("Bzfmxk") | maskOf((number & LOCK_TYPE_FLAG) !== 0 ? "g" : "h"),
  after: ({ number }) => maskOf("Bzfmxk") | maskOf(number >= LOCK_TIME_THRESHOLD ? "i" : "j"),
  sha256: hashLock,
  hash256: hashLock,
  ripemd160: hashLock,
  hash160: hashLock,
  multi: always("Bnudemsk"),
  multi_a: always("Budemsk"),
  a: ({ x }) => when(has(x, "B"), "W") | only(x, `${TIMELOCKS_AND_K}udfems`) | maskOf("x"),
  s: ({ x }) => when(has(x, "Bo"), "W") | only(x, `${TIMELOCKS_AND_K}udfemsx`),
  c: ({ x }) => when(has(x, "K"), "B") | only(x, `${TIMELOCKS_AND_K}ondfem`) | maskOf("us"),
  d: ({ x, isTapscript }) =>
    when(has(x, "Vz"), "B") |
    when(has(x, "z"), "o") |
    when(has(x, "f"), "e") |
    only(x, `${TIMELOCKS_AND_K}ms`) |
    when(isTapscript, "u") |
    maskOf("ndx"),
  v: ({ x }) => when(has(x, "B"), "V") | only(x, `${TIMELOCKS_AND_K}zonms`) | maskOf("fx"),
  j: ({ x }) => when(has(x, "Bn"), "B") | when(has(x, "f"), "e") | only(x, `${TIMELOCKS_AND_K}oums`) | maskOf("ndx"),
  n: ({ x }) => only(x, `${TIMELOCKS_AND_K}Bzondfems`) | maskOf("ux"),
  and_v: ({ x, y }) =>
    when(has(x, "V"), only(y, "KVB")) |
    andInputProperties(x, y) |
    only(x & y, "dmz") |
    only(x | y, "s") |
    when(has(y, "f") || has(x, "s"), "f") |
    only(y, "ux") |
    andTimelocks(x, y),
  and_b: ({ x, y }) =>
    when(has(y, "W"), only(x, "B")) |
    andInputProperties(x, y) |
    when(has(x & y, "s"), only(x & y, "e")) |
    only(x & y, "dzm") |
    when(has(x & y, "f") || has(x, "sf") || has(y, "sf"), "f") |
    only(x | y, "s") |
    maskOf("ux") |
    andTimelocks(x, y),
  or_b: ({ x, y }) =>
    when(has(x, "Bd") && has(y, "Wd"), "B") |
    when(has(x | y, "z"), only(x | y, "o")) |
    when(has(x | y, "s") && has(x & y, "e"), only(x & y, "m")) |
    only(x & y, "zse") |
    maskOf("dux") |
    orTimelocks(x, y),
  or_c: ({ x, y }) => when(has(x, "Bdu"), only(y, "V")) | maskOf("fx") | orCOrDProperties(x, y),
  or_d: ({ x, y }) => when(has(x, "Bdu"), only(y, "B")) | only(y, "ufde") | maskOf("x") | orCOrDProperties(x, y),
  or_i: ({ x, y }) =>
    only(x & y, "VBKufs") |
    when(has(x & y, "z"), "o") |
    when(has(x | y, "f"), only(x | y, "e")) |
    when(has(x | y, "s"), only(x & y, "m")) |
    only(x | y, "d") |
    maskOf("x") |
    orTimelocks(x, y),
  andor: ({ x, y, z }) =>
    when(has(x, "Bdu"), only(y & z, "BKV")) |
    only(x & y & z, "z") |
    when(has(x | (y & z), "z"), only(x | (y & z), "o")) |
    only(y & z, "u") |
    when(has(x, "s") || has(y, "f"), only(z, "fe")) |
    only(z, "d") |
    when(has(x, "e") && has(x | y | z, "s"), only(x & y & z, "m")) |
    only(z & (x | y), "s") |
    maskOf("x") |
    only(x | y | z, TIMELOCKS) |
    when(has(x & y & z, "k") && hasNoTimelockMix(x, y), "k"),
  thresh: ({ subs, number }) => thresholdProperties(subs, number),
};

/** The properties of an expression. 0 if its parts don't fit. */
export function propertiesOf(name: Fragment, parts: PropertyInputs): Properties {
  const [x = 0, y = 0, z = 0] = parts.subs;
  return PROPERTIES[name]({ ...parts, x, y, z });
}

const andInputProperties = (x: Properties, y: Properties): Properties =>
  only(x, "n") | when(has(x, "z"), only(y, "n")) | when(has(x | y, "z"), only(x | y, "o"));

const andTimelocks = (x: Properties, y: Properties): Properties =>
  only(x | y, TIMELOCKS) | when(has(x & y, "k") && hasNoTimelockMix(x, y), "k");

const orTimelocks = (x: Properties, y: Properties): Properties => only(x | y, TIMELOCKS) | only(x & y, "k");

const orCOrDProperties = (x: Properties, y: Properties): Properties =>
  when(has(y, "z"), only(x, "o")) |
  when(has(x, "e") && has(x | y, "s"), only(x & y, "m")) |
  only(x & y, "zs") |
  orTimelocks(x, y);

function thresholdProperties(subs: readonly Properties[], needed: number): Properties {
  if (!subs.every((sub, at) => has(sub, at === 0 ? "Bdu" : "Wdu"))) return 0;
  const signed = subs.filter((sub) => has(sub, "s")).length;
  const unsigned = subs.length - signed;
  const allE = subs.every((sub) => has(sub, "e"));
  const items = subs.reduce((sum, sub) => sum + (has(sub, "z") ? 0 : has(sub, "o") ? 1 : 2), 0);
  const timelocks = subs.reduce(
    (all, sub) =>
      only(all | sub, TIMELOCKS) | when(has(all & sub, "k") && (needed <= 1 || hasNoTimelockMix(all, sub)), "k"),
    maskOf("k"),
  );
  return (
    maskOf("Bdu") |
    when(items === 0, "z") |
    when(items === 1, "o") |
    when(allE && unsigned === 0, "e") |
    when(allE && subs.every((sub) => has(sub, "m")) && unsigned <= needed, "m") |
    when(unsigned < needed, "s") |
    timelocks
  );
}
