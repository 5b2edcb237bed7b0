/** Looks up a request's command and checks it (arity, ACL, OOM). The result is a `Call`: a command or a reply. */

import { ReplyError, wrongArity } from "../reply.ts";
import { parseInline } from "../resp/inline.ts";
import type { Request } from "../resp/parser.ts";
import { MAX_KEY_BYTES } from "../store/keyspace.ts";
import { PROTECTED_MODE } from "./access.ts";
import { checkClosure } from "./closure.ts";
import { type Args, fullNameOf, hasArity, hasFlag, KEY_TOO_LONG, keyword } from "./command.ts";
import { findCommand } from "./commands/commands.ts";
import { HTTP_REQUEST } from "./commands/connection.ts";
import { refusedExec } from "./commands/transactions.ts";
import { checkFirstLoad } from "./first-load.ts";
import { checkDuringImport } from "./import/admission.ts";
import { checkRestoreGate } from "./restore-gate.ts";
import type { Call } from "./session/call.ts";
import { isSubscribed } from "./session/channels.ts";
import type { Command } from "./session/command.ts";
import { MEMBER_COMMANDS, onMemberCommand } from "./session/redirects.ts";
import type { Session } from "./session/session.ts";

/** Undefined for a blank line. Throws `protocol` for a line that cannot be parsed. */
export function callOf(request: Request, session: Session, isInMulti: boolean): Call | undefined {
  if ("args" in request) return resolve(request.name, request.args, session, false, isInMulti);
  const inline = parseInline(request.line);
  if (!inline) return undefined;
  const [name, ...args] = inline.args;
  if (/^HTTP\/\d/.test(String(args.at(-1))))
    return { kind: "session", command: HTTP_REQUEST, name: "http", args: [], isPlain: inline.isPlain };
  return resolve(name?.toString("latin1") ?? "", args, session, inline.isPlain, isInMulti);
}

/** Repeats the checks of a call that has passed them. Returns the same object if the outcome is the same. */
export function checkAgain(call: Call, session: Session, isInMulti: boolean): Call {
  // A refused EXEC and an HTTP request are not in the table.
  if (call.kind === "reply" || (call.kind === "session" && call.command !== findCommand(call.name))) return call;
  const again = resolve(call.name, call.args, session, call.isPlain, isInMulti);
  return again.kind !== "reply" && again.kind === call.kind && again.command === call.command ? call : again;
}

/** A line that begins with one of these is HTTP, as a browser sends it, and not a Redis command. */
const HTTP_WORDS = new Set(["post", "host:"]);

function resolve(name: string, args: Args, session: Session, isPlain: boolean, isInMulti: boolean): Call {
  const command = findCommand(name);
  if (!command && HTTP_WORDS.has(name.toLowerCase()))
    return { kind: "session", command: HTTP_REQUEST, name, args, isPlain };
  if (command) session.lastCommand = command.subcommands ? fullNameOf(command, args) : command.name;
  const refusal = command ? checkCall(command, args, session, isInMulti) : unknownCommand(name, args);
  if (command && refusal) session.server.commandStats.rejected(command, args);
  if (refusal) return refuse(command, refusal, session, isPlain);
  const found = command as Command;
  const isQueued = isInMulti && !(found.kind === "session" && found.insideMulti);
  const effective = (!isQueued && found.kind === "write" && found.asRead?.(args)) || found;
  // Use a single object literal, so that V8 gives all calls the same hidden class.
  return { kind: isQueued ? "queue" : effective.kind, command: effective, name, args, isPlain } as Call;
}

/** As in Redis, a refused command makes the open transaction fail, and a refused EXEC ends it. */
function refuse(command: Command | undefined, reason: ReplyError, session: Session, isPlain: boolean): Call {
  // Abort when EXEC is executed, not while parsing, since the commands before it may not be queued yet.
  if (command?.name === "exec")
    return { kind: "session", command: refusedExec(reason), name: "exec", args: [], isPlain };
  session.transaction.abort();
  return { kind: "reply", reply: reason, isPlain };
}

