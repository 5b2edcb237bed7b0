/**
 * Authentication and ACL checks. A refusal (a "denial") is recorded for ACL LOG. Users are stored in the replicated
 * data (store/metadata.ts), so every member knows the same ones. The user `default` is not among them: its
 * passwords are those that the server was started with, and acl/default-rules.ts has its rules.
 */

import { messageOf } from "../../errors.ts";
import { ReplyError } from "../../reply.ts";
import { metadataNames } from "../../store/metadata.ts";
import { isTooLarge, metered, WorkMeter } from "../../store/meter.ts";
import type { Steps } from "../../turns.ts";
import { AclLog, type DeniedCall } from "../acl/acl-log.ts";
import { CommandCatalog } from "../acl/catalog.ts";
import { type DefaultRules, parseDefaultRules } from "../acl/default-rules.ts";
import type { Denial } from "../acl/selector.ts";
import { StoredUsers, storedUser, type UserTotals } from "../acl/stored-users.ts";
import { User } from "../acl/user.ts";
import type { Backend } from "../backend.ts";
import { type Args, type CommandSpec, keyword } from "../command.ts";
import type { Passwords } from "../passwords.ts";
import type { RuntimeConfig } from "../runtime-config.ts";
import { clientLine } from "./client-line.ts";
import { DEFAULT_USER } from "./client-state.ts";
import type { Command } from "./command.ts";
import { LOADING } from "./read-access.ts";
import type { Session } from "./session.ts";

export interface UsersOptions {
  readonly backend: Pick<Backend, "store">;
  readonly config: RuntimeConfig;
  readonly commands: readonly Command[];
  readonly passwords: Passwords;
}

/** Options of SORT whose patterns name further keys. */
const namesKeys = (option: string): boolean => option === "BY" || option === "GET";

const USER_DELETED = new ReplyError("NOPERM this user does not exist any more");

/**
 * The work limit for one command's ACL check, in steps of about a microsecond: a base, and more per argument.
 * @limit kvstore: the work of one command's ACL check, in steps of about a microsecond. Each argument raises the limit
 * slightly | the command is refused. Give the user's ACL patterns different literal prefixes
 */
const MAX_CHECK_STEPS = 30_000;
const CHECK_STEPS_PER_WORD = 4;
const PARSED_BYTES_PER_STEP = 4;
const TOO_COSTLY = new ReplyError(
  "ERR checking this command against the patterns of the user needs too much work; nothing was done. Name fewer keys or channels at once, or begin the patterns with literal text",
);

/** The work limit for the ACL checks of commands with this many arguments in all. */
export const checkStepsFor = (words: number): number => MAX_CHECK_STEPS + CHECK_STEPS_PER_WORD * words;

export const checkMeterFor = (words: number): WorkMeter =>
  new WorkMeter({ maxBytes: Number.POSITIVE_INFINITY, maxSteps: checkStepsFor(words) });

/** The result of a check, or a refusal if the check exceeds the meter's limit. */
export function checkWithin<T>(meter: WorkMeter, check: () => T): T | ReplyError {
  try {
    return metered(meter, check);
  } catch (error) {
    if (isTooLarge(error)) return TOO_COSTLY;
    throw error;
  }
}

export class Users {
  readonly stored: StoredUsers;
  readonly catalog: CommandCatalog;
  readonly aclLog = new AclLog();
  readonly #options: UsersOptions;
  /** Undefined while `default` may do everything. */
  #default: (DefaultRules & { readonly user: User }) | undefined;

  constructor(options: UsersOptions) {
    this.#options = options;
    this.catalog = new CommandCatalog(options.commands);
    this.stored = new StoredUsers(this.catalog);
  }

  get defaultRules(): string {
    return this.#default?.text ?? "";
  }

  /** Returns the reason if the rules are invalid. */
  setDefaultRules(text: string): string | undefined {
    try {
      const rules = parseDefaultRules(this.catalog, text.split(/\s+/));
      this.#default = rules.text === "" ? undefined : { ...rules, user: this.#defaultUser(rules.text) };
      return undefined;
    } catch (error) {
      return messageOf(error);
    }
  }

  /** Whether the command needs no check, as nearly all of `default` do. */
  isExempt({ client }: Session, name: string): boolean {
    return client.user === DEFAULT_USER && !this.#default?.restricted.has(name);
  }

