/**
 * Who may log in, and what they may do. Users are stored in the data (store/metadata.ts), so every member knows the same
 * ones. The user `default` is not stored: it may do everything, and its passwords are those that the server was started
 * with.
 */
import { KvStoreError } from "../../errors.ts";
import { ReplyError } from "../../reply.ts";
import { readAllMetadata, versionOf } from "../../store/metadata.ts";
import { AclLog, type DeniedCall, type LoggedDenial } from "../acl/acl-log.ts";
import { type CommandCatalog, catalogOf, type Denial } from "../acl/selector.ts";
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

export class Users {
  readonly #options: UsersOptions;
  readonly #catalog: CommandCatalog;
  readonly #denials = new AclLog();
  #mark: Buffer | undefined;
  #users: ReadonlyMap<string, User> = new Map();

  constructor(options: UsersOptions) {
    this.#options = options;
    this.#catalog = catalogOf(options.commands);
  }

  /** Every command by its full name. */
  get catalog(): CommandCatalog {
    return this.#catalog;
  }

  /** All users by name, including `default`. */
  get all(): readonly User[] {
    return [...this.#current().values(), this.#defaultUser()].sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  find(name: string): User | undefined {
    return name === DEFAULT_USER ? this.#defaultUser() : this.#current().get(name);
  }

  /** The newest denial comes first. */
  get denials(): readonly LoggedDenial[] {
    return this.#denials.entries;
  }

  get denialCounts(): Readonly<Record<string, number>> {
    return this.#denials.counts;
  }

  forgetDenials(): void {
    this.#denials.clear();
  }

  /** Returns whether the log-in succeeded. */
  logIn(session: Session, name: string, password: Buffer): boolean {
    if (!this.#current().get(name)?.mayLogIn(password)) return false;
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

  /** For a port with sessions of its own. `client` describes one, in the format of CLIENT INFO. */
  deniedLogInElsewhere(client: string, user: string): void {
    const entry = { reason: "auth", context: "toplevel", object: "AUTH", user, client } as const;
    this.#denials.add(entry, this.#options.config.denialsLength);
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

  /** Like `denial`, for a command in a script. `name` must be in lower case. */
  denialInScript(session: Session, name: string, args: Args): ReplyError | undefined {
    if (session.client.user === DEFAULT_USER) return undefined;
    const command = this.#catalog.get(name);
    const denial = command && this.#check(session, command, args);
    if (!denial || denial instanceof ReplyError) return denial;
    this.#log(session, denial, "lua");
    return new ReplyError(`ERR ACL failure in script: ${textOf(denial, session.client.user)}`);
  }

  #check(session: Session, command: CommandSpec, args: Args): Denial | ReplyError | undefined {
    if (this.#options.backend.store.isRestoring) return LOADING;
    const user = this.#current().get(session.client.user);
    if (user) return user.denial(command, args);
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
    this.#denials.add(entry, this.#options.config.denialsLength);
  }

  #current(): ReadonlyMap<string, User> {
    const { parts } = this.#options.backend.store.reader();
    const mark = versionOf(parts, "users");
    if (mark === undefined) return new Map();
    if (!this.#mark?.equals(mark)) {
      this.#users = new Map([...readAllMetadata(parts, "users")].map(([name, text]) => [name, this.#open(name, text)]));
      this.#mark = Buffer.from(mark);
    }
    return this.#users;
  }

  /** A user with rules from a newer version, which this one does not know, has no rights. */
  #open(name: string, text: Buffer): User {
    try {
      return this.read(name, text);
    } catch (error) {
      if (error instanceof KvStoreError && error.code === "bad-arguments") return this.read(name);
      throw error;
    }
  }

  /** Reads a stored user. Without `text`, returns a new user. */
  read(name: string, text?: Buffer): User {
    const user = new User(name, this.#catalog);
    for (const rule of text ? (JSON.parse(text.toString()) as readonly string[]) : []) user.apply(rule);
    return user;
  }

  #defaultUser(): User {
    const passwords = this.#options.passwords().map((password) => `>${Buffer.from(password).toString("latin1")}`);
    const user = new User(DEFAULT_USER, this.#catalog);
    for (const rule of ["on", ...(passwords.length > 0 ? passwords : ["nopass"]), ...DEFAULT_RULES]) user.apply(rule);
    return user;
  }
}

const DEFAULT_RULES = ["sanitize-payload", "~*", "&*", "+@all"];

/** The form in which a user is stored. */
export const textOfUser = ({ words }: User): Buffer => Buffer.from(JSON.stringify(words));

/** As in Redis, the error does not repeat the key or the channel. */
const textOf = ({ reason, object }: Denial, user: string): string =>
  reason === "command"
    ? `User ${user} has no permissions to run the '${object}' command`
    : `No permissions to access a ${reason}`;
