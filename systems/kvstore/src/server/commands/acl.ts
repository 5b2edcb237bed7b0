/**
 * The ACL command. Work on large users is written as generators (`Steps`), which run at once or, if `mayYield` says
 * so, in time slices between which other clients are served.
 */
import { randomBytes } from "node:crypto";
import { EMPTY, fromLatin1 } from "../../buffers.ts";
import { messageOf } from "../../errors.ts";
import { NOT_AN_INTEGER, OK, type Reply, ReplyDouble, ReplyError, ReplyMap, ReplySet } from "../../reply.ts";
import { MAX_METADATA_NAME_BYTES, type MetadataChange } from "../../store/metadata.ts";
import { LONG } from "../../store/meter.ts";
import { parseInteger } from "../../store/numbers.ts";
import { andThen, atOnce, inTurns, type MaybePromise, mapInSteps, type Steps } from "../../turns.ts";
import { CATEGORIES } from "../acl/categories.ts";
import { BLANK, type Selector } from "../acl/selector.ts";
import { storedUser, textOfRules, type UserTotals } from "../acl/stored-users.ts";
import type { User } from "../acl/user.ts";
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
import { countSubscriptions } from "../session/channels.ts";
import { DEFAULT_USER } from "../session/client-state.ts";
import type { SessionCommand } from "../session/command.ts";
import { type FirstAttempt, runPlanned } from "../session/planned.ts";
import type { Session } from "../session/session.ts";
import { checkMeterFor, checkWithin } from "../session/users.ts";
import { container, type Subcommands } from "./container.ts";

const latin1 = (word: Buffer | undefined): string => word?.toString("latin1") ?? "";

type Handler = (session: Session, args: Args) => Reply | Promise<Reply>;
type Change = (session: Session, args: Args, context: ExecutionContext) => Steps<CommandResult>;

const MAX_USERS = 10_000;
/** Per user, as ACL LIST shows them. Parsing that much blocks the event loop for some hundredths of a second. */
const MAX_RULES_BYTES = 256 * 1024;
const TOO_MANY_RULES = new ReplyError(`ERR the rules of a user may have ${MAX_RULES_BYTES / 1024} KiB`);
const MAX_USERS_BYTES = 16 * 1024 * 1024;
const NO_ROOM = new ReplyError(`ERR all users together may have ${MAX_USERS_BYTES / 2 ** 20} MiB; delete some first`);
const LONG_NAME = new ReplyError(`ERR the name of a user may have ${MAX_METADATA_NAME_BYTES} bytes`);
const TOO_MANY_NAMES = new ReplyError(`ERR at most ${MAX_USERS} users can be deleted at once`);
const DEFAULT_USER_IS_FIXED = new ReplyError(
  "ERR the user 'default' may do everything, with the passwords that the server was started with; make other users",
);

/** Rejoins selectors that were split into words, such as `(~a` and `+get)`. `open`: the start of an unclosed one. */
function joinedRules(words: readonly string[]): {
  readonly rules: readonly string[];
  readonly open: string | undefined;
} {
  const rules: string[] = [];
  let open: string[] | undefined;
  for (const word of words) {
    if (open) open.push(word);
    else if (word.startsWith("(") && !word.endsWith(")")) open = [word];
    else rules.push(word);
    if (open && word.endsWith(")")) {
      rules.push(open.join(" "));
      open = undefined;
    }
  }
  return { rules, open: open?.[0] };
}

/** The least bytes in ACL LIST, by a rule's first character: a password shows as `#` and 64 hex digits. */
const MIN_RULE_BYTES: Readonly<Record<string, number>> = { ">": 65, "<": 65, "(": "(&* -@all)".length };

/** The length of the rules in ACL LIST, with the spaces between them. */
const bytesOfRules = (rules: readonly string[]): number =>
  rules.reduce((sum, rule) => sum + Math.max(rule.length, MIN_RULE_BYTES[rule.charAt(0)] ?? 0) + 1, -1);

function checkName(name: string): ReplyError | undefined {
  if (BLANK.test(name)) return new ReplyError("ERR Usernames can't contain spaces or null characters");
  if (name.length > MAX_METADATA_NAME_BYTES) return LONG_NAME;
  return name === DEFAULT_USER || name === "" ? DEFAULT_USER_IS_FIXED : undefined;
}

const bytesOfWords = (words: Args): number => words.reduce((sum, { length }) => sum + length + 1, -1);

/** The rules of ACL SETUSER, unless they are too long by themselves. */
function* rulesIn(words: Args): Steps<readonly string[] | ReplyError> {
  if (bytesOfWords(words) > MAX_RULES_BYTES) return TOO_MANY_RULES;
  const { rules, open } = joinedRules(yield* mapInSteps(words, latin1));
  if (open !== undefined) return new ReplyError(`ERR Unmatched parenthesis in acl selector starting at '${open}'.`);
  return bytesOfRules(rules) > MAX_RULES_BYTES ? TOO_MANY_RULES : rules;
}

