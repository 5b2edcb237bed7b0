/** FUNCTION and FCALL: libraries of Lua functions. They are part of the data, so they are replicated and backed up. */

import { KvStoreError } from "../../errors.ts";
import { MAX_NODES } from "../../lua/ast.ts";
import { librariesIn, payloadOfLibraries } from "../../rdb/libraries.ts";
import { OK, type Reply, ReplyError, ReplyMap, ReplySet, SimpleString } from "../../reply.ts";
import { orReplyError, refusalOf } from "../../store/apply/operations.ts";
import { refusal } from "../../store/collections/arguments.ts";
import type { Operation } from "../../store/encoding/entry.ts";
import type { MetadataChange } from "../../store/metadata.ts";
import { hashOfText } from "../../store/settings.ts";
import { callCheckOf } from "../cluster/scripts.ts";
import { type Args, asCommandResult, at, type CommandResult, type ExecutionContext, keyword } from "../command.ts";
import { compileGlob } from "../glob.ts";
import { ENGINE, type FunctionLibrary } from "../scripts/function-library.ts";
import { bytesOf, LibrarySet, MAX_LIBRARIES_BYTES, nodesOf } from "../scripts/libraries.ts";
import type { LongScript } from "../scripts/long-script.ts";
import type { Command, PlanCommand, SessionCommand } from "../session/command.ts";
import { runPlanned } from "../session/planned.ts";
import type { Session } from "../session/session.ts";
import { awaitingDeletions, planChanges, runEverywhere, sharedSetting } from "../session/setting-changes.ts";
import { container, type Subcommands } from "./container.ts";
import { luaCommand, type Prepare } from "./lua-command.ts";
import { ScriptCalls } from "./script-calls.ts";
import { countedKeysIn, keysAndArguments, resolver } from "./scripts.ts";

const TOO_MANY_NODES = `all libraries together may have ${MAX_NODES} expressions and statements`;

const NOT_FOUND = new ReplyError("ERR Library not found");
const BAD_PAYLOAD = new ReplyError("ERR failed loading the given functions payload");

type Handler = (session: Session, args: Args, context: ExecutionContext) => Reply | CommandResult;

const librariesOf = ({ server }: Session, { space }: ExecutionContext): LibrarySet => server.libraries.at(space.parts);

/**
 * Whether another shard has brought this very change. Cluster clients send a command to every primary, so each accepts it
 * once, as if the shards had libraries of their own.
 */
function isRepeated(session: Session, context: ExecutionContext, name: string, code?: Buffer): boolean {
  const present = sharedSetting(session, context, { kind: "libraries", name });
  return present?.isCopy === true && present.hash === hashOfText(code);
}

/**
 * Plans the writes that make `libraries` the complete set, within the limits on bytes and syntax-tree nodes. `named` are
 * written even if nothing changes here, since other shards may differ.
 */
function save(
  session: Session,
  context: ExecutionContext,
  libraries: readonly FunctionLibrary[],
  reply: Reply,
  named: readonly { readonly name: string }[] = [],
): CommandResult {
  const current = librariesOf(session, context);
  const { metadata, settings } = session.server;
  const refused = session.transaction.failOn(metadata.refusal());
  if (refused) return { reply: refused, operations: [] };
  // Libraries beyond a limit, from an earlier version or from concurrent loads on two shards, can still be deleted.
  if (bytesOf(libraries) > Math.max(MAX_LIBRARIES_BYTES, bytesOf(current.libraries.values())))
    throw refusal(`all libraries together may have ${MAX_LIBRARIES_BYTES / 1024 / 1024} MiB`);
  if (nodesOf(libraries) > Math.max(MAX_NODES, nodesOf(current.libraries.values()))) throw refusal(TOO_MANY_NODES);
  const after = new Map(libraries.map((library) => [library.name, library]));
  const names = new Set(settings.stored.isShared ? named.map(({ name }) => name) : []);
  for (const name of [...current.libraries.keys(), ...after.keys()])
    if (current.libraries.get(name)?.code !== after.get(name)?.code) names.add(name);
  const changes = [...names].map((name): MetadataChange => [name, after.get(name)?.code]);
  return { reply, ...planChanges(session, context, "libraries", changes) };
}

function replaceAll(session: Session, context: ExecutionContext, libraries: readonly FunctionLibrary[]): CommandResult {
  const result = save(session, context, libraries, OK, libraries);
  return result.reply === OK ? awaitingDeletions(session, context, result, { kind: "libraries" }) : result;
}

/** Adds libraries, replacing those of the same name. Throws if two libraries would define the same function. */
function mergeLibraries(
  current: readonly FunctionLibrary[],
  added: readonly FunctionLibrary[],
): readonly FunctionLibrary[] {
  const replaced = new Set(added.map(({ name }) => name));
  const kept = current.filter(({ name }) => !replaced.has(name));
  const known = new LibrarySet(kept);
  const names = new Set<string>();
  for (const name of added.flatMap(({ functions }) => [...functions.keys()])) {
    if (known.find(name) || names.has(name)) throw refusal(`Function ${name} already exists`);
    names.add(name);
  }
  return [...kept, ...added];
}

