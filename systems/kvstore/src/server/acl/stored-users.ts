/**
 * The users as the data has them (store/metadata.ts): for each name, the rules that create the user, as JSON. A user is
 * parsed when it is needed, so neither a start nor a change of one user costs more with many others.
 */
import { KvStoreError } from "../../errors.ts";
import type { ReadablePartsTable } from "../../store/keyspace.ts";
import { MAX_METADATA_NAME_BYTES, readMetadata, versionOf, walkMetadata } from "../../store/metadata.ts";
import { atOnce, mapInSteps, type Steps } from "../../turns.ts";
import type { CommandCatalog } from "./catalog.ts";
import { User } from "./user.ts";

/** The stored size of the users that are kept parsed. They take up to fifty times as much memory. */
const MAX_PARSED_BYTES = 2 * 1024 * 1024;

export interface UserTotals {
  readonly count: number;
  /** Names and stored rules. */
  readonly sizeBytes: number;
}

interface MarkedTotals extends UserTotals {
  readonly mark: Buffer;
}

interface Parsed {
  readonly user: User;
  readonly text: Buffer;
  /** The version of the users in which the text was last seen. */
  mark: Buffer;
}

export const textOfRules = (rules: readonly string[]): Buffer => Buffer.from(JSON.stringify(rules));

export const storedUser = (parts: ReadablePartsTable, name: string): Buffer | undefined =>
  name === "" || name.length > MAX_METADATA_NAME_BYTES ? undefined : readMetadata(parts, "users", name);

export class StoredUsers {
  /** How many bytes of rules were parsed by `find` so far. */
  parsedBytes = 0;
  readonly #catalog: CommandCatalog;
  /** The oldest comes first. */
  readonly #parsed = new Map<string, Parsed>();
  #keptBytes = 0;
  #totals: MarkedTotals | undefined;
  /** Kept apart, since changes that are not committed yet replace the others. */
  #committedTotals: MarkedTotals | undefined;

  constructor(catalog: CommandCatalog) {
    this.#catalog = catalog;
  }

  /** Don't change the user. It is the same object for as long as its rules stay, unless very many others are in use. */
  find(parts: ReadablePartsTable, name: string): User | undefined {
    const mark = versionOf(parts, "users");
    if (!mark) return undefined;
    const known = this.#parsed.get(name);
    if (known?.mark.equals(mark)) return known.user;
    const text = storedUser(parts, name);
    if (text && known?.text.equals(text)) {
      known.mark = Buffer.from(mark);
      return known.user;
    }
    this.#drop(name);
    return (
      text && this.#keep({ user: atOnce(this.open(name, text)), text: Buffer.from(text), mark: Buffer.from(mark) })
    );
  }

  /** Throws `bad-arguments` for rules that this version does not know. Without `text`, returns a new user. */
  *read(name: string, text?: Buffer): Steps<User> {
    const user = new User(name, this.#catalog);
    if (text) yield* mapInSteps(JSON.parse(text.toString()) as readonly string[], (rule) => user.apply(rule));
    return user;
  }

  /** Like `read`, but a user with rules from a newer version has no rights. */
  *open(name: string, text: Buffer): Steps<User> {
    try {
      return yield* this.read(name, text);
    } catch (error) {
      if (error instanceof KvStoreError && error.code === "bad-arguments") return yield* this.read(name);
      throw error;
    }
  }

  totals(parts: ReadablePartsTable): UserTotals {
    const mark = versionOf(parts, "users");
    const known = mark && [this.#totals, this.#committedTotals].find((totals) => totals?.mark.equals(mark));
    if (known) return known;
    const totals = { count: 0, sizeBytes: 0 };
    for (const [name, text] of walkMetadata(parts, "users")) {
      totals.count++;
      totals.sizeBytes += name.length + text.length;
    }
    this.setTotals(parts, totals);
    return totals;
  }

  /** Like `totals`, for the store itself instead of an overlay. */
  committedTotals(parts: ReadablePartsTable): UserTotals {
    const [totals, mark] = [this.totals(parts), versionOf(parts, "users")];
    this.#committedTotals = mark && { ...totals, mark: Buffer.from(mark) };
    return totals;
  }

  /** Call this after a change, to spare the next one a walk over all users. */
  setTotals(parts: ReadablePartsTable, { count, sizeBytes }: UserTotals): void {
    const mark = versionOf(parts, "users");
    this.#totals = mark && { count, sizeBytes, mark: Buffer.from(mark) };
  }

  #keep(parsed: Parsed): User {
    this.parsedBytes += parsed.text.length;
    this.#keptBytes += parsed.text.length;
    for (const name of this.#parsed.keys()) {
      if (this.#keptBytes <= MAX_PARSED_BYTES) break;
      this.#drop(name);
    }
    this.#parsed.set(parsed.user.name, parsed);
    return parsed.user;
  }

  #drop(name: string): void {
    this.#keptBytes -= this.#parsed.get(name)?.text.length ?? 0;
    this.#parsed.delete(name);
  }
}
