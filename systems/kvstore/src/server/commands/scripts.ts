/** EVAL and related commands: Lua scripts, which run atomically. */

import { EMPTY } from "../../buffers.ts";
import { NOT_AN_INTEGER, OK, type Reply, ReplyError, SYNTAX_ERROR } from "../../reply.ts";
import { parseInteger } from "../../store/encoding/numbers.ts";
import type { ReadablePartsTable } from "../../store/keyspace.ts";
import { canReadNow } from "../access.ts";
import { callCheckOf } from "../cluster/scripts.ts";
import {
  type Args,
  asCommandResult,
  at,
  type CommandResult,
  type ExecutionContext,
  hasArity,
  keysCounted,
  keyword,
  subcommandOf,
} from "../command.ts";
import type { ScriptCache } from "../scripts/cache.ts";
import { changesToFlush, changesToLoad, loadedSource } from "../scripts/loaded.ts";
import { shaOf } from "../scripts/script.ts";
import { shebangOf } from "../scripts/shebang.ts";
import type { Command, FindCommand, PlanCommand, SessionCommand } from "../session/command.ts";
import { isAllowedInScripts } from "../session/command.ts";
import { runPlanned } from "../session/planned.ts";
import type { Session } from "../session/session.ts";
import { container, type Subcommands } from "./container.ts";
import { luaCommand, type Prepare } from "./lua-command.ts";
import { type Resolve, ScriptCalls } from "./script-calls.ts";

const NO_SCRIPT = new ReplyError("NOSCRIPT No matching script. Please use EVAL.");

/** Splits the arguments after the script or function: `numkeys`, the keys, then the others. */
export function keysAndArguments(words: Args, wrongCount: ReplyError): { keys: Args; args: Args } | ReplyError {
  const keys = parseInteger(words[0] ?? EMPTY);
  if (keys === undefined) return wrongCount;
  if (keys >= BigInt(words.length)) return new ReplyError("ERR Number of keys can't be greater than number of args");
  if (keys < 0n) return new ReplyError("ERR Number of keys can't be negative");
  return { keys: words.slice(1, 1 + Number(keys)), args: words.slice(1 + Number(keys)) };
}

export const countedKeysIn = (args: Args): Args => keysCounted()(args.slice(1));

const UNKNOWN = new ReplyError("ERR Unknown Redis command called from script");
const WRONG_ARITY = new ReplyError("ERR Wrong number of args calling Redis command from script");
const NOT_ALLOWED = new ReplyError("ERR This Redis command is not allowed from script");

export const resolver =
  (find: FindCommand): Resolve =>
  (name, args) => {
    const command = find(name);
    if (!command) return UNKNOWN;
    if (!hasArity(command, args.length + 1)) return WRONG_ARITY;
    if (command.kind === "write") return command.asRead?.(args) ?? command;
    if (!isAllowedInScripts(command)) return NOT_ALLOWED;
    if (!command.subcommands) return command;
    const subcommand = subcommandOf(command, args);
    if (!subcommand) return UNKNOWN;
    return hasArity(subcommand, args.length + 1) ? command : WRONG_ARITY;
  };

/** Whether the script says that it does not write. A script that is not known may write. */
function declaresReadonly({ server: { scripts, backend } }: Session, isBySha: boolean, [word]: Args): boolean {
  if (isBySha) return scripts.find(String(word), backend.store.reader().parts)?.isReadonly === true;
  const shebang = shebangOf((word as Buffer).toString("latin1"));
  return !(shebang instanceof ReplyError) && shebang.flags.has("no-writes");
}

