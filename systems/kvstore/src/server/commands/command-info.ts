/**
 * A command's entry in COMMAND INFO. Most of it follows from the definition that the server itself goes by. The tables
 * add what only clients use. There, a subcommand without a row has that of its command.
 */
import { type Reply, ReplySet } from "../../reply.ts";
import { categoriesOf } from "../acl/categories.ts";
import { byName } from "../by-name.ts";
import { type Args, fullNameOf, hasFlag, keyword, subcommandOf } from "../command.ts";
import { needsRoom } from "../eviction/commands.ts";
import { type Command, isAllowedInScripts } from "../session/command.ts";
import { flagSet, keySpecsOf } from "./key-specs.ts";

const NEEDS_NO_DATA = ["loading", "stale"];

const LISTED_FLAGS = byName<readonly string[]>([
  [
    NEEDS_NO_DATA,
    `acl client command config latency slowlog echo info lastsave monitor role select time readonly readwrite
    cluster|shards cluster|slots exec pubsub publish spublish
    subscribe psubscribe ssubscribe unsubscribe punsubscribe sunsubscribe`,
  ],
  [[...NEEDS_NO_DATA, "allow_busy"], "auth hello quit reset multi discard watch unwatch client|capa"],
  [["stale"], "cluster failover script|load"],
  [["stale", "no_mandatory_keys"], "eval evalsha fcall eval_ro evalsha_ro fcall_ro"],
]);

const RANDOM = "nondeterministic_output";
const UNORDERED = "nondeterministic_output_order";

/** To which members a cluster client sends the command, and how it joins their replies. */
const policies = (request: string, response?: string): string[] => [
  `request_policy:${request}`,
  ...(response ? [`response_policy:${response}`] : []),
];

const TIPS = byName<readonly string[]>([
  [
    [RANDOM],
    `dump object ttl pttl hrandfield srandmember zrandmember spop hscan sscan zscan lastsave time
    xadd xautoclaim xclaim xpending xtrim xinfo|consumers client|info client|list
    cluster|bumpepoch cluster|count-failure-reports cluster|getkeysinslot cluster|info cluster|links cluster|myshardid
    cluster|nodes cluster|replicas cluster|shards cluster|slaves cluster|slots`,
  ],
  [[UNORDERED], "hgetall hkeys hvals sdiff sinter smembers sunion command function|list module|list"],
  [[], "command|count command|getkeys command|getkeysandflags"],
  [policies("multi_shard"), "mget"],
  [policies("multi_shard", "agg_sum"), "del exists touch unlink"],
  [policies("multi_shard", "all_succeeded"), "mset msetex"],
  [policies("all_shards", "agg_sum"), "dbsize"],
  [policies("all_shards", "agg_min"), "wait waitaof"],
  [policies("all_shards", "agg_logical_and"), "script|exists"],
  [policies("all_shards", "one_succeeded"), "function|kill script|kill"],
  [policies("all_shards", "all_succeeded"), "ping flushall flushdb"],
  [policies("all_shards", "all_succeeded"), "function|delete function|flush function|load function|restore"],
  [[...policies("all_shards"), UNORDERED], "keys"],
  [[RANDOM, ...policies("all_shards", "special")], "info randomkey function|stats"],
  [[RANDOM, ...policies("special", "special")], "scan"],
  [
    policies("all_nodes", "all_succeeded"),
    `acl|deluser acl|save acl|setuser client|setinfo client|setname config|resetstat config|rewrite config|set
    script|flush script|load slowlog|reset`,
  ],
  [policies("all_nodes", "agg_sum"), "latency|reset"],
  [[RANDOM, ...policies("all_nodes", "special")], "latency"],
  [[RANDOM, ...policies("all_nodes", "agg_sum")], "slowlog|len"],
  [[RANDOM, ...policies("all_nodes")], "slowlog|get"],
]);

const rowOf = (table: typeof TIPS, command: Command, args: Args): readonly string[] =>
  table.get(fullNameOf(command, args)) ?? table.get(command.name) ?? [];

/** In Redis' order. */
function flagsOf(command: Command, args: Args): readonly string[] {
  const listed = rowOf(LISTED_FLAGS, command, args);
  const isLua = listed.includes("no_mandatory_keys");
  const flags = {
    write: command.kind === "write" || hasFlag(command, "write", args),
    readonly:
      command.kind === "read" || hasFlag(command, "readonly", args) || (isLua && !hasFlag(command, "may-replicate")),
    denyoom: needsRoom(command, args),
    admin: hasFlag(command, "admin", args),
    pubsub: hasFlag(command, "pubsub", args),
    noscript: !isAllowedInScripts(command),
    blocking: hasFlag(command, "blocking", args),
    loading: listed.includes("loading"),
    stale: listed.includes("stale"),
    fast: hasFlag(command, "fast", args),
    no_auth: hasFlag(command, "no-auth"),
    no_mandatory_keys: isLua,
    movablekeys: command.keysIn !== undefined,
    allow_busy: listed.includes("allow_busy") || hasFlag(command, "allow-busy", args),
  };
  return Object.entries(flags).flatMap(([flag, isSet]) => (isSet ? flag : []));
}

export const mayHaveNoKeys = (command: Command): boolean =>
  rowOf(LISTED_FLAGS, command, []).includes("no_mandatory_keys");

/** Whether this is HELP, or a command such as OBJECT without its subcommand. */
export const isOnlyContainer = ({ subcommands, arity }: Command, [word]: Args): boolean =>
  subcommands !== undefined && (word ? keyword(word) === "HELP" : arity < -1);

/** `args` are empty, or name a subcommand. */
export function describeCommand(command: Command, args: Args): Reply {
  const name = fullNameOf(command, args);
  const isBare = isOnlyContainer(command, args);
  const words = args.length > 0 ? [] : Object.keys(command.subcommands ?? {});
  return [
    name,
    (subcommandOf(command, args) ?? command).arity,
    flagSet(isBare ? (args.length > 0 ? NEEDS_NO_DATA : []) : flagsOf(command, args)),
    ...((isBare ? undefined : (command.keys ?? command.channels)) ?? [0, 0, 0]),
    flagSet(categoriesOf(command, name).map((category) => `@${category}`)),
    new ReplySet(isBare ? [] : rowOf(TIPS, command, args)),
    new ReplySet(isBare ? [] : keySpecsOf(command, args)),
    words.length > 0 ? words.map((word) => describeCommand(command, [Buffer.from(word)])) : new ReplySet([]),
  ];
}
