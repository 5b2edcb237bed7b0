/** Plans ACL SETUSER and ACL DELUSER, as generators that acl.ts runs at once or in time slices. */

import { latin1 } from "../../buffers.ts";
import { messageOf } from "../../errors.ts";
import { OK, ReplyError } from "../../reply.ts";
import { OLDER_VERSION } from "../../reply-codes.ts";
import { MAX_METADATA_NAME_BYTES, type MetadataChange } from "../../store/metadata.ts";
import { configIn, hashOfText, readSetting, textOfConfig } from "../../store/settings.ts";
import { mapInSteps, type Steps } from "../../turns.ts";
import { checkSettingsFormat, checkWritable } from "../access.ts";
import { DEFAULT_RULES_SETTING, parseDefaultRules } from "../acl/default-rules.ts";
import { BLANK } from "../acl/selector.ts";
import { storedUser, textOfRules, type UserTotals } from "../acl/stored-users.ts";
import type { User } from "../acl/user.ts";
import { type Args, asCommandResult, at, type CommandResult, type ExecutionContext } from "../command.ts";
import { DEFAULT_USER } from "../session/client-state.ts";
import { deniedSubscribers } from "../session/revoked.ts";
import type { Session } from "../session/session.ts";
import { okBut, planChanges, sharedSetting } from "../session/setting-changes.ts";

export type Change = (session: Session, args: Args, context: ExecutionContext) => Steps<CommandResult>;

/** @limit kvstore: users | ACL SETUSER refuses new users */
const MAX_USERS = 10_000;
/**
 * Per user, as ACL LIST shows them. Parsing that much blocks the event loop for some hundredths of a second.
 * @limit kvstore: one user's rules, as shown by ACL LIST | ACL SETUSER is refused
 */
export const MAX_RULES_BYTES = 256 * 1024;
const TOO_MANY_RULES = new ReplyError(`ERR the rules of a user may have ${MAX_RULES_BYTES / 1024} KiB`);
/**
 * @limit kvstore: the ACL rules of all users together | ACL SETUSER is refused, unless it shortens a user's rules or
 * disables a user
 */
const MAX_USERS_BYTES = 16 * 1024 * 1024;
const NO_ROOM = new ReplyError(`ERR all users together may have ${MAX_USERS_BYTES / 2 ** 20} MiB; delete some first`);
const LONG_NAME = new ReplyError(`ERR the name of a user may have ${MAX_METADATA_NAME_BYTES} bytes`);
const TOO_MANY_NAMES = new ReplyError(`ERR at most ${MAX_USERS} users can be deleted at once`);
const EMPTY_NAME = new ReplyError("ERR the name of a user can't be empty");
const OLDER_SHARDS = new ReplyError(`${OLDER_VERSION}: upgrade all shards first. Nothing was changed`);
const NOT_INFORMED = new ReplyError("TRYAGAIN this new shard does not have the store's users yet. Nothing was changed");
const ONLY_HERE = okBut(
  "only on this shard, since others may have other rules for this user; give all its rules after `reset` to set it everywhere",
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
  return name === "" ? EMPTY_NAME : undefined;
}

export const bytesOfWords = (words: Args): number => words.reduce((sum, { length }) => sum + length + 1, -1);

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

/**
 * For rules that another shard has applied already, since cluster clients send them to all. They are valid, so one can
 * only fail because it has nothing left to do, such as removing a password.
 */
function* applyAgain(user: User, rules: readonly string[]): Steps<undefined> {
  for (const rule of rules) yield* applyRules(user, [rule]);
  user.dropRepeatedSelectors();
  return undefined;
}

function checkGrowth(words: readonly string[], isNew: boolean, after: UserTotals): ReplyError | undefined {
  if (bytesOfRules(words) > MAX_RULES_BYTES) return TOO_MANY_RULES;
  if (isNew && after.count > MAX_USERS) return new ReplyError("ERR too many users");
  return after.sizeBytes > MAX_USERS_BYTES ? NO_ROOM : undefined;
}

/** Whether this is a new shard that would take an existing user for a new one, and so replace it. */
function lacksUsers({ server: { backend, settings } }: Session): boolean {
  const { shards } = backend;
  if (shards?.ownedSlots !== 0 || !settings.sync) return false;
  return shards.storeId === undefined ? shards.topology.shard > 0 : !settings.sync.isInformed;
}

