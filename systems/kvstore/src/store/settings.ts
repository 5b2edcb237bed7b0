/**
 * How settings (shards/settings/entry.ts) are stored. Their texts are metadata (metadata.ts), as earlier versions read
 * them. Each kind has a second table with the stamps, as JSON under the same names.
 */
import { createHash } from "node:crypto";
import { ABSENT, type Item, SETTING_KINDS, type SettingKind, type SettingName } from "../shards/settings/entry.ts";
import type { ReadablePartsTable } from "./keyspace.ts";
import { type MetadataChange, type MetadataKind, metadataNames, readMetadata, versionOf } from "./metadata.ts";

export const STAMPS = {
  config: "configStamps",
  users: "userStamps",
  libraries: "libraryStamps",
} as const satisfies Record<SettingKind, MetadataKind>;

export interface StoredItem extends Item {
  /** Whether the text came from another shard, and no client has sent the same change here since. */
  readonly isCopy?: boolean | undefined;
}

type StampRow = Omit<StoredItem, "kind" | "name" | "text">;

export const hashOfText = (text: Uint8Array | string | undefined): string =>
  text === undefined ? ABSENT : createHash("sha256").update(text).digest("base64url").slice(0, 22);

/** The text is only valid until the next change. */
export function readSetting(parts: ReadablePartsTable, { kind, name }: SettingName): StoredItem {
  const row = readMetadata(parts, STAMPS[kind], name);
  const stamped = row && (JSON.parse(row.toString()) as StampRow);
  const text = readMetadata(parts, kind, name);
  const item = { kind, name, text, hash: hashOfText(text) };
  if (!stamped?.stamp || stamped.hash === item.hash) return { ...stamped, ...item };
  // An earlier version or a migration has changed the text, at some time after the stamp.
  const time = stamped.stamp.time + 1;
  return { ...item, stamp: { since: time, time } };
}

/** In order, with the tombstones. */
export const settingNames = (parts: ReadablePartsTable, kind: SettingKind): readonly string[] =>
  [...new Set([...metadataNames(parts, kind), ...metadataNames(parts, STAMPS[kind])])].sort();

export const stampRowOf = ({
  name,
  hash,
  stamp,
  ancestors,
  commands,
  isCopy,
}: StampRow & SettingName): MetadataChange => [
  name,
  stamp && Buffer.from(JSON.stringify({ hash, stamp, ancestors, commands, isCopy })),
];

export const isStamped = (parts: ReadablePartsTable, kind: MetadataKind, name: string): boolean =>
  kind in STAMPS && readMetadata(parts, STAMPS[kind as SettingKind], name) !== undefined;

export const hasStamps = (parts: ReadablePartsTable): boolean =>
  SETTING_KINDS.some((kind) => versionOf(parts, STAMPS[kind]) !== undefined);

/** Differs after each change of a setting. */
export const versionOfSettings = (parts: ReadablePartsTable): string =>
  SETTING_KINDS.flatMap((kind) => [kind, STAMPS[kind]].map((table) => versionOf(parts, table)?.toString("hex"))).join();

/** As JSON, since a value may be empty, and a text may not. */
export const textOfConfig = (value: string | undefined): Buffer | undefined =>
  value === undefined ? undefined : Buffer.from(JSON.stringify(value));

export const configIn = ({ text }: Item): string | undefined => text && JSON.parse(Buffer.from(text).toString());
