/** This shard's copy of the settings (shards/settings/entry.ts): reads it, and logs changes of clients and other shards. */
import { createHash } from "node:crypto";
import { KvStoreError } from "../../errors.ts";
import type { ReplyError } from "../../reply.ts";
import {
  type Change,
  type Entry,
  type Item,
  idOf,
  nextVersion,
  replaces,
  SETTING_KINDS,
  type SettingKind,
  type SettingName,
  type Version,
} from "../../shards/settings/entry.ts";
import { firstBatch, type Index, type SettingsCopy } from "../../shards/settings/sync.ts";
import type { Operation } from "../../store/encoding/entry.ts";
import type { Keyspace, ReadablePartsTable } from "../../store/keyspace.ts";
import { unlessDamaged } from "../../store/lmdb/damage.ts";
import { type MetadataChange, readMetadata } from "../../store/metadata.ts";
import {
  hashOfText,
  hasStamps,
  readSetting,
  STAMPS,
  type StoredItem,
  settingNames,
  stampRowOf,
  versionOfSettings,
} from "../../store/settings.ts";
import { SETTINGS_VERSION } from "../../store/versions.ts";
import { inTurns, mapInSteps, type Steps } from "../../turns.ts";
import { canReadNow, checkSettingsFormat, checkVersions, checkWritable, failureReply } from "../access.ts";
import { activeShards, type Backend } from "../backend.ts";
import type { MetadataWriter } from "../metadata.ts";
import type { Proposer } from "../proposer.ts";
import type { Libraries } from "../scripts/libraries.ts";

export interface StoredSettingsOptions {
  readonly backend: Backend;
  readonly proposer: Pick<Proposer, "propose">;
  readonly metadata: MetadataWriter;
  readonly libraries: Pick<Libraries, "admits">;
}

export type TextChange = SettingName & Omit<Change, "hash"> & Pick<Item, "text">;

export function nextItem(parts: ReadablePartsTable, change: TextChange, now: number): Item {
  const { text } = change;
  return { ...nextVersion(readSetting(parts, change), { ...change, hash: hashOfText(text) }, now), text };
}

const refused = ({ message }: ReplyError): KvStoreError => new KvStoreError("refused", message);

export class StoredSettings implements SettingsCopy {
  readonly #options: StoredSettingsOptions;
  #index: { readonly version: string; readonly index: Promise<Index> } | undefined;

  constructor(options: StoredSettingsOptions) {
    this.#options = options;
  }

  /** Whether users and libraries get stamps: there are shards, and all members of this one know stamps. */
  get isShared(): boolean {
    const { backend } = this.#options;
    return activeShards(backend) !== undefined && !backend.store.isRestoring && !checkSettingsFormat(backend);
  }

  /** Whether a member of this shard is older, or has yet to show that it is not. Unreadable data is no sign of either. */
  get isUpgrading(): boolean {
    const { backend } = this.#options;
    if (checkVersions(backend, SETTINGS_VERSION)) return true;
    return !backend.store.isRestoring && unlessDamaged(() => checkSettingsFormat(backend)) !== undefined;
  }

  /** Records that all members know stamps, so that a later primary need not hear from all of them again. */
  async markFormat(): Promise<void> {
    if (!hasStamps(this.#parts))
      await this.commit((space) => [this.#options.metadata.touchNow(STAMPS.users, { space })]);
  }

  async index(): Promise<Index> {
    const kinds = this.#kinds;
    const version = `${versionOfSettings(this.#parts)} ${kinds}`;
    if (this.#index?.version !== version)
      this.#index = { version, index: Promise.resolve(inTurns(this.#buildIndex(kinds))) };
    return this.#index.index.catch((error: unknown) => {
      this.#index = undefined;
      throw error;
    });
  }

  /** What changes meanwhile also changes the version, so the next index has it. */
  *#buildIndex(kinds: readonly SettingKind[]): Steps<Index> {
    const entries = new Map<string, Entry>();
    const digest = createHash("sha256").update(kinds.join());
    for (const kind of kinds)
      yield* mapInSteps(settingNames(this.#parts, kind), (name) => {
        const { hash, stamp } = readSetting(this.#parts, { kind, name });
        const entry = { kind, name, hash, stamp };
        entries.set(idOf(entry), entry);
        digest.update(JSON.stringify(entry));
      });
    return { digest: digest.digest("base64url"), entries };
  }

  async read(names: readonly SettingName[]): Promise<readonly Item[]> {
    return firstBatch(this.#copiesOf(names));
  }

  *#copiesOf(names: readonly SettingName[]): Generator<Item> {
    for (const name of names) {
      const item = readSetting(this.#parts, name);
      yield { ...item, text: item.text && Buffer.from(item.text) };
    }
  }

  async merge(items: readonly Item[]): Promise<readonly Version[]> {
    const held: Version[] = [];
    await this.commit((space) =>
      items.flatMap((item) => {
        const own = readSetting(space.parts, item);
        const isTaken = replaces(item, own) && this.#admits(space.parts, item);
        const { text: _, ...version } = isTaken ? item : own;
        held.push(version);
        return isTaken ? this.write(space, [{ ...item, isCopy: own.isCopy || item.hash !== own.hash }]) : [];
      }),
    );
    return held;
  }

  #admits(parts: ReadablePartsTable, { kind, stamp, text = Buffer.of() }: Item): boolean {
    if (!this.#kinds.includes(kind)) return false;
    return stamp !== undefined || this.#options.libraries.admits(parts, Buffer.from(text));
  }

  forget(tombstones: readonly Entry[]): Promise<void> {
    return this.commit((space) => {
      const unchanged = tombstones.filter((entry) => !replaces(readSetting(space.parts, entry), entry));
      return this.write(
        space,
        unchanged.map((entry) => ({ ...entry, stamp: undefined, text: undefined })),
      );
    });
  }

  /** Stores the items in a plan's overlay, and returns the operations that do the same. */
  write(space: Keyspace, items: readonly StoredItem[]): readonly Operation[] {
    const { metadata } = this.#options;
    return SETTING_KINDS.flatMap((kind) => {
      const ofKind = items.filter((item) => item.kind === kind);
      const texts = ofKind
        .filter(({ name, hash }) => hash !== hashOfText(readMetadata(space.parts, kind, name)))
        .map(({ name, text }): MetadataChange => [name, text]);
      return [
        ...metadata.changeNow(kind, texts, { space }),
        ...metadata.changeNow(STAMPS[kind], ofKind.map(stampRowOf), { space }),
      ];
    });
  }

  /** Like a deletion, this may use the disk's reserve, and ignores `maxmemory`. Rejects with `refused`. */
  commit(plan: (space: Keyspace) => readonly Operation[]): Promise<void> {
    const { backend, proposer } = this.#options;
    return new Promise((resolve, reject) => {
      const refusal = checkWritable(backend, "now") ?? checkSettingsFormat(backend);
      if (refusal) throw refused(refusal);
      proposer.propose(plan, {
        acknowledged: () => resolve(),
        failed: (error) => reject(refused(failureReply(backend, error))),
      });
    });
  }

  /** In a migration, each shard gets the libraries from the source, at its own pace. */
  get #kinds(): readonly SettingKind[] {
    return SETTING_KINDS.filter((kind) => kind !== "libraries" || !this.#options.backend.store.isImporting);
  }

  get #parts(): ReadablePartsTable {
    const { backend } = this.#options;
    if (!canReadNow(backend)) throw new KvStoreError("refused", "This member is not the primary.");
    return backend.store.reader().parts;
  }
}