/** ACL SETUSER name rule ... */
export const planSetUser: Change = function* (session, args, context) {
  const { metadata, users, settings } = session.server;
  const { parts } = context.space;
  const name = latin1(at(args, 1));
  const rules = checkName(name) ?? (yield* rulesIn(args.slice(2)));
  if (rules instanceof ReplyError) return asCommandResult(rules);
  if (lacksUsers(session)) return asCommandResult(NOT_INFORMED);
  if (name === DEFAULT_USER) return planDefaultRules(session, rules, context);
  const shared = sharedSetting(session, context, { kind: "users", name });
  const command = shared && settings.sync?.hasPeers ? hashOfText(rules.join(" ")).slice(0, 6) : undefined;
  const apply = command && shared?.commands?.includes(command) ? applyAgain : applyRules;
  const storedRules = storedUser(parts, name);
  // A new user also adds its name to the total size, hence the negative start.
  const storedBytes = storedRules?.length ?? -name.length;
  const user = yield* users.stored.parse(name, storedRules);
  // Redis 7.4 gives new users this flag. Those that were stored without it stay as they are.
  if (!storedRules) user.apply("sanitize-payload");
  const refusal = (yield* apply(user, rules)) ?? session.transaction.failOn(metadata.refusal());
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
  const isEdit = !rules.some((rule) => rule.toLowerCase() === "reset");
  const staysHere = isEdit && shared && settings.sync?.mayConflict(shared);
  const { operations, afterCommit } = staysHere
    ? { operations: metadata.changeNow("users", [[name, text]], context), afterCommit: [] }
    : planChanges(session, context, "users", [[name, text]], { isEdit, command });
  users.stored.setTotals(parts, after);
  const reply = staysHere && !settings.sync?.isUpgrading ? ONLY_HERE : OK;
  return { reply, operations, afterCommit: [...afterCommit, () => disconnectSubscribers(session, user)] };
};

function planDefaultRules(session: Session, rules: readonly string[], context: ExecutionContext): CommandResult {
  const { backend, settings, users } = session.server;
  const name = DEFAULT_RULES_SETTING;
  const stored = configIn(readSetting(context.space.parts, { kind: "config", name }));
  const present = stored ?? settings.config.sourceOf(name).startup;
  let text: string;
  try {
    ({ text } = parseDefaultRules(users.catalog, present.split(" ").concat(rules)));
  } catch (error) {
    return asCommandResult(new ReplyError(`ERR ${messageOf(error)}`));
  }
  const older = settings.sync?.isUpgrading ? OLDER_SHARDS : checkSettingsFormat(backend);
  // On a full disk, FLUSHALL may be the way out.
  const refusal = session.transaction.failOn(checkWritable(backend, "now") ?? older);
  if (refusal) return asCommandResult(refusal);
  return { reply: OK, ...planChanges(session, context, "config", [[name, textOfConfig(text)]]) };
}

function disconnectSubscribers(session: Session, user: User): void {
  for (const other of deniedSubscribers(session.server.sessions(), user)) session.disconnect(other);
}

/** ACL DELUSER name ... */
export const planDeleteUsers: Change = function* (session, [, ...words], context) {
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
  let deleted = 0;
  yield* mapInSteps([...names], (name) => {
    const shared = sharedSetting(session, context, { kind: "users", name });
    const text = storedUser(parts, name);
    // Another shard may still have the user, or may have got the same command first.
    if (text || shared) changes.push([name, undefined]);
    if (text || shared?.isCopy) deleted++;
    if (!text) return;
    count--;
    sizeBytes -= name.length + text.length;
  });
  const { operations, afterCommit } = planChanges(session, context, "users", changes);
  users.stored.setTotals(parts, { count, sizeBytes });
  return { reply: deleted, operations, afterCommit: [...afterCommit, () => disconnectUsers(session, names)] };
};

function disconnectUsers(session: Session, users: ReadonlySet<string>): void {
  for (const other of session.server.sessions()) if (users.has(other.client.user)) session.disconnect(other);
}