/** `find` is the command table's lookup, for `redis.call`. It is passed in because the table includes these. */
export function scriptCommands(find: FindCommand): readonly Command[] {
  const resolve = resolver(find);
  const evalCommand = (name: string, summary: string): SessionCommand => {
    const [isBySha, isReadonly] = [name.startsWith("evalsha"), name.endsWith("_ro")];
    const prepare: Prepare = (session, words, context) => {
      const { scripts } = session.server;
      const word = at(words, 0);
      const given = keysAndArguments(words.slice(1), NOT_AN_INTEGER);
      if (given instanceof ReplyError) return given;
      const script = isBySha ? (scripts.find(String(word), context.space.parts) ?? NO_SCRIPT) : scripts.add(word);
      if (script instanceof ReplyError) return script;
      const { keys, args } = given;
      const check = callCheckOf(session.server.backend, keys, script.flags);
      if (check instanceof ReplyError) return check;
      const oomError = script.declaresFlags && session.server.eviction.refusalByFlags(script.flags);
      if (oomError) return oomError;
      const host = new ScriptCalls(session, context, resolve, isReadonly || script.isReadonly, script.flags, check);
      return {
        name: script.sha,
        isFunction: false,
        source: script.source,
        calls: host,
        keys,
        args,
        run: (timeMs) => script.run({ keys, args, host, timeMs }),
      };
    };
    const onlyReads = (session: Session, args: Args): boolean => isReadonly || declaresReadonly(session, isBySha, args);
    return luaCommand({ name, arity: -3, keysIn: countedKeysIn, summary, isReadonly, onlyReads }, prepare);
  };
  return [
    evalCommand("eval", "Runs a script."),
    evalCommand("evalsha", "Runs a cached script by its SHA-1."),
    evalCommand("eval_ro", "Runs a script that only reads."),
    evalCommand("evalsha_ro", "Runs a cached read-only script by its SHA-1."),
    SCRIPT_COMMAND,
  ];
}

type Handler = (session: Session, args: Args, context: ExecutionContext) => Reply | CommandResult;

/**
 * SCRIPT LOAD. If the script can't be replicated now, it is only cached on this member. redis-py loads each script
 * before its first call, and those that only read or remove must run even if the disk is full.
 */
const load: Handler = ({ server: { scripts, metadata } }, args, context) => {
  const script = scripts.load(at(args, 1));
  if (script instanceof ReplyError) return script;
  const changes = metadata.acceptsScripts ? changesToLoad(context.space.parts, script, scripts.recent) : [];
  return { reply: script.sha, operations: metadata.changeNow("scripts", changes, context) };
};

const flush: Handler = ({ server: { scripts, metadata }, transaction }, args, context) => {
  if (args.length > 2 || (args[1] && !["SYNC", "ASYNC"].includes(keyword(args[1])))) return SYNTAX_ERROR;
  const changes = changesToFlush(context.space.parts);
  const refusal = changes.length > 0 ? transaction.failOn(metadata.refusal()) : undefined;
  if (refusal) return refusal;
  scripts.clear();
  return { reply: OK, operations: metadata.changeNow("scripts", changes, context) };
};

const existing = (scripts: ScriptCache, [, ...shas]: Args, parts: ReadablePartsTable): Reply =>
  shas.map((sha) => (scripts.has(String(sha), parts) ? 1 : 0));

const HANDLERS: Subcommands<Handler> = {
  LOAD: { arity: 3, flags: ["may-replicate"], run: load },
  EXISTS: { arity: -3, run: ({ server }, args, { space }) => existing(server.scripts, args, space.parts) },
  FLUSH: { arity: -2, flags: ["may-replicate"], run: flush },
  KILL: { arity: 2, flags: ["allow-busy"], run: ({ server }) => server.longScript.kill(false) },
};

const { subcommands, run } = container("script", HANDLERS);

const planScript: PlanCommand = (session, args, context) => asCommandResult(run(session, args, context));

/** Answers EXISTS, and LOAD of a script that is stored already, without waiting among the writes. */
function answerAsRead({ server: { backend, scripts } }: Session, args: Args): Reply | undefined {
  if (!canReadNow(backend)) return undefined;
  const { parts } = backend.store.reader();
  const subcommand = keyword(args[0]);
  if (subcommand === "EXISTS") return existing(scripts, args, parts);
  const sha = subcommand === "LOAD" ? shaOf(at(args, 1)) : undefined;
  // A SCRIPT FLUSH that is not committed yet has emptied the cache, and the script must be stored again after it.
  return sha && scripts.isCached(sha) && loadedSource(parts, sha) ? scripts.find(sha, parts)?.sha : undefined;
}

const SCRIPT_COMMAND: SessionCommand = {
  kind: "session",
  name: "script",
  arity: -2,
  flags: ["no-script"],
  summary: "Manages the script cache.",
  subcommands,
  plan: planScript,
  // KILL bypasses the write queue, which the running script blocks.
  run: (session, args) =>
    keyword(args[0]) === "KILL"
      ? session.server.longScript.kill(false)
      : (answerAsRead(session, args) ?? runPlanned(planScript, session, args)),
};