const wrongNumber = ([word]: Args): KvStoreError =>
  refusal(`unknown subcommand or wrong number of arguments for '${word}'. Try FUNCTION HELP.`);

/** FUNCTION LOAD [REPLACE] code */
const load: Handler = (session, [, ...words], context) => {
  const options = words.slice(0, -1);
  const unknown = options.find((word) => keyword(word) !== "REPLACE");
  if (unknown) throw refusal(`Unknown option given: ${unknown}`);
  const library = session.server.libraries.compile(words.at(-1) as Buffer);
  const current = librariesOf(session, context);
  if (
    options.length === 0 &&
    current.libraries.has(library.name) &&
    !isRepeated(session, context, library.name, library.code)
  )
    throw refusal(`Library '${library.name}' already exists`);
  return save(session, context, mergeLibraries([...current.libraries.values()], [library]), library.name, [library]);
};

/** FUNCTION LOAD as a part of a restore, where no other libraries can conflict. */
export function libraryToRestore({ server }: Session, args: Args): Operation | ReplyError {
  return orReplyError(() => {
    // A backup must come back whole, also from a version without a limit.
    const { name, code } = server.libraries.compile(args.at(-1) as Buffer, Number.POSITIVE_INFINITY);
    return server.metadata.refusal() ?? server.metadata.change("libraries", [[name, code]]);
  });
}

const remove: Handler = (session, args, context) => {
  const current = librariesOf(session, context);
  const name = at(args, 1).toString("latin1");
  if (!current.libraries.has(name) && !isRepeated(session, context, name))
    return awaitingDeletions(session, context, asCommandResult(NOT_FOUND), { kind: "libraries", name });
  const rest = [...current.libraries.values()].filter((library) => library.name !== name);
  return save(session, context, rest, OK, [{ name }]);
};

const flush: Handler = (session, args, context) => {
  if (args.length > 2) throw wrongNumber(args);
  if (args[1] && !["SYNC", "ASYNC"].includes(keyword(args[1])))
    throw refusal("FUNCTION FLUSH only supports SYNC|ASYNC option");
  return replaceAll(session, context, []);
};

/** FUNCTION LIST [LIBRARYNAME pattern] [WITHCODE] */
const list: Handler = (session, [, ...words], context) => {
  let glob: ReturnType<typeof compileGlob> | undefined;
  let withCode = false;
  for (let i = 0; i < words.length; i++) {
    const word = keyword(words[i]);
    if (word === "WITHCODE" && !withCode) withCode = true;
    else if (word === "LIBRARYNAME" && !glob) {
      if (i === words.length - 1) throw refusal("library name argument was not given");
      glob = compileGlob(String(words[++i]).toLowerCase());
    } else throw refusal(`Unknown argument ${words[i]}`);
  }
  const matching = [...librariesOf(session, context).libraries.values()].filter(
    ({ name }) => glob?.matches(name.toLowerCase()) ?? true,
  );
  return matching.map((library) => describe(library, withCode));
};

function describe({ name, code, functions }: FunctionLibrary, withCode: boolean): Reply {
  const descriptions = [...functions.values()].map(
    ({ name, description, flags }) =>
      new ReplyMap([
        ["name", name],
        ["description", description === undefined ? null : Buffer.from(description, "latin1")],
        ["flags", new ReplySet(flags.map((flag) => new SimpleString(flag)))],
      ]),
  );
  return new ReplyMap([
    ["library_name", name],
    ["engine", ENGINE],
    ["functions", descriptions],
    ...(withCode ? [["library_code", code] as const] : []),
  ]);
}

const stats: Handler = (session, _, context) => {
  const { longScript } = session.server;
  const { libraryCount, functionCount } = librariesOf(session, context);
  const counts: (readonly [Reply, Reply])[] = [
    ["libraries_count", libraryCount],
    ["functions_count", functionCount],
  ];
  return (
    longScript.mismatch(true) ??
    new ReplyMap([
      ["running_script", runningFunction(longScript)],
      ["engines", new ReplyMap([[ENGINE, new ReplyMap(counts)]])],
    ])
  );
};

const runningFunction = ({ current: script }: LongScript): Reply =>
  script
    ? new ReplyMap([
        ["name", script.name],
        ["command", script.words],
        ["duration_ms", script.durationMs],
      ])
    : null;

const dump: Handler = (session, _, context) =>
  payloadOfLibraries([...librariesOf(session, context).libraries.values()].map(({ code }) => code));

