/** Implements the commands that change lists (stored by list.ts). `LIST_EDITS` maps their names to the functions. */
import { NULL_ARRAY, OK, type Reply, ReplyError, SYNTAX_ERROR } from "../../reply.ts";
import { clearDestination, type Edit } from "../edit.ts";
import type { Keyspace } from "../keyspace.ts";
import {
  type Args,
  at,
  count,
  countedKeys,
  countOption,
  indexRangeWithin,
  integer,
  keyword,
  refusal,
} from "./arguments.ts";
import { collectBounded, upTo } from "./bounds.ts";
import { List } from "./list.ts";

type Side = "LEFT" | "RIGHT";

function sideOf(word: Buffer | undefined): Side {
  const side = keyword(word);
  if (side !== "LEFT" && side !== "RIGHT") throw refusal(SYNTAX_ERROR);
  return side;
}

const push =
  (side: Side, needsList = false): Edit =>
  (space, [key, ...items]) => {
    const list = new List(space, key as Buffer);
    if (needsList && list.size === 0) return 0;
    if (side === "LEFT") list.insert(0, items.reverse());
    else list.insert(list.size, items);
    list.save();
    return list.size;
  };

/** Removes up to `number` items from one end and returns them, the outermost first. */
function popItems(list: List, side: Side, number: number): Buffer[] {
  const popCount = Math.min(number, list.size);
  const index = side === "LEFT" ? 0 : list.size - popCount;
  const items =
    popCount === 1
      ? [list.at(index)]
      : collectBounded(upTo(popCount, list.from(side === "LEFT" ? 0 : list.size - 1, side === "RIGHT")));
  list.remove(index, popCount);
  return items;
}

const pop =
  (side: Side): Edit =>
  (space, [key, number]) => {
    const popCount = number === undefined ? 1 : count(number);
    const list = new List(space, key as Buffer);
    if (list.size === 0) return number === undefined ? null : NULL_ARRAY;
    const items = popItems(list, side, popCount);
    if (items.length > 0) list.save();
    return number === undefined ? (items[0] as Buffer) : items;
  };

/** LMPOP numkeys key [key ...] LEFT|RIGHT [COUNT count] */
const popFirst: Edit = (space, args) => {
  const [keys, [word, ...options]] = countedKeys(args);
  const side = sideOf(word);
  const popCount = countOption(options);
  for (const key of keys) {
    const list = new List(space, key);
    if (list.size === 0) continue;
    const items = popItems(list, side, popCount);
    list.save();
    return [key, items];
  }
  return NULL_ARRAY;
};

function move(space: Keyspace, from: Buffer, to: Buffer, [source, target]: readonly [Side, Side]): Reply {
  const list = new List(space, from);
  if (list.size === 0) return null;
  // Use the same list when both keys are equal: a list that was removed in between would lose its expiry.
  const other = from.equals(to) ? list : new List(space, to);
  const items = popItems(list, source, 1);
  other.insert(target === "LEFT" ? 0 : other.size, items);
  other.save();
  if (other !== list) list.save();
  return items[0] as Buffer;
}

const set: Edit = (space, args) => {
  const list = new List(space, at(args, 0));
  if (list.size === 0) return new ReplyError("ERR no such key");
  const index = integer(args[1]);
  const position = index < 0 ? list.size + index : index;
  if (position < 0 || position >= list.size) return new ReplyError("ERR index out of range");
  list.replace(position, at(args, 2));
  list.save();
  return OK;
};

/** Arguments: key, BEFORE or AFTER, the item beside which the new one is put, the new item. */
const insert: Edit = (space, args) => {
  const offset = { BEFORE: 0, AFTER: 1 }[keyword(args[1])];
  if (offset === undefined) return SYNTAX_ERROR;
  const list = new List(space, at(args, 0));
  if (list.size === 0) return 0;
  const [index] = list.indexesOf(at(args, 2), 1, false);
  if (index === undefined) return -1;
  list.insert(index + offset, [at(args, 3)]);
  list.save();
  return list.size;
};

/** When more than one in this many items is removed, rewriting the others is cheaper. */
const REWRITE_RATIO = 64;

const remove: Edit = (space, args) => {
  const number = integer(args[1]);
  const list = new List(space, at(args, 0));
  const indexes = list.indexesOf(at(args, 2), Math.abs(number) || Number.POSITIVE_INFINITY, number < 0);
  if (indexes.length === 0) return 0;
  const isOneSplice = list.isPacked && indexes.length === 1;
  if (!isOneSplice && indexes.length * REWRITE_RATIO > list.size) {
    const removedIndexes = new Set(indexes);
    const kept = [...list.from(0)].filter((_, index) => !removedIndexes.has(index));
    list.remove(0, list.size);
    list.insert(0, kept);
  } else for (const index of indexes.sort((a, b) => b - a)) list.remove(index);
  list.save();
  return indexes.length;
};

const trim: Edit = (space, args) => {
  const [first, last] = [integer(args[1]), integer(args[2])];
  const list = new List(space, at(args, 0));
  if (list.size === 0) return OK;
  const [from, to] = indexRangeWithin(list.size, first, last);
  if (to - from === list.size) return OK;
  list.remove(to, list.size - to);
  list.remove(0, from);
  list.save();
  return OK;
};

/** Replaces whatever is at `key` by the items. */
export function storeList(space: Keyspace, key: Buffer, items: readonly Buffer[]): Reply {
  clearDestination(space, key, items.length);
  const list = new List(space, key);
  list.insert(0, items);
  list.save();
  return items.length;
}

const betweenLists: Edit = (space, args: Args) =>
  move(space, at(args, 0), at(args, 1), [sideOf(args[2]), sideOf(args[3])]);

export const LIST_EDITS = {
  lpush: push("LEFT"),
  rpush: push("RIGHT"),
  lpushx: push("LEFT", true),
  rpushx: push("RIGHT", true),
  lpop: pop("LEFT"),
  rpop: pop("RIGHT"),
  lmpop: popFirst,
  lmove: betweenLists,
  rpoplpush: (space, args) => move(space, at(args, 0), at(args, 1), ["RIGHT", "LEFT"]),
  lset: set,
  linsert: insert,
  lrem: remove,
  ltrim: trim,
} as const satisfies Record<string, Edit>;
