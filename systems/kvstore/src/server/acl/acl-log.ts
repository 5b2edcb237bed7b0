/** What users were denied, as ACL LOG shows it. If the same denial repeats within a minute, it is only counted. */
const GROUPING_MS = 60_000;
/** How many of the latest entries are compared with a new one. */
const MAX_COMPARED = 10;
/** The longest key or name that is logged, in characters. */
const MAX_LOGGED_LENGTH = 1024;

export interface DeniedCall {
  readonly reason: "command" | "key" | "channel" | "auth";
  readonly context: "toplevel" | "multi" | "lua";
  readonly object: string;
  readonly user: string;
  /** In the format of CLIENT INFO. */
  readonly client: string;
}

export interface LoggedDenial extends DeniedCall {
  readonly count: number;
  readonly id: number;
  readonly firstAtMs: number;
  readonly atMs: number;
}

export class AclLog {
  /** The newest entry comes first. */
  #entries: readonly LoggedDenial[] = [];
  #nextId = 0;
  readonly #counts = { auth: 0, command: 0, key: 0, channel: 0 };

  get entries(): readonly LoggedDenial[] {
    return this.#entries;
  }

  /** By the names that INFO uses. */
  get counts(): Readonly<Record<string, number>> {
    const { auth, command, key, channel } = this.#counts;
    return {
      acl_access_denied_auth: auth,
      acl_access_denied_cmd: command,
      acl_access_denied_key: key,
      acl_access_denied_channel: channel,
    };
  }

  add(denied: DeniedCall, limit: number): void {
    this.#counts[denied.reason]++;
    const [object, user] = [denied.object, denied.user].map((text) => text.slice(0, MAX_LOGGED_LENGTH)) as [
      string,
      string,
    ];
    const call = { ...denied, object, user };
    const atMs = Date.now();
    const same = this.#entries
      .slice(0, MAX_COMPARED)
      .find((entry) => atMs - entry.atMs <= GROUPING_MS && groupingKeyOf(entry) === groupingKeyOf(call));
    const { id, firstAtMs, count } = same ?? { id: this.#nextId++, firstAtMs: atMs, count: 0 };
    const entry = { ...call, id, firstAtMs, count: count + 1, atMs };
    this.#entries = [entry, ...this.#entries.filter((other) => other !== same)].slice(0, limit);
  }

  clear(): void {
    this.#entries = [];
  }
}

const groupingKeyOf = ({ reason, context, object, user }: DeniedCall): string =>
  [reason, context, object, user].join("\0");