function* applyRules(user: User, rules: readonly string[]): Steps<ReplyError | undefined> {
  let currentRule = "";
  try {
    yield* mapInSteps(rules, (rule) => {
      currentRule = rule;
      user.apply(rule);
    });
    return undefined;
  } catch (error) {
    return new ReplyError(`ERR Error in ACL SETUSER modifier '${currentRule}': ${messageOf(error)}`);
  }
}

function checkGrowth(words: readonly string[], isNew: boolean, after: UserTotals): ReplyError | undefined {
  if (bytesOfRules(words) > MAX_RULES_BYTES) return TOO_MANY_RULES;
  if (isNew && after.count > MAX_USERS) return new ReplyError("ERR too many users");
  return after.sizeBytes > MAX_USERS_BYTES ? NO_ROOM : undefined;
}

/** ACL SETUSER name rule ... */
const planSetUser: Change = function* (session, args, context) {
  const { metadata, users } = session.server;
  const { parts } = context.space;
  const name = latin1(args[1]);
  const rules = checkName(name) ?? (yield* rulesIn(args.slice(2)));
  if (rules instanceof ReplyError) return asCommandResult(rules);
  const storedRules = storedUser(parts, name);
  // A new user also adds its name to the total size, hence the negative start.
  const storedBytes = storedRules?.length ?? -name.length;
  const user = yield* users.stored.parse(name, storedRules);
  // Redis 7.4 gives new users this flag. Those that were stored without it stay as they are.
  if (!storedRules) user.apply("sanitize-payload");
  const refusal = (yield* applyRules(user, rules)) ?? session.transaction.failOn(metadata.refusal());
  if (refusal) return asCommandResult(refusal);
  const words = yield* user.words();
  yield;
  const text = textOfRules(words);
  const growthBytes = text.length - storedBytes;
  const { count, sizeBytes } = users.stored.totals(parts);
  const after = { count: storedRules ? count : count + 1, sizeBytes: sizeBytes + growthBytes };
  // No limit may keep a user from losing rules, or from being switched off.
  const isSwitchedOff = storedRules && rules.length === 1 && rules[0]?.toLowerCase() === "off";
  const tooLarge = growthBytes > 0 && !isSwitchedOff ? checkGrowth(words, !storedRules, after) : undefined;
  if (tooLarge) return asCommandResult(tooLarge);
  const operations = metadata.changeNow("users", [[name, text]], context);
  users.stored.setTotals(parts, after);
  return { reply: OK, operations, afterCommit: [() => disconnectSubscribers(session, user)] };
};

/**
 * Disconnects subscribers that the user's new rights no longer allow, and those that would take too long to check. All
 * other clients are checked at their next command.
 */
function disconnectSubscribers(session: Session, user: User): void {
  const clients = session.server.sessions().filter(({ client }) => client.user === user.name);
  const meter = checkMeterFor(
    clients.reduce((sum, subscriber) => sum + countSubscriptions(subscriber) + subscriber.subscriptions.shard.size, 0),
  );
  for (const other of clients) {
    const { channel, pattern, shard } = other.subscriptions;
    const isAllowed = checkWithin(
      meter,
      () =>
        [...channel, ...shard].every((name) => user.mayListen(name, false)) &&
        [...pattern].every((name) => user.mayListen(name, true)),
    );
    if (isAllowed !== true) session.disconnect(other);
  }
}

/** ACL DELUSER name ... */
const planDeleteUsers: Change = function* (session, [, ...words], context) {
  if (words.length > MAX_USERS) return { reply: TOO_MANY_NAMES, operations: [] };
  const names = new Set(words.map(latin1));
  if (names.has(DEFAULT_USER))
    return { reply: new ReplyError("ERR The 'default' user cannot be removed"), operations: [] };
  const { metadata, users } = session.server;
  const refusal = session.transaction.failOn(metadata.refusal());
  if (refusal) return { reply: refusal, operations: [] };
  const { parts } = context.space;
  let { count, sizeBytes } = users.stored.totals(parts);
  const changes: MetadataChange[] = [];
  yield* mapInSteps([...names], (name) => {
    const text = storedUser(parts, name);
    if (!text) return;
    changes.push([name, undefined]);
    count--;
    sizeBytes -= name.length + text.length;
  });
  const operations = metadata.changeNow("users", changes, context);
  users.stored.setTotals(parts, { count, sizeBytes });
  return { reply: changes.length, operations, afterCommit: [() => disconnectUsers(session, names)] };
};

function disconnectUsers(session: Session, users: ReadonlySet<string>): void {
  for (const other of session.server.sessions()) if (users.has(other.client.user)) session.disconnect(other);
}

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
  (session, args) => {
    const plan: FirstAttempt = (_, __, context) =>
      mayYield(session, args) ? LONG : atOnce(change(session, args, context));
    return runPlanned(plan, session, args, async (_, __, context) => inTurns(change(session, args, context)));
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
