/** ACL: users and what they may do. */
import { randomBytes } from "node:crypto";
import { fromLatin1 } from "../../buffers.ts";
import { messageOf } from "../../errors.ts";
import { NOT_AN_INTEGER, OK, type Reply, ReplyDouble, ReplyError, ReplyMap, ReplySet } from "../../reply.ts";
import { readAllMetadata } from "../../store/metadata.ts";
import { parseInteger } from "../../store/numbers.ts";
import { CATEGORIES } from "../acl/categories.ts";
import type { Selector } from "../acl/selector.ts";
import { namesIn } from "../acl/selector.ts";
import type { User } from "../acl/user.ts";
import { type Args, fullNameOf, hasArity, keyword } from "../command.ts";
import { DEFAULT_USER } from "../session/client-state.ts";
import type { PlanCommand, SessionCommand } from "../session/command.ts";
import { runPlanned } from "../session/planned.ts";
import type { Session } from "../session/session.ts";
import { textOfUser } from "../session/users.ts";
import { container, type Subcommands } from "./container.ts";

const latin1 = (word: Buffer | undefined): string => word?.toString("latin1") ?? "";

type Handler = (session: Session, args: Args) => Reply | Promise<Reply>;

const MAX_USERS = 10_000;
/** Each pattern is compiled, which takes far more memory and time than its text. */
const MAX_RULES_BYTES = 256 * 1024;
const TOO_MANY_RULES = new ReplyError(`ERR the rules of a user may have ${MAX_RULES_BYTES / 1024} KiB`);
const FIXED = new ReplyError(
  "ERR the user 'default' may do everything, with the passwords that the server was started with; make other users",
);

/**
 * Joins the words of a rule in parentheses: `(~a` and `+get)` are one rule. `open` is the start of a rule that is never
 * closed.
 */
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

/** ACL SETUSER name rule ... */
const planSet: PlanCommand = (session, [, ...words], context) => {
  const refused = (reply: ReplyError) => ({ reply, operations: [] });
  const { metadata, users } = session.server;
  if (words.reduce((sum, { length }) => sum + length + 1, 0) > MAX_RULES_BYTES) return refused(TOO_MANY_RULES);
  const [name = "", ...given] = words.map(latin1);
  if (/[\s\0]/.test(name)) return refused(new ReplyError("ERR Usernames can't contain spaces or null characters"));
  if (name === DEFAULT_USER || name === "") return refused(FIXED);
  const { rules, open } = joinedRules(given);
  if (open !== undefined)
    return refused(new ReplyError(`ERR Unmatched parenthesis in acl selector starting at '${open}'.`));
  const known = readAllMetadata(context.space.parts, "users");
  const user = users.read(name, known.get(name));
  // Redis 7.4 gives new users this flag. Those that were stored without it stay as they are.
  if (!known.has(name)) user.apply("sanitize-payload");
  for (const rule of rules)
    try {
      user.apply(rule);
    } catch (error) {
      return refused(new ReplyError(`ERR Error in ACL SETUSER modifier '${rule}': ${messageOf(error)}`));
    }
  const refusal = metadata.refusal() ?? (known.size >= MAX_USERS ? new ReplyError("ERR too many users") : undefined);
  if (refusal) return refused(refusal);
  const text = textOfUser(user);
  // A longer user from an earlier version may still lose rules.
  if (text.length > Math.max(MAX_RULES_BYTES, known.get(name)?.length ?? 0)) return refused(TOO_MANY_RULES);
  const operations = metadata.changeNow("users", [[name, text]], context);
  return { reply: OK, operations, afterCommit: [() => cutOffListeners(session, user)] };
};

/**
 * Disconnects subscribers that the user's new rights no longer allow. All other clients are checked at their next
 * command.
 */
function cutOffListeners(session: Session, user: User): void {
  for (const other of session.server.sessions()) {
    if (other.client.user !== user.name) continue;
    const { channel, pattern, shard } = other.subscriptions;
    const mayGoOn =
      [...channel, ...shard].every((name) => user.mayListen(name, false)) &&
      [...pattern].every((name) => user.mayListen(name, true));
    if (!mayGoOn) disconnect(session, other);
  }
}

/** The caller's own connection only ends after its reply was sent. */
function disconnect(caller: Session, other: Session): void {
  if (other === caller) other.isEnding = true;
  else caller.server.connectionOf(other)?.destroy();
}

/** ACL DELUSER name ... */
const planRemove: PlanCommand = (session, [, ...words], context) => {
  const names = new Set(words.map(latin1));
  if (names.has(DEFAULT_USER))
    return { reply: new ReplyError("ERR The 'default' user cannot be removed"), operations: [] };
  const { metadata } = session.server;
  const refusal = metadata.refusal();
  if (refusal) return { reply: refusal, operations: [] };
  const known = readAllMetadata(context.space.parts, "users");
  const found = [...names].filter((name) => known.has(name));
  const changes = found.map((name) => [name, undefined] as const);
  return {
    reply: found.length,
    operations: metadata.changeNow("users", changes, context),
    afterCommit: [() => cutOff(session, names)],
  };
};

