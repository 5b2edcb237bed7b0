/**
 * The ACL command. Work on large users is written as generators (`Steps`), which run at once or, if `mayYield` says
 * so, in time slices between which other clients are served.
 */

import { randomBytes } from "node:crypto";
import { EMPTY, fromLatin1 } from "../../buffers.ts";
import { NOT_AN_INTEGER, OK, type Reply, ReplyDouble, ReplyError, ReplyMap, ReplySet } from "../../reply.ts";
import { parseInteger } from "../../store/encoding/numbers.ts";
import { LONG } from "../../store/meter.ts";
import { andThen, atOnce, inTurns, type MaybePromise, mapInSteps, type Steps } from "../../turns.ts";
import { CATEGORIES } from "../acl/categories.ts";
import type { Selector } from "../acl/selector.ts";
import { activeShards, isPrimary } from "../backend.ts";
import {
  type Args,
  asCommandResult,
  type CommandResult,
  type ExecutionContext,
  fullNameOf,
  hasArity,
  keyword,
} from "../command.ts";
import { encoded } from "../encoded-reply.ts";
import type { FirstAttempt, SessionCommand } from "../session/command.ts";
import { forwardAcl } from "../session/forwarded.ts";
import { runPlanned } from "../session/planned.ts";
import type { Session } from "../session/session.ts";
import { runEverywhere } from "../session/setting-changes.ts";
import { bytesOfWords, type Change, MAX_RULES_BYTES, planDeleteUsers, planSetUser } from "./acl-changes.ts";
import { container, type Subcommands } from "./container.ts";

const latin1 = (word: Buffer | undefined): string => word?.toString("latin1") ?? "";

type Handler = (session: Session, args: Args) => Reply | Promise<Reply>;

const joinWords = (words: readonly string[]): Buffer => (words.length === 0 ? EMPTY : fromLatin1(words.join(" ")));

const describeSelector = ({ commandWords, keyWords, channelWords }: Selector): (readonly [Reply, Reply])[] => [
  ["commands", commandWords.join(" ")],
  ["keys", joinWords(keyWords)],
  ["channels", joinWords(channelWords)],
];

function* getUser({ server, transaction, respVersion }: Session, args: Args): Steps<Reply> {
  const user = yield* server.users.peek(latin1(args[1]));
  if (!user) return null;
  const others = yield* mapInSteps(user.selectors.slice(1), (selector) => {
    const reply = new ReplyMap(describeSelector(selector));
    // A later HELLO in a transaction may still change the version.
    return transaction.isExecuting ? reply : encoded(reply, respVersion);
  });
  return new ReplyMap([
    ["flags", new ReplySet(user.flags)],
    ["passwords", user.hashes],
    ...describeSelector(user.selectors[0]),
    ["selectors", others],
  ]);
}

/** ACL CAT [category] */
const categories: Handler = ({ server }, args) => {
  if (args.length === 1) return CATEGORIES;
  if (args.length > 2) return wrongNumber(args);
  const category = latin1(args[1]).toLowerCase();
  if (!CATEGORIES.includes(category)) return new ReplyError(`ERR Unknown category '${latin1(args[1]).slice(0, 128)}'`);
  return server.users.catalog.namesIn(category);
};

const wrongNumber = ([word]: Args): ReplyError =>
  new ReplyError(`ERR unknown subcommand or wrong number of arguments for '${word}'. Try ACL HELP.`);

const MAX_BITS = 4096;

/** ACL GENPASS [bits] */
const password: Handler = (_, args) => {
  if (args.length > 2) return wrongNumber(args);
  const bits = args[1] ? parseInteger(args[1]) : 256n;
  if (bits === undefined) return NOT_AN_INTEGER;
  if (bits <= 0n || bits > MAX_BITS)
    return new ReplyError(
      `ERR ACL GENPASS argument must be the number of bits for the output password, a positive number up to ${MAX_BITS}`,
    );
  const letters = Math.ceil(Number(bits) / 4);
  return randomBytes(Math.ceil(letters / 2))
    .toString("hex")
    .slice(0, letters);
};

/** ACL LOG [count | RESET] */
const log: Handler = ({ server: { users } }, args) => {
  if (args.length > 2) return wrongNumber(args);
  if (keyword(args[1]) === "RESET") {
    users.aclLog.clear();
    return OK;
  }
  const count = args[1] ? parseInteger(args[1]) : 10n;
  if (count === undefined) return NOT_AN_INTEGER;
  const shown = users.aclLog.entries.slice(0, Math.max(0, Number(count)));
  return shown.map(
    ({ count, reason, context, object, user, id, firstAtMs, atMs, client }) =>
      new ReplyMap([
        ["count", count],
        ["reason", reason],
        ["context", context],
        ["object", fromLatin1(object)],
        ["username", fromLatin1(user)],
        ["age-seconds", new ReplyDouble(String((Date.now() - atMs) / 1000))],
        ["client-info", fromLatin1(client)],
        ["entry-id", id],
        ["timestamp-created", firstAtMs],
        ["timestamp-last-updated", atMs],
      ]),
  );
};