function checkCall(command: Command, args: Args, session: Session, isInMulti: boolean): ReplyError | undefined {
  if (!hasArity(command, args.length + 1)) return wrongArity(command.name);
  const refusal = checkSubcommand(command, args);
  if (refusal) return refusal;
  if (!session.isAuthenticated && !hasFlag(command, "no-auth"))
    return session.isDenied ? PROTECTED_MODE : new ReplyError("NOAUTH Authentication required.");
  const denial =
    session.server.users.isExempt(session, command.name) || hasFlag(command, "no-auth")
      ? undefined
      : session.server.users.denial(session, command, args, isInMulti ? "multi" : "toplevel");
  if (denial) return denial;
  if (session.respVersion === 2 && isSubscribed(session) && !hasFlag(command, "allow-subscribed"))
    return new ReplyError(
      `ERR Can't execute '${command.name}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context`,
    );
  const moved =
    command.kind === "session" && MEMBER_COMMANDS.has(command.name) && onMemberCommand(session, command.name);
  if (moved) return moved;
  const { firstLoad, restoreGate, installer, closure } = session.server.backend;
  const loading =
    checkFirstLoad(firstLoad?.isAwaited === true, session.name, command, args, firstLoad?.isStandby) ??
    checkClosure(closure?.refusal, session, command, args) ??
    checkRestoreGate(restoreGate?.isClosed === true || installer?.isHolding === true, command, args);
  if (loading) return loading;
  const importing = session.server.backend.store.isImporting && checkDuringImport(session, command, args);
  if (importing) return importing;
  const busy = session.server.longScript.refusal;
  if (busy && isRefusedWhileBusy(command, args)) return busy;
  const oomError = session.server.eviction.refusal(session, command, args);
  if (oomError) return oomError;
  // Commands that only remove keys or set an expiry need no check: a key that is too long simply does not exist.
  return command.kind === "write" && command.freesSpace === undefined ? checkKeys(command, args) : undefined;
}

/** As in Redis, an unknown subcommand fails the transaction and is reported before log-in, like an unknown command. */
function checkSubcommand({ name, subcommands }: Command, args: Args): ReplyError | undefined {
  if (!subcommands || !args[0]) return undefined;
  const found = subcommands[keyword(args[0])];
  if (!found) return unknownSubcommand(name, args[0]);
  return hasArity(found, args.length + 1) ? undefined : wrongArity(`${name}|${args[0].toString().toLowerCase()}`);
}

function checkKeys({ keys }: Command, args: Args): ReplyError | undefined {
  const [first, last, step] = keys ?? [0, 0, 0];
  if (first === 0) return undefined;
  const end = last < 0 ? args.length + last : last - 1;
  for (let at = first - 1; at <= end; at += step) if ((args[at]?.length ?? 0) > MAX_KEY_BYTES) return KEY_TOO_LONG;
  return undefined;
}

/** The maximum length of the name, or of the arguments, in an error message, as in Redis. */
const QUOTED_BYTES = 128;

const NO_SENTINEL = new ReplyError("ERR unknown command 'sentinel' on this port: ask at SENTINEL_PORT, usually 26379");

function unknownCommand(name: string, args: Args): ReplyError {
  if (name.toLowerCase() === "sentinel") return NO_SENTINEL;
  let list = "";
  for (const arg of args) {
    const room = QUOTED_BYTES - Buffer.byteLength(list);
    if (room <= 0) break;
    list += `'${quoted(arg, room)}' `;
  }
  const text = quoted(Buffer.from(name, "latin1"), QUOTED_BYTES);
  return new ReplyError(`ERR unknown command '${text}', with args beginning with: ${list}`);
}

const unknownSubcommand = (name: string, word: Buffer): ReplyError =>
  new ReplyError(`ERR unknown subcommand '${quoted(word, QUOTED_BYTES)}'. Try ${name.toUpperCase()} HELP.`);

/** Stops at the first zero byte, which ends a string in Redis. */
function quoted(bytes: Buffer, limit: number): string {
  const end = bytes.indexOf(0);
  return bytes.toString("utf8", 0, Math.min(limit, end < 0 ? bytes.length : end));
}

/** Whether the command gets a BUSY error while a slow script runs. */
function isRefusedWhileBusy(command: Command, args: Args): boolean {
  if (command.kind === "read") return false;
  const isPlanned = command.kind === "write" || command.plan !== undefined;
  return hasFlag(command, "deny-busy") || (isPlanned && !hasFlag(command, "allow-busy", args));
}
