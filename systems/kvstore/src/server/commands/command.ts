/** COMMAND: describes the commands to clients, proxies and redis-cli's hints. */

import { type Reply, ReplyError, ReplyMap, SYNTAX_ERROR } from "../../reply.ts";
import { categoriesOf } from "../acl/categories.ts";
import { type Args, hasArity, keyword, subcommandOf } from "../command.ts";
import { encoded } from "../encoded-reply.ts";
import { compileGlob } from "../glob.ts";
import { keyFlagsOf } from "../key-flags.ts";
import { keysOf } from "../keys-of.ts";
import type { Command, SessionCommand } from "../session/command.ts";
import type { Session } from "../session/session.ts";
import { describeCommand, isOnlyContainer, mayHaveNoKeys } from "./command-info.ts";
import { container, withFewArguments } from "./container.ts";
import { flagSet } from "./key-specs.ts";

type GetCommands = () => readonly Command[];

/** `all` returns the command table, of which this command is itself a part. */
export function commandCommand(all: GetCommands): SessionCommand {
  const { subcommands, run } = container("command", {
    COUNT: { arity: 2, run: () => all().length },
    LIST: { arity: -2, run: (_: Session, args: Args) => list(all(), args) },
    INFO: { arity: -2, run: withFewArguments((_: Session, [, ...names]) => info(all(), names)) },
    GETKEYS: { arity: -3, run: (_: Session, args: Args) => keysAmong(all(), args.slice(1), keysOf) },
    GETKEYSANDFLAGS: { arity: -3, run: (_: Session, args: Args) => keysAmong(all(), args.slice(1), keysWithFlags) },
    DOCS: { arity: -2, run: withFewArguments((_: Session, [, ...names]) => docs(all(), names)) },
  });
  /** By version of RESP. Many clients ask for the whole table each time they connect. */
  const encodedTables: Reply[] = [];
  return {
    kind: "session",
    name: "command",
    arity: -1,
    summary: "Tells about commands.",
    subcommands,
    run: (session, args) => {
      if (args.length > 0) return run(session, args);
      // In a transaction, a later HELLO may still change the protocol.
      if (session.transaction.isExecuting) return info(all(), []);
      const { respVersion } = session;
      encodedTables[respVersion] ??= encoded(info(all(), []), respVersion);
      return encodedTables[respVersion];
    },
  };
}

/** The subcommands as commands of their own, named like `config|get`. */
const subcommandsOf = (command: Command): readonly Command[] =>
  command.name.includes("|")
    ? []
    : Object.entries(command.subcommands ?? {}).map(([word, { arity }]) => ({
        ...command,
        name: `${command.name}|${word.toLowerCase()}`,
        arity,
      }));

function find(commands: readonly Command[], name: Buffer): Command | undefined {
  const fullName = name.toString("latin1").toLowerCase();
  const [parent] = fullName.split("|");
  const command = commands.find((candidate) => candidate.name === parent);
  if (!command || parent === fullName) return command;
  return subcommandsOf(command).find((candidate) => candidate.name === fullName);
}

/** COMMAND LIST [FILTERBY PATTERN glob | ACLCAT category | MODULE name]. There are no modules to find. */
function list(commands: readonly Command[], [, filter, kind, value, ...more]: Args): Reply {
  const all = commands.flatMap((command) => [command, ...subcommandsOf(command)]);
  const names = all.map(({ name }) => name);
  if (!filter) return names;
  if (keyword(filter) !== "FILTERBY" || !value || more.length > 0) return SYNTAX_ERROR;
  if (keyword(kind) === "PATTERN") {
    const glob = compileGlob(value.toString("latin1").toLowerCase());
    return names.filter((name) => glob.matches(name));
  }
  if (keyword(kind) === "ACLCAT") {
    const category = value.toString("latin1").toLowerCase();
    return all.filter((command) => categoriesOf(command, command.name).includes(category)).map(({ name }) => name);
  }
  return keyword(kind) === "MODULE" ? [] : SYNTAX_ERROR;
}

/** COMMAND GETKEYS name arg ...: for proxies that must know a command's keys. */
function keysAmong(commands: readonly Command[], [name, ...args]: Args, describe: typeof keysWithFlags): Reply {
  const lowerName = String(name).toLowerCase();
  const found = commands.find((candidate) => candidate.name === lowerName);
  const called = found?.subcommands && args.length > 0 ? subcommandOf(found, args) : found;
  if (!found || !called) return new ReplyError("ERR Invalid command specified");
  if ((!found.keys && !found.keysIn) || isOnlyContainer(found, args))
    return new ReplyError("ERR The command has no key arguments");
  if (!hasArity(called, args.length + 1))
    return new ReplyError("ERR Invalid number of arguments specified for command");
  const keys = describe(found, args);
  return keys.length > 0 || mayHaveNoKeys(found) ? keys : new ReplyError("ERR Invalid arguments specified for command");
}

function keysWithFlags(command: Command, args: Args): readonly Reply[] {
  const [first, others = first] = keyFlagsOf(command, args);
  const [ofFirst, ofOthers] = [flagSet(first), flagSet(others)];
  return keysOf(command, args).map((key, i) => [key, i === 0 ? ofFirst : ofOthers]);
}

/** Describes the named commands in the order of the names, with null for unknown ones. Without names, all. */
function info(commands: readonly Command[], names: Args): Reply {
  if (names.length === 0) return commands.map(infoOf);
  return names.map((name) => infoOf(find(commands, name)));
}

const DESCRIPTIONS = new Map<string, Reply>();

function infoOf(command: Command | undefined): Reply {
  if (!command) return null;
  if (!DESCRIPTIONS.has(command.name)) DESCRIPTIONS.set(command.name, describe(command));
  return DESCRIPTIONS.get(command.name) ?? null;
}

function describe(command: Command): Reply {
  const [name = "", word] = command.name.split("|");
  return describeCommand({ ...command, name }, word ? [Buffer.from(word)] : []);
}

function docs(commands: readonly Command[], names: Args): Reply {
  const found = names.length === 0 ? commands : names.map((name) => find(commands, name));
  return new ReplyMap(found.flatMap((command) => (command ? [[command.name, doc(command)] as const] : [])));
}

function doc(command: Command): Reply {
  const subcommands = subcommandsOf(command);
  return new ReplyMap([
    ["summary", command.summary],
    ["since", "0.1.0"],
    ["group", command.group ?? "server"],
    ...(subcommands.length > 0 ? [["subcommands", docs(subcommands, [])] as const] : []),
  ]);
}
