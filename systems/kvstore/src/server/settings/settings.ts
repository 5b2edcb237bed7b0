/**
 * A member's part in the settings of the store. It applies what the log brings, and takes a CONFIG SET to the log: at
 * once if it can, through the primary if it is a replica, and else every second until that has worked.
 */
import { pause } from "@coracle/base/async";
import { LeaseLogError } from "@coracle/lease-log/errors";
import { messageOf } from "../../errors.ts";
import type { Item } from "../../shards/settings/entry.ts";
import { CONFIRM_MS, type SettingsSync, type SpreadOutcome } from "../../shards/settings/sync.ts";
import { unlessDamaged } from "../../store/lmdb/damage.ts";
import { type MetadataKind, versionOf } from "../../store/metadata.ts";
import { readSetting, STAMPS, textOfConfig } from "../../store/settings.ts";
import { SETTINGS_VERSION } from "../../store/versions.ts";
import { checkVersions } from "../access.ts";
import { type Backend, isPrimary } from "../backend.ts";
import type { ConfigChange, MemberConfig } from "./member-config.ts";
import { nextItem, type StoredSettings } from "./stored-settings.ts";

/** What a replica asks of its primary. Words are Latin-1. */
export type Forwarded =
  | { readonly type: "config"; readonly changes: readonly ConfigChange[]; readonly isRetry: boolean }
  | { readonly type: "acl"; readonly user: string; readonly words: readonly string[] };

export interface ConfigOutcome {
  /** Where the change does not hold yet, and why. */
  readonly caveat?: string | undefined;
}

const STORE_EVERY_MS = 1000;
const MAX_ATTEMPTS = 8;
const BACKOFF_MS = 10;
const CONFIRMED: SpreadOutcome = { behind: [], isOverruled: false };

export function caveatOf({ behind, isOverruled }: SpreadOutcome): string | undefined {
  if (isOverruled) return "a change of the same name on another shard has replaced it; send it again";
  if (behind.length === 0) return undefined;
  return `not confirmed by shard ${behind.join(", ")}; it is stored, and arrives there once that shard takes writes`;
}

const notStored = (why: string): ConfigOutcome => ({ caveat: `only on this member until it can be stored: ${why}` });

export class Settings {
  readonly config: MemberConfig;
  readonly stored: StoredSettings;
  /** Set while this member is the primary of a shard. */
  sync: SettingsSync | undefined;
  onUsersChanged: (() => void) | undefined;
  readonly #backend: Backend;
  readonly #isBusy: () => boolean;
  readonly #versions = new Map<MetadataKind, string | undefined>();
  #timer: NodeJS.Timeout | undefined;
  #isStopped = false;

  /** `isBusy`: whether a slow script holds up all writes. */
  constructor(backend: Backend, config: MemberConfig, stored: StoredSettings, isBusy: () => boolean) {
    this.#backend = backend;
    this.config = config;
    this.stored = stored;
    this.#isBusy = isBusy;
    // Deferred, since a new `maxmemory` proposes evictions, which must not happen within a step of the log.
    backend.store.onApplied = () => queueMicrotask(this.#refresh);
    this.#refresh();
  }

  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#timer);
  }

  readonly #refresh = (): void => {
    if (this.#isStopped || this.#backend.store.isRestoring) return;
    if (this.#hasChanged(STAMPS.config)) this.config.reload();
    if (this.#hasChanged("users")) this.onUsersChanged?.();
  };

  #hasChanged(kind: MetadataKind): boolean {
    const { parts } = this.#backend.store.ownership.space;
    const version = parts.isUnused ? undefined : unlessDamaged(() => versionOf(parts, kind)?.toString("latin1"));
    if (version === this.#versions.get(kind)) return false;
    this.#versions.set(kind, version);
    return true;
  }

  /** Spreads what `commit` has changed in this shard. If a concurrent change wins, `commit` runs again on top of it. */
  async commitEverywhere(commit: () => Promise<readonly Item[]>, maxAttempts = MAX_ATTEMPTS): Promise<SpreadOutcome> {
    // This member may lose its role meanwhile, and the other shards must be asked all the same.
    const syncBefore = this.sync;
    for (let attempt = 1; ; attempt++) {
      const items = await commit();
      const sync = this.sync ?? syncBefore;
      const outcome = sync && items.length > 0 ? await sync.spread(items) : CONFIRMED;
      if (!outcome.isOverruled || attempt === maxAttempts) return outcome;
      await pause(Math.random() * BACKOFF_MS * 2 ** attempt);
    }
  }

  /** Stores changes that `config` has applied. Takes a few seconds at most, and never rejects. */
  async storeConfig(changes: readonly ConfigChange[]): Promise<ConfigOutcome> {
    const done = new AbortController();
    const timedOut = pause(CONFIRM_MS + STORE_EVERY_MS, done.signal).then(() => ({
      caveat: "only this member has confirmed it so far; it goes on trying",
    }));
    const outcome = await Promise.race([this.#send(changes, false), timedOut]);
    done.abort();
    this.#retryLater();
    return outcome;
  }

  #retryLater(): void {
    if (this.#isStopped || this.config.unstored.length === 0) return;
    this.#timer ??= setTimeout(async () => {
      const { unstored } = this.config;
      if (unstored.length > 0) await this.#send(unstored, true);
      this.#timer = undefined;
      this.#retryLater();
    }, STORE_EVERY_MS).unref();
  }

  #send(changes: readonly ConfigChange[], isRetry: boolean): Promise<ConfigOutcome> {
    if (isPrimary(this.#backend.log.status())) return this.commitConfig(changes, isRetry);
    return this.forward<ConfigOutcome>({ type: "config", changes, isRetry }).then(
      (outcome) => outcome ?? {},
      (error: unknown) => notStored(messageOf(error)),
    );
  }

  /** On the primary. A retry leaves a name alone that was changed since. Never rejects. */
  async commitConfig(changes: readonly ConfigChange[], isRetry: boolean): Promise<ConfigOutcome> {
    // Until the upgrade is done, OK means what it means on the older members.
    if (checkVersions(this.#backend, SETTINGS_VERSION)) return {};
    if (this.#isBusy()) return notStored("a slow script is running");
    const commit = async (): Promise<readonly Item[]> => {
      const items: Item[] = [];
      await this.stored.commit((space) => {
        for (const { name, value, time } of changes) {
          const change = { kind: "config", name, text: textOfConfig(value) } as const;
          const isOutdated = isRetry && time <= (readSetting(space.parts, change).stamp?.time ?? 0);
          if (!isOutdated) items.push(nextItem(space.parts, change, time));
        }
        return this.stored.write(space, items);
      });
      return items;
    };
    return this.commitEverywhere(commit).then(
      (outcome) => ({ caveat: caveatOf(outcome) }),
      (error: unknown) => notStored(messageOf(error)),
    );
  }

  /** Resolves with the primary's answer; undefined if it runs an earlier version. Rejects with a LeaseLogError. */
  async forward<Answer>(request: Forwarded): Promise<Answer | undefined> {
    const { forwarding } = this.#backend.log;
    if (!forwarding) throw new LeaseLogError("not-primary", "this member is not the primary");
    const answer = await forwarding.request(Buffer.from(JSON.stringify(request)), 3 * CONFIRM_MS);
    return answer && JSON.parse(answer.toString());
  }
}
