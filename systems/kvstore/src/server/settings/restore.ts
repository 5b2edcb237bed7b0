/** What a restore of a shard does with the users and function libraries of its backup. */
import { nextVersion, type SettingKind } from "../../shards/settings/entry.ts";
import type { MetadataChange, MetadataKind } from "../../store/metadata.ts";
import { readSetting, STAMPS, settingNames, stampRowOf } from "../../store/settings.ts";
import type { Store } from "../../store/store.ts";

type Changes = readonly [table: MetadataKind, changes: readonly MetadataChange[]];

/** All shards are restored: the backup's texts become the newest, and what it lacks is deleted. */
export function stampRestored(store: Store, kind: SettingKind): Changes {
  const [live, staged] = [store.reader().parts, store.stagedScratch().parts];
  const names = new Set([...settingNames(live, kind), ...settingNames(staged, kind)]);
  const rows = [...names].flatMap((name) => {
    const [old, { hash }] = [readSetting(live, { kind, name }), readSetting(staged, { kind, name })];
    return old.hash || hash ? [stampRowOf(nextVersion(old, { hash }, store.clockMs()))] : [];
  });
  return [STAMPS[kind], rows];
}

/** One shard is restored: the store's present texts and deletions stay, and the backup only fills the gaps. */
export function keepPresent(store: Store, kind: SettingKind): Changes {
  const { parts } = store.reader();
  const texts = settingNames(parts, kind).map((name): MetadataChange => {
    const { text } = readSetting(parts, { kind, name });
    return [name, text && Buffer.from(text)];
  });
  return [kind, texts];
}