/** FUNCTION RESTORE payload [FLUSH|APPEND|REPLACE] */
const restore: Handler = (session, args, context) => {
  const policy = keyword(args[2]) || "APPEND";
  if (args.length > 3) throw wrongNumber(args);
  if (!["FLUSH", "APPEND", "REPLACE"].includes(policy))
    throw refusal("Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.");
  const codes = librariesIn(at(args, 1));
  if (!codes) throw refusal("DUMP payload version or checksum are wrong");
  let nodes = 0;
  const compiled = codes.map((code) => {
    const library = session.server.libraries.compile(code);
    nodes += library.nodes;
    if (nodes > MAX_NODES) throw refusal(TOO_MANY_NODES);
    return library;
  });
  const added = mergeLibraries([], compiled);
  const current = librariesOf(session, context);
  if (policy === "FLUSH") return replaceAll(session, context, added);
  const known =
    policy === "APPEND" &&
    added.find(({ name, code }) => current.libraries.has(name) && !isRepeated(session, context, name, code));
  if (known) throw refusal(`Library ${known.name} already exists`);
  return save(session, context, mergeLibraries([...current.libraries.values()], added), OK, added);
};

const HANDLERS: Subcommands<Handler> = {
  LOAD: { arity: -3, flags: ["write", "deny-oom"], run: load },
  DELETE: { arity: 3, flags: ["write"], run: remove },
  FLUSH: { arity: -2, flags: ["write"], run: flush },
  LIST: { arity: -2, run: list },
  STATS: { arity: 2, flags: ["allow-busy"], run: stats },
  DUMP: { arity: 2, run: dump },
  RESTORE: { arity: -3, flags: ["write", "deny-oom"], run: restore },
  KILL: { arity: 2, flags: ["allow-busy"], run: ({ server }) => server.longScript.kill(true) },
};

const { subcommands, run: runSubcommand } = container("function", HANDLERS);

const planFunction: PlanCommand = (session, args, context) => {
  try {
    return asCommandResult(runSubcommand(session, args, context));
  } catch (error) {
    const isBadPayload = error instanceof KvStoreError && error.code === "bad-snapshot";
    const reply = isBadPayload ? BAD_PAYLOAD : refusalOf(error);
    if (reply) return { reply, operations: [] };
    throw error;
  }
};

/** These bypass the write queue, which a slow script blocks. */
const ALLOWED_WHILE_BUSY = new Set(["KILL", "STATS"]);

function runFunction(session: Session, args: Args): Reply | Promise<Reply> {
  const run = (): Promise<Reply> => runPlanned(planFunction, session, args);
  if (HANDLERS[keyword(args[0])]?.flags?.includes("write")) return runEverywhere(session, run);
  if (!ALLOWED_WHILE_BUSY.has(keyword(args[0]))) return run();
  const now = session.server.backend.store.clockMs();
  return planFunction(session, args, { space: session.server.backend.store.scratch(now), now }).reply;
}

const error = (text: string): ReplyError => new ReplyError(`ERR ${text}`);

/** Arguments: name, number of keys, keys, arguments. */
const prepareCall =
  (find: (name: string) => Command | undefined, isReadonly: boolean): Prepare =>
  (session, [name, ...words], context) => {
    const found = librariesOf(session, context).find((name as Buffer).toString("latin1"));
    if (!found) return error("Function not found");
    const given = keysAndArguments(words, error("Bad number of keys provided"));
    if (given instanceof ReplyError) return given;
    const { library, callee } = found;
    const onlyReads = callee.flags.includes("no-writes");
    if (isReadonly && !onlyReads) return error("Can not execute a script with write flag using *_ro command.");
    const check = callCheckOf(session.server.backend, given.keys, callee.flags);
    if (check instanceof ReplyError) return check;
    const oomError = session.server.eviction.refusalByFlags(callee.flags);
    if (oomError) return oomError;
    const host = new ScriptCalls(session, context, resolver(find), onlyReads, callee.flags, check);
    return {
      name: callee.name,
      isFunction: true,
      source: library.code,
      calls: host,
      keys: given.keys,
      args: given.args,
      run: (timeMs) => library.run(callee, { keys: given.keys, args: given.args, host, timeMs }),
    };
  };

/** Whether the function says that it does not write. */
function declaresReadonly({ server: { libraries, backend } }: Session, [name]: Args): boolean {
  const found = libraries.at(backend.store.reader().parts).find((name as Buffer).toString("latin1"));
  return found?.callee.flags.includes("no-writes") === true;
}

/** `find` is the command table's lookup, for `redis.call`. It is passed in because the table includes these. */
export function functionCommands(find: (name: string) => Command | undefined): readonly SessionCommand[] {
  const call = (name: string, isReadonly: boolean, summary: string): SessionCommand => {
    const onlyReads = (session: Session, args: Args): boolean => isReadonly || declaresReadonly(session, args);
    return luaCommand(
      { name, arity: -3, keysIn: countedKeysIn, summary, isReadonly, onlyReads },
      prepareCall(find, isReadonly),
    );
  };
  return [
    call("fcall", false, "Calls a function."),
    call("fcall_ro", true, "Calls a function that only reads."),
    {
      kind: "session",
      name: "function",
      arity: -2,
      flags: ["no-script"],
      summary: "Manages libraries of functions.",
      subcommands,
      plan: planFunction,
      run: runFunction,
    },
  ];
}
