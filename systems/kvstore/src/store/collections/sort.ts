/** SORT: orders the members of a list, a set or a sorted set by their own values, or by those of other keys. */

import { compareBytes, EMPTY } from "../../buffers.ts";
import { WRONG_TYPE } from "../../errors.ts";
import type { Reply } from "../../reply.ts";
import type { Edit } from "../edit.ts";
import type { ReadableKeyspace } from "../keyspace.ts";
import { chargeSteps, meteredCompare } from "../meter.ts";
import { type Args, at, integer, readOptions, refusal } from "./arguments.ts";
import { checkMemberCount, collectBounded } from "./bounds.ts";
import { readHash } from "./hash-reader.ts";
import { typeOf } from "./head.ts";
import { readList } from "./list.ts";
import { storeList } from "./lists.ts";
import { readMembers } from "./members.ts";
import { parseBound, parseDecimal } from "./scores.ts";
import { readSortedSet, scoredIn } from "./sorted.ts";
import { isString, stringIn } from "./strings.ts";

interface Options {
  by: Buffer | undefined;
  target: Buffer | undefined;
  isAlphabetic: boolean;
  isReverse: boolean;
  offset: number;
  limit: number;
  readonly gets: Buffer[];
}

function optionsOf(words: Args, mayStore: boolean): Options {
  const options: Options = {
    ...{ by: undefined, target: undefined, isAlphabetic: false, isReverse: false },
    ...{ offset: 0, limit: -1, gets: [] },
  };
  readOptions(words, {
    ASC: [0, () => (options.isReverse = false)],
    DESC: [0, () => (options.isReverse = true)],
    ALPHA: [0, () => (options.isAlphabetic = true)],
    LIMIT: [2, (from, many) => ([options.offset, options.limit] = [integer(from), integer(many)])],
    BY: [1, (pattern) => (options.by = pattern)],
    GET: [1, (pattern) => options.gets.push(pattern as Buffer)],
    ...(mayStore && { STORE: [1, (key: Buffer) => (options.target = key)] as const }),
  });
  return options;
}

/** The members in the order in which the collection stores them. */
function itemsAt(space: ReadableKeyspace, key: Buffer): Buffer[] {
  const stored = space.get(key);
  const type = stored ? typeOf(stored) : "list";
  if (type === "list") return boundedList(readList(space, key));
  if (type === "zset") return boundedList(readSortedSet(space, key)).map((item) => scoredIn(item).name);
  if (type !== "set") throw WRONG_TYPE;
  const members = readMembers(space, key, "set");
  checkMemberCount(members.size);
  return [...members.all()].map(([name]) => name);
}

function boundedList(items: { readonly size: number; from(index: number): Iterable<Buffer> }): Buffer[] {
  checkMemberCount(items.size);
  return [...items.from(0)];
}

/**
 * The value of the key that results when `*` in the pattern is replaced by the member. After `->` comes a field of that
 * hash. `#` is the member itself.
 */
function lookUpByPattern(space: ReadableKeyspace, pattern: Buffer, member: Buffer): Buffer | undefined {
  if (pattern.equals(Buffer.from("#"))) return member;
  const star = pattern.indexOf("*");
  if (star < 0) return undefined;
  const arrow = pattern.indexOf("->", star + 1);
  const hasField = arrow >= 0 && arrow + 2 < pattern.length;
  const end = hasField ? arrow : pattern.length;
  const key = Buffer.concat([pattern.subarray(0, star), member, pattern.subarray(star + 1, end)]);
  const stored = space.get(key);
  if (!stored || (hasField ? typeOf(stored) !== "hash" : !isString(stored))) return undefined;
  return hasField ? readHash(space, key).get(pattern.subarray(arrow + 2)) : stringIn(space.parts, stored);
}

interface SortItem {
  readonly member: Buffer;
  readonly text: Buffer | undefined;
  readonly number: number;
}

function sortMembers(
  space: ReadableKeyspace,
  members: readonly Buffer[],
  { by, isAlphabetic, isReverse }: Options,
): Buffer[] {
  chargeSteps(members.length);
  const weighted = members.map((member): SortItem => {
    const text = by ? lookUpByPattern(space, by, member) : member;
    if (isAlphabetic || !text) return { member, text, number: 0 };
    const number = parseDecimal(text) ?? parseBound(text.toString("latin1"));
    if (number === undefined) throw refusal("One or more scores can't be converted into double");
    return { member, text, number };
  });
  const compare = isAlphabetic
    ? (a: SortItem, b: SortItem) =>
        a.text && b.text ? compareBytes(a.text, b.text) : Number(!!a.text) - Number(!!b.text)
    : (a: SortItem, b: SortItem) => a.number - b.number || compareBytes(a.member, b.member);
  return weighted
    .sort(meteredCompare((a, b) => (isReverse ? compare(b, a) : compare(a, b))))
    .map(({ member }) => member);
}

function runSort(space: ReadableKeyspace, key: Buffer, options: Options): (Buffer | null)[] {
  const members = itemsAt(space, key);
  const stored = space.get(key);
  const isSet = stored !== undefined && typeOf(stored) === "set";
  const isUnsorted = options.by !== undefined && !options.by.includes("*");
  let list = members;
  // Sort a set even with a constant BY: what is stored, or seen by a script, must not depend on the set's encoding.
  if (isUnsorted && isSet) list = sortMembers(space, members, { ...options, by: undefined, isAlphabetic: true });
  else if (!isUnsorted) list = sortMembers(space, members, options);
  else if (options.isReverse) list = members.reverse();
  const from = Math.max(0, options.offset);
  const page = list.slice(from, options.limit < 0 ? undefined : from + options.limit);
  if (options.gets.length === 0) return collectBounded(page);
  checkMemberCount(page.length * options.gets.length);
  return collectBounded(
    page.flatMap((member) => options.gets.map((pattern) => lookUpByPattern(space, pattern, member) ?? null)),
  );
}

export const readSortedBy = (space: ReadableKeyspace, [key, ...words]: Args): Reply =>
  runSort(space, key as Buffer, optionsOf(words, false));

export const SORT_EDITS = {
  sort: (space, args) => {
    const options = optionsOf(args.slice(1), true);
    const found = runSort(space, at(args, 0), options);
    if (!options.target) return found;
    const items = found.map((item) => item ?? EMPTY);
    return storeList(space, options.target, items);
  },
} as const satisfies Record<string, Edit>;
