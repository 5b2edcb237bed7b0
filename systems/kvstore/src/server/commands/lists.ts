/** Redis' list commands, such as LPUSH and LRANGE. */
import { type Reply, wrongArity } from "../../reply.ts";
import {
  indexRangeWithin,
  integer,
  integerFrom,
  negatable,
  readOptions,
  refusal,
} from "../../store/collections/arguments.ts";
import { collectBounded, upTo } from "../../store/collections/bounds.ts";
import { readList } from "../../store/collections/list.ts";
import { readSortedBy } from "../../store/collections/sort.ts";
import type { ReadableKeyspace } from "../../store/keyspace.ts";
import { type Args, at, hasWord, keysCounted, readCommand } from "../command.ts";
import { keysOfSort } from "../keys-of.ts";
import type { Command } from "../session/command.ts";
import { edit, readOnlyUnless } from "./edits.ts";

function range(space: ReadableKeyspace, args: Args): Reply {
  const [first, last] = [integer(args[1]), integer(args[2])];
  const list = readList(space, at(args, 0));
  const [from, to] = indexRangeWithin(list.size, first, last);
  return collectBounded(upTo(to - from, list.from(from)));
}

function itemAt(space: ReadableKeyspace, args: Args): Reply {
  const list = readList(space, at(args, 0));
  if (list.size === 0) return null;
  const index = integer(args[1]);
  const position = index < 0 ? list.size + index : index;
  return position < 0 || position >= list.size ? null : list.at(position);
}

const NO_RANK =
  "RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to start from the end of the list";

/** LPOS key element [RANK rank] [COUNT num-matches] [MAXLEN len] */
function findPositions(space: ReadableKeyspace, [key, item, ...words]: Args): Reply {
  let [rank, count, maxLength]: [number, number | undefined, number] = [1, undefined, 0];
  readOptions(words, {
    RANK: [
      1,
      (word) => {
        rank = Number(negatable(word));
        if (rank === 0) throw refusal(NO_RANK);
      },
    ],
    COUNT: [1, (word) => (count = integerFrom(0, word, "COUNT can't be negative"))],
    MAXLEN: [1, (word) => (maxLength = integerFrom(0, word, "MAXLEN can't be negative"))],
  });
  const list = readList(space, key as Buffer);
  const isReverse = rank < 0;
  const indexes: number[] = [];
  let matchesToSkip = Math.abs(rank) - 1;
  const { size } = list;
  const limit = maxLength || size;
  for (const index of list.search(item as Buffer, isReverse, limit)) {
    if ((isReverse ? size - 1 - index : index) >= limit) break;
    if (matchesToSkip-- <= 0) indexes.push(index);
    if (indexes.length >= (count === undefined ? 1 : count || Number.POSITIVE_INFINITY)) break;
  }
  return count === undefined ? (indexes[0] ?? null) : indexes;
}

const push = (name: string, summary: string) => edit({ name, arity: -3, flags: ["fast"], summary });

const pop = (name: string, summary: string) =>
  edit({
    name,
    arity: -2,
    flags: ["fast"],
    freesSpace: "now",
    summary,
    prepare: (args) => (args.length > 2 ? wrongArity(name) : args),
  });

const readsPatterns = (args: Args): boolean => hasWord(args.slice(1), "BY", "GET");

const SORT_RO = readCommand({
  name: "sort_ro",
  arity: -2,
  flags: ["@dangerous", "@set", "@sortedset"],
  readsPatterns,
  keysIn: (args) => args.slice(0, 1),
  summary: "Sorts the members of a value.",
  run: readSortedBy,
});

export const LIST_COMMANDS: readonly Command[] = [
  push("lpush", "Prepends items to a list."),
  push("rpush", "Appends items to a list."),
  push("lpushx", "Prepends items to a list that exists."),
  push("rpushx", "Appends items to a list that exists."),
  pop("lpop", "Removes the first items of a list and returns them."),
  pop("rpop", "Removes the last items of a list and returns them."),
  edit({
    name: "lmpop",
    arity: -4,
    keys: [0, 0, 0],
    keysIn: keysCounted(),
    freesSpace: "now",
    summary: "Removes items from the first list that has some.",
  }),
  edit({ name: "lmove", arity: 5, keys: [1, 2, 1], summary: "Moves an item to another list." }),
  edit({
    name: "rpoplpush",
    arity: 3,
    keys: [1, 2, 1],
    summary: "Moves the last item of a list to the front of another.",
  }),
  edit({ name: "lset", arity: 4, summary: "Replaces an item." }),
  edit({ name: "linsert", arity: 5, summary: "Inserts an item before or after another." }),
  edit({ name: "lrem", arity: 4, freesSpace: "now", summary: "Removes items that equal a value." }),
  edit({ name: "ltrim", arity: 4, freesSpace: "now", summary: "Removes all items outside of a range." }),
  edit({
    name: "sort",
    arity: -2,
    flags: ["@dangerous", "@set", "@sortedset", "touch"],
    readsPatterns,
    keysIn: keysOfSort,
    summary: "Sorts the members of a value, and stores them if wanted.",
    asRead: readOnlyUnless(["STORE"], SORT_RO),
  }),
  SORT_RO,
  readCommand({
    name: "llen",
    arity: 2,
    flags: ["fast"],
    summary: "Counts the items of a list.",
    run: (space, args) => readList(space, at(args, 0)).size,
  }),
  readCommand({ name: "lrange", arity: 4, summary: "Returns a range of items.", run: range }),
  readCommand({ name: "lindex", arity: 3, summary: "Returns the item at an index.", run: itemAt }),
  readCommand({ name: "lpos", arity: -3, summary: "Returns the index of an item.", run: findPositions }),
];
