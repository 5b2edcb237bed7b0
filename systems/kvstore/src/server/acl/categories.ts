/** Redis' ACL categories, such as `@read`. They are derived from each command's kind, group and flags. */

import type { CommandSpec } from "../command.ts";
import type { Flag, Group } from "../command-flags.ts";

/** In Redis' order. */
export const CATEGORIES: readonly string[] = [
  ...["keyspace", "read", "write", "set", "sortedset", "list", "hash", "string", "bitmap", "hyperloglog", "geo"],
  ...["stream", "pubsub", "admin", "fast", "slow", "blocking", "dangerous", "connection", "transaction", "scripting"],
];

/** Other groups have the category of their own name, if there is one. */
const BY_GROUP: Partial<Record<Group, readonly string[]>> = {
  generic: ["keyspace"],
  "sorted-set": ["sortedset"],
  transactions: ["transaction"],
  pubsub: [],
};

/** Other flags give the category of their own name, if there is one. */
const BY_FLAG: Partial<Record<Flag, readonly string[]>> = { readonly: ["read"], admin: ["admin", "dangerous"] };

/** `name` is the command's, or that of one of its subcommands: `config|get`. */
export function categoriesOf({ kind, group, arity, flags = [], subcommands }: CommandSpec, name: string): string[] {
  const word = name.split("|")[1]?.toUpperCase();
  const subcommand = word === undefined ? undefined : subcommands?.[word];
  const allFlags = [...flags, ...(subcommand?.flags ?? [])];
  const isOnlyContainer = subcommands !== undefined && !subcommand && arity < -1;
  const found = [
    ...(isOnlyContainer || word === "HELP" ? [] : [kind]),
    ...(isOnlyContainer || !group ? [] : (BY_GROUP[group] ?? [group])),
    ...allFlags.flatMap((flag) => BY_FLAG[flag] ?? [flag.replace("@", "")]),
    ...(allFlags.includes("fast") ? [] : ["slow"]),
  ];
  return CATEGORIES.filter((category) => found.includes(category));
}
