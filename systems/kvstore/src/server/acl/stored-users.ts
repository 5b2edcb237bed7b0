/**
 * The ACL users in the replicated store (store/metadata.ts): for each name, the rules that create the user, as JSON. A
 * user is parsed when it is needed, so neither a start nor a change of one user costs more with many others.
 */
import { KvStoreError } from "../../errors.ts";
import type { ReadablePartsTable } from "../../store/keyspace.ts";
import { MAX_METADATA_NAME_BYTES, readMetadata, versionOf, walkMetadata } from "../../store/metadata.ts";
import { atOnce, mapInSteps, type Steps } from "../../turns.ts";
import type { CommandCatalog } from "./catalog.ts";
import { User } from "./user.ts";

/** The size of the cache of parsed users, in stored bytes. Parsed, they take up to fifty times as much memory. */
const MAX_PARSED_BYTES = 2 * 1024 * 1024;

export interface UserTotals {
  readonly count: number;
  /** Names and stored rules. */
  readonly sizeBytes: number;
}

interface VersionedTotals extends UserTotals {
  readonly version: Buffer;
}

interface CachedUser {
  readonly user: User;
  readonly text: Buffer;
  /** The version of the users' table at which `text` was last found to be current. */
  version: Buffer;
}

export const textOfRules = (rules: readonly string[]): Buffer => Buffer.from(JSON.stringify(rules));

export const storedUser = (parts: ReadablePartsTable, name: string): Buffer | undefined =>
  name === "" || name.length > MAX_METADATA_NAME_BYTES ? undefined : readMetadata(parts, "users", name);

export class StoredUsers {
  /** How many bytes of rules were parsed by `find` so far. */
  parsedBytes = 0;
  readonly #catalog: CommandCatalog;
  /** The oldest comes first. */
  readonly #parsed = new Map<string, CachedUser>();
  #cachedBytes = 0;
  #totals: VersionedTotals | undefined;
  /** The totals of the committed data. Cached separately, since uncommitted changes overwrite `#totals`. */
  #committedTotals: VersionedTotals | undefined;

  constructor(catalog: CommandCatalog) {
    this.#catalog = catalog;
  }

  /** The cached user, which must not be modified. It stays the same object until its rules change or it is evicted. */
  find(parts: ReadablePartsTable, name: string): User | undefined {
    const version = versionOf(parts, "users");
    if (!version) return undefined;
    const cached = this.#parsed.get(name);
    if (cached?.version.equals(version)) return cached.user;
    const text = storedUser(parts, name);
    if (text && cached?.text.equals(text)) {
      cached.version = Buffer.from(version);
      return cached.user;
    }
    this.#evict(name);
    return (
      text &&
      this.#cache({
        user: atOnce(this.parseOrDeny(name, text)),
        text: Buffer.from(text),
        version: Buffer.from(version),
      })
    );
  }

  /** Throws `bad-arguments` for rules that this version does not know. Without `text`, returns a new user. */
  *parse(name: string, text?: Buffer): Steps<User> {
    const user = new User(name, this.#catalog);
    if (text) yield* mapInSteps(JSON.parse(text.toString()) as readonly string[], (rule) => user.apply(rule));
    return user;
  }

  /** Like `parse`, but a user with rules from a newer version has no rights. */
  *parseOrDeny(name: string, text: Buffer): Steps<User> {
    try {
      return yield* this.parse(name, text);
    } catch (error) {
      if (error instanceof KvStoreError && error.code === "bad-arguments") return yield* this.parse(name);
      throw error;
    }
  }

  totals(parts: ReadablePartsTable): UserTotals {
    const version = versionOf(parts, "users");
    const cached = version && [this.#totals, this.#committedTotals].find((totals) => totals?.version.equals(version));
    if (cached) return cached;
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
    const [totals, version] = [this.totals(parts), versionOf(parts, "users")];
    this.#committedTotals = version && { ...totals, version: Buffer.from(version) };
    return totals;
  }

  /** Call this after a change, to spare the next one a walk over all users. */
  setTotals(parts: ReadablePartsTable, { count, sizeBytes }: UserTotals): void {
    const version = versionOf(parts, "users");
    this.#totals = version && { count, sizeBytes, version: Buffer.from(version) };
  }

  #cache(parsed: CachedUser): User {
    this.parsedBytes += parsed.text.length;
    this.#cachedBytes += parsed.text.length;
    for (const name of this.#parsed.keys()) {
      if (this.#cachedBytes <= MAX_PARSED_BYTES) break;
      this.#evict(name);
    }
    this.#parsed.set(parsed.user.name, parsed);
    return parsed.user;
  }

  #evict(name: string): void {
    this.#cachedBytes -= this.#parsed.get(name)?.text.length ?? 0;
    this.#parsed.delete(name);
  }
}