function cutOff(session: Session, users: ReadonlySet<string>): void {
  for (const other of session.server.sessions()) if (users.has(other.client.user)) disconnect(session, other);
}

const describeSelector = ({ commandWords, keyWords, channelWords }: Selector): (readonly [Reply, Reply])[] => [
  ["commands", commandWords.join(" ")],
  ["keys", fromLatin1(keyWords.join(" "))],
  ["channels", fromLatin1(channelWords.join(" "))],
];

const getUser: Handler = ({ server }, args) => {
  const user = server.users.find(latin1(args[1]));
  if (!user) return null;
  const [own, ...others] = user.selectors;
  return new ReplyMap([
    ["flags", new ReplySet(user.flags)],
    ["passwords", user.hashes],
    ...describeSelector(own),
    ["selectors", others.map((selector) => new ReplyMap(describeSelector(selector)))],
  ]);
};

/** ACL CAT [category] */
const categories: Handler = ({ server }, args) => {
  if (args.length === 1) return CATEGORIES;
  if (args.length > 2) return wrongNumber(args);
  const wanted = latin1(args[1]).toLowerCase();
  if (!CATEGORIES.includes(wanted)) return new ReplyError(`ERR Unknown category '${latin1(args[1]).slice(0, 128)}'`);
  return namesIn(wanted, server.users.catalog);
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
    users.forgetDenials();
    return OK;
  }
  const count = args[1] ? parseInteger(args[1]) : 10n;
  if (count === undefined) return NOT_AN_INTEGER;
  const shown = users.denials.slice(0, Math.max(0, Number(count)));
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
const tryOut: Handler = ({ server }, [, name, word, ...args]) => {
  const user = server.users.find(latin1(name));
  if (!user) return new ReplyError(`ERR User '${latin1(name)}' not found`);
  const command = server.findCommand(latin1(word));
  const isKnown = command && (!command.subcommands || command.subcommands[keyword(args[0])]);
  if (!isKnown) return new ReplyError(`ERR Command '${latin1(word)}' not found`);
  const full = fullNameOf(command, args);
  if (!hasArity(command.subcommands?.[keyword(args[0])] ?? command, args.length + 1))
    return new ReplyError(`ERR wrong number of arguments for '${full}' command`);
  const denial = user.denial(command, args);
  if (!denial) return OK;
  const what =
    denial.reason === "command" ? `run the '${full}' command` : `access the '${denial.object}' ${denial.reason}`;
  return fromLatin1(`User ${user.name} has no permissions to ${what}`);
};

const NO_FILE = new ReplyError(
  "ERR This Redis instance is not configured to use an ACL file. Users are part of the data here.",
);

const HANDLERS: Subcommands<Handler> = {
  WHOAMI: { arity: 2, run: ({ client }) => fromLatin1(client.user) },
  USERS: { arity: 2, flags: ["admin"], run: ({ server }) => server.users.all.map(({ name }) => fromLatin1(name)) },
  LIST: {
    arity: 2,
    flags: ["admin"],
    run: ({ server }) => server.users.all.map(({ name, words }) => fromLatin1(`user ${name} ${words.join(" ")}`)),
  },
  GETUSER: { arity: 3, flags: ["admin"], run: getUser },
  SETUSER: { arity: -3, flags: ["admin", "may-replicate"], run: (session, args) => runPlanned(planSet, session, args) },
  DELUSER: {
    arity: -3,
    flags: ["admin", "may-replicate"],
    run: (session, args) => runPlanned(planRemove, session, args),
  },
  CAT: { arity: -2, run: categories },
  GENPASS: { arity: -2, run: password },
  LOG: { arity: -2, flags: ["admin"], run: log },
  DRYRUN: { arity: -4, flags: ["admin"], run: tryOut },
  LOAD: { arity: 2, flags: ["admin"], run: () => NO_FILE },
  SAVE: { arity: 2, flags: ["admin"], run: () => NO_FILE },
};

const { subcommands, run } = container("acl", HANDLERS);
const CHANGES: Readonly<Record<string, PlanCommand>> = { SETUSER: planSet, DELUSER: planRemove };

/**
 * Inside a transaction, SETUSER and DELUSER are planned with the other changes; the other subcommands answer as usual.
 */
const plan: PlanCommand = (session, args, context) => {
  const change = CHANGES[keyword(args[0])];
  return change ? change(session, args, context) : { reply: run(session, args) as Reply, operations: [] };
};

export const ACL_COMMAND: SessionCommand = {
  kind: "session",
  name: "acl",
  arity: -2,
  flags: ["no-script"],
  summary: "Manages users and what they may do.",
  subcommands,
  run,
  plan,
};