/** ACL DRYRUN user command argument ... */
const dryRun: Handler = (session, [, name, word, ...args]) => {
  const { server } = session;
  const user = server.users.find(latin1(name));
  if (!user) return new ReplyError(`ERR User '${latin1(name)}' not found`);
  const command = server.findCommand(latin1(word));
  const isKnown = command && (!command.subcommands || command.subcommands[keyword(args[0])]);
  if (!isKnown) return new ReplyError(`ERR Command '${latin1(word)}' not found`);
  const full = fullNameOf(command, args);
  if (!hasArity(command.subcommands?.[keyword(args[0])] ?? command, args.length + 1))
    return new ReplyError(`ERR wrong number of arguments for '${full}' command`);
  const denial = server.users.dryRun(session, user, command, args);
  if (!denial || denial instanceof ReplyError) return denial ?? OK;
  const what =
    denial.reason === "command" ? `run the '${full}' command` : `access the '${denial.object}' ${denial.reason}`;
  return fromLatin1(`User ${user.name} has no permissions to ${what}`);
};

/** A long list leaves out the users that are deleted meanwhile. */
function* list({ server: { users } }: Session): Steps<Reply> {
  const lines: Buffer[] = [];
  for (const name of users.names) {
    yield;
    const user = yield* users.peek(name);
    if (user) lines.push(fromLatin1(`user ${name} ${(yield* user.words()).join(" ")}`));
  }
  return lines;
}

/** Up to this size of rules or names, a subcommand runs without yielding to other clients. */
const SHORT_BYTES = 32 * 1024;

function mayYield({ server: { users } }: Session, args: Args): boolean {
  const word = keyword(args[0]);
  if (word === "LIST") return users.totals.sizeBytes > SHORT_BYTES;
  return (word === "GETUSER" || word in CHANGES) && bytesOfWords(args) + users.sizeOf(latin1(args[1])) > SHORT_BYTES;
}

const readHandler =
  (show: (session: Session, args: Args) => Steps<Reply>): Handler =>
  (session, args) =>
    (mayYield(session, args) ? inTurns : atOnce)(show(session, args));

/** Runs a change atomically. A large one returns LONG to restart in time slices, while other writes wait. */
const changeHandler =
  (change: Change): Handler =>
  async (session, args) => {
    const { backend } = session.server;
    const isForPrimary =
      activeShards(backend) && !isPrimary(backend.log.status()) && bytesOfWords(args) <= MAX_RULES_BYTES;
    const forwarded = isForPrimary ? await forwardAcl(session, args) : undefined;
    const plan: FirstAttempt = (_, __, context) =>
      mayYield(session, args) ? LONG : atOnce(change(session, args, context));
    const run = () =>
      runPlanned(plan, session, args, async (_, __, context) => inTurns(change(session, args, context)));
    return forwarded ?? runEverywhere(session, run);
  };

const NO_FILE = new ReplyError(
  "ERR This Redis instance is not configured to use an ACL file. Users are part of the data here.",
);

const HANDLERS: Subcommands<Handler> = {
  WHOAMI: { arity: 2, run: ({ client }) => fromLatin1(client.user) },
  USERS: { arity: 2, flags: ["admin"], run: ({ server }) => server.users.names.map(fromLatin1) },
  LIST: { arity: 2, flags: ["admin"], run: readHandler(list) },
  GETUSER: { arity: 3, flags: ["admin"], run: readHandler(getUser) },
  SETUSER: { arity: -3, flags: ["admin", "may-replicate"], run: changeHandler(planSetUser) },
  DELUSER: { arity: -3, flags: ["admin", "may-replicate"], run: changeHandler(planDeleteUsers) },
  CAT: { arity: -2, run: categories },
  GENPASS: { arity: -2, run: password },
  LOG: { arity: -2, flags: ["admin"], run: log },
  DRYRUN: { arity: -4, flags: ["admin"], run: dryRun },
  LOAD: { arity: 2, flags: ["admin"], run: () => NO_FILE },
  SAVE: { arity: 2, flags: ["admin"], run: () => NO_FILE },
};

const { subcommands, run } = container("acl", HANDLERS);
const CHANGES: Readonly<Record<string, Change>> = { SETUSER: planSetUser, DELUSER: planDeleteUsers };

/** ACL inside MULTI: SETUSER and DELUSER join the transaction's writes; other subcommands answer as usual. */
function plan(session: Session, args: Args, context: ExecutionContext): CommandResult {
  const change = CHANGES[keyword(args[0])];
  return change ? atOnce(change(session, args, context)) : asCommandResult(run(session, args) as Reply);
}

function planYielding(session: Session, args: Args, context: ExecutionContext): MaybePromise<CommandResult> {
  const change = CHANGES[keyword(args[0])];
  return change ? inTurns(change(session, args, context)) : andThen(run(session, args), asCommandResult);
}

export const ACL_COMMAND: SessionCommand = {
  kind: "session",
  name: "acl",
  arity: -2,
  flags: ["no-script"],
  summary: "Manages users and what they may do.",
  subcommands,
  run,
  plan,
  planYielding,
  mayYield,
};