  /** The names of all users in order, including `default`. */
  get names(): readonly string[] {
    return [...metadataNames(this.#parts, "users"), DEFAULT_USER].sort();
  }

  get totals(): UserTotals {
    return this.stored.committedTotals(this.#parts);
  }

  /** Like `find`, but the user is not kept in memory. */
  *peek(name: string): Steps<User | undefined> {
    if (name === DEFAULT_USER) return this.#defaultUser();
    const text = storedUser(this.#parts, name);
    return text && (yield* this.stored.parseOrDeny(name, text));
  }

  /** The length of the user's stored rules; 0 if there are none. */
  sizeOf(name: string): number {
    return storedUser(this.#parts, name)?.length ?? 0;
  }

  find(name: string): User | undefined {
    return name === DEFAULT_USER ? this.#defaultUser() : this.stored.find(this.#parts, name);
  }

  /** Returns whether the log-in succeeded. */
  logIn(session: Session, name: string, password: Buffer): boolean {
    if (!this.stored.find(this.#parts, name)?.mayLogIn(password, session.origin.isTrusted)) return false;
    session.client.user = name;
    session.isAuthenticated = true;
    return true;
  }

  deniedLogIn(session: Session, user: string): void {
    this.#log(
      session,
      { reason: "auth", object: session.lastCommand.toUpperCase() },
      session.transaction.isOpen ? "multi" : "toplevel",
      user,
    );
  }

  /** Logs a failed AUTH on the Sentinel port. `client` is in the format of CLIENT INFO. */
  deniedLogInElsewhere(client: string, user: string): void {
    const entry = { reason: "auth", context: "toplevel", object: "AUTH", user, client } as const;
    this.aclLog.add(entry, this.#options.config.denialsLength);
  }

  /** The error for a command that the client's user may not run; undefined if it may. */
  denial(
    session: Session,
    command: Command,
    args: Args,
    context: DeniedCall["context"] = session.transaction.isOpen ? "multi" : "toplevel",
  ): ReplyError | undefined {
    const denial = this.#check(session, command, args);
    if (!denial || denial instanceof ReplyError) return denial;
    this.#log(session, denial, context);
    const pattern = command.readsPatterns && denial.object === "*" && args.map(keyword).find(namesKeys);
    if (pattern) return new ReplyError(`ERR ${pattern} option of SORT denied due to insufficient ACL permissions.`);
    return new ReplyError(`NOPERM ${textOf(denial, session.client.user)}`);
  }

  /** Like `denial`, for a command in a script. */
  denialInScript(session: Session, name: string, args: Args): ReplyError | undefined {
    if (session.client.user === DEFAULT_USER && !this.#default) return undefined;
    const command = this.catalog.get(name.toLowerCase());
    const denial = command && this.#check(session, command, args);
    if (!denial || denial instanceof ReplyError) return denial;
    this.#log(session, denial, "lua");
    return new ReplyError(`ERR ACL failure in script: ${textOf(denial, session.client.user)}`);
  }

  /** Like `denial` for any user, but nothing is logged. */
  dryRun(session: Session, user: User, command: CommandSpec, args: Args): Denial | ReplyError | undefined {
    const meter = checkMeterFor(args.length);
    const denial = checkWithin(meter, () => user.denial(command, args));
    session.client.checkSteps += meter.steps;
    return denial;
  }

  #check(session: Session, command: CommandSpec, args: Args): Denial | ReplyError | undefined {
    if (this.isExempt(session, command.name)) return undefined;
    if (session.client.user === DEFAULT_USER) return this.#default?.user.denial(command, args);
    if (this.#options.backend.store.isRestoring) return LOADING;
    const { parsedBytes } = this.stored;
    const user = this.stored.find(this.#parts, session.client.user);
    session.client.checkSteps += (this.stored.parsedBytes - parsedBytes) / PARSED_BYTES_PER_STEP;
    if (user) return this.dryRun(session, user, command, args);
    session.isEnding = true;
    return USER_DELETED;
  }

  #log(
    session: Session,
    denial: Pick<DeniedCall, "reason" | "object">,
    context: DeniedCall["context"],
    user?: string,
  ): void {
    const client = clientLine(session).trimEnd();
    const entry = { ...denial, context, user: user ?? session.client.user, client };
    this.aclLog.add(entry, this.#options.config.denialsLength);
  }

  get #parts() {
    return this.#options.backend.store.reader().parts;
  }

  #defaultUser(rules = this.defaultRules): User {
    const passwords = this.#options.passwords().map((password) => `>${Buffer.from(password).toString("latin1")}`);
    const user = new User(DEFAULT_USER, this.catalog);
    for (const rule of ["on", ...(passwords.length > 0 ? passwords : ["nopass"]), ...DEFAULT_RULES]) user.apply(rule);
    for (const rule of rules.split(" ")) user.apply(rule);
    return user;
  }
}

const DEFAULT_RULES = ["sanitize-payload", "~*", "&*", "+@all"];

/** As in Redis, the error does not repeat the key or the channel. */
const textOf = ({ reason, object }: Denial, user: string): string =>
  reason === "command"
    ? `User ${user} has no permissions to run the '${object}' command`
    : `No permissions to access a ${reason}`;
