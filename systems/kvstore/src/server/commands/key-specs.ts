/** Key specifications, by which clients find a command's keys: https://redis.io/docs/latest/develop/reference/key-specs/ */
import { type Reply, ReplyMap, ReplySet, SimpleString } from "../../reply.ts";
import { byName } from "../by-name.ts";
import type { Args, CommandSpec } from "../command.ts";
import { declaredKeyFlags, hasVariableFlags } from "../key-flags.ts";

export const flagSet = (flags: readonly string[]): ReplySet =>
  new ReplySet(flags.map((flag) => new SimpleString(flag)));

const mapOf = (fields: Record<string, Reply>): Reply => new ReplyMap(Object.entries(fields));
const step = (type: string, spec: Record<string, Reply> = {}): Reply => mapOf({ type, spec: mapOf(spec) });

interface Search {
  readonly begin_search: Reply;
  readonly find_keys: Reply;
}

/** As a command's `keys`. */
const range = (index: number, last = index, keystep = 1): Search => ({
  begin_search: step("index", { index }),
  find_keys: step("range", { lastkey: last < 0 ? last : last - index, keystep, limit: 0 }),
});

/** `index` is the position of `numkeys`. */
const counted = (index: number, keystep = 1): Search => ({
  begin_search: step("index", { index }),
  find_keys: step("keynum", { keynumidx: 0, firstkey: 1, keystep }),
});

const after = (keyword: string, startfrom: number, lastkey = 0, limit = 0): Search => ({
  begin_search: step("keyword", { keyword, startfrom }),
  find_keys: step("range", { lastkey, keystep: 1, limit }),
});

/** The client must ask COMMAND GETKEYS. */
const UNKNOWN: Search = { begin_search: step("unknown"), find_keys: step("unknown") };

/** For the commands with `keysIn`. Those of the others follow from `keys`. */
const MOVABLE = byName<readonly Search[]>([
  [[counted(1)], "sintercard zdiff zinter zintercard zunion lmpop zmpop"],
  [[counted(1, 2)], "msetex"],
  [[counted(2)], "eval evalsha fcall eval_ro evalsha_ro fcall_ro blmpop bzmpop"],
  [[range(1), counted(2)], "zdiffstore zinterstore zunionstore"],
  [[after("STREAMS", 1, -1, 2)], "xread"],
  [[after("STREAMS", 4, -1, 2)], "xreadgroup"],
  [[range(1), after("STORE", 6), after("STOREDIST", 6)], "georadius"],
  [[range(1), after("STORE", 5), after("STOREDIST", 5)], "georadiusbymember"],
  [[range(1), UNKNOWN], "sort_ro"],
  [[range(1), UNKNOWN, UNKNOWN], "sort"],
]);

function searchesOf({ name, keys, keysIn }: CommandSpec, isFirstDifferent: boolean): readonly Search[] {
  if (keysIn) return MOVABLE.get(name) ?? [UNKNOWN];
  if (!keys) return [];
  return isFirstDifferent ? [range(keys[0]), range(keys[0] + 1, keys[1])] : [range(...keys)];
}

/** `args` only name the subcommand. */
export function keySpecsOf(command: CommandSpec, args: Args): readonly Reply[] {
  if (command.channels) return [mapOf({ flags: flagSet(["not_key"]), ...range(...command.channels) })];
  const [first, others = first] = declaredKeyFlags(command, args);
  const variable = hasVariableFlags(command) ? ["variable_flags"] : [];
  // The keys that SORT finds by patterns are read like its first one.
  const othersFrom = command.readsPatterns ? 2 : 1;
  return searchesOf(command, first !== others).map((search, i) =>
    mapOf({ flags: flagSet([...(i < othersFrom ? first : others), ...variable]), ...search }),
  );
}
