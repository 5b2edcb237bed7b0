/**
 * Metadata: texts that belong to the store and not to a key. They are stored with the rows of large collections, under
 * the id 0, which no collection has (collections/parts.ts). So the log and snapshots include them like any other data.
 * FLUSHALL leaves them.
 *
 * @format kvstore: Users, function libraries, scripts and CONFIG values
 * Rows in `state/` and in snapshots:
 *
 *     0 (48 bit) | kind (8 bit) | name        text
 *     0 (48 bit) | kind (8 bit)               a version token ("mark"), new after each change
 *
 * @since preview 2: the scripts from SCRIPT LOAD. Backups also contain them.
 * @since 0.2.0: kinds 24 to 27 store JSON: the CONFIG values, and version stamps that order changes across shards.
 * These rows are written once all members support them. Older releases ignore them, so the user `default` may do
 * everything. In older releases, FLUSHALL and FLUSHDB remove these rows, so send neither during a downgrade.
 */

import { OK, type Reply } from "../reply.ts";
import { CollectionParts, isSystemRow, PartsReader } from "./collections/parts.ts";
import type { Edit } from "./edit.ts";
import { uint48At } from "./encoding/bytes.ts";
import { valueIn } from "./encoding/value.ts";
import { clearsOneDatabase, type Keyspace, MAX_ROW_KEY_BYTES, type ReadablePartsTable, type Row } from "./keyspace.ts";
import { clearExceptImport } from "./keyspaces/import-record.ts";
import { chargeSteps } from "./meter.ts";

/** Tables of id 0, whose numbers must never change; parts.ts defines the lower ones. */
const KINDS = {
  libraries: 2,
  users: 3,
  scripts: 4,
  config: 24,
  configStamps: 25,
  userStamps: 26,
  libraryStamps: 27,
} as const;
export type MetadataKind = keyof typeof KINDS;
export const METADATA_KINDS = Object.keys(KINDS) as readonly MetadataKind[];

/** The fixed cost of one change (meter.ts), so that an entry of very many is run on a worker thread. */
const CHANGE_STEPS = 15;
const SYSTEM_ID = 0;
const EMPTY_BYTES = Buffer.alloc(0);
/** The bytes before the name in a row's key. */
const PREFIX_BYTES = 7;
/**
 * A name is a part of its row's key. Earlier versions stored names up to this length, so it must never shrink.
 * @limit kvstore: a user name or function library name | ACL SETUSER or FUNCTION LOAD is refused
 */
export const MAX_METADATA_NAME_BYTES = MAX_ROW_KEY_BYTES - PREFIX_BYTES;

/** The version token of this kind; undefined if it never changed. Cached texts are valid while it stays the same. */
export const versionOf = (parts: ReadablePartsTable, kind: MetadataKind): Buffer | undefined =>
  new PartsReader(parts, SYSTEM_ID).get(KINDS[kind], EMPTY_BYTES);

export const hasMetadata = (parts: ReadablePartsTable): boolean =>
  METADATA_KINDS.some((kind) => versionOf(parts, kind) !== undefined);

/** The texts by name, in order of the names. */
export const readAllMetadata = (parts: ReadablePartsTable, kind: MetadataKind): ReadonlyMap<string, Buffer> =>
  new Map([...walkMetadata(parts, kind)].map(([name, text]) => [name, Buffer.from(text)]));

/** Like `readAllMetadata`, but the texts are only valid until the next change. */
export function* walkMetadata(
  parts: ReadablePartsTable,
  kind: MetadataKind,
): Generator<readonly [name: string, text: Buffer]> {
  for (const { key, value } of new PartsReader(parts, SYSTEM_ID).range(KINDS[kind]))
    if (key.length > 0) yield [key.toString("latin1"), value];
}

/** The names in order. Their texts are not read. */
export const metadataNames = (parts: ReadablePartsTable, kind: MetadataKind): readonly string[] =>
  Array.from(new PartsReader(parts, SYSTEM_ID).range(KINDS[kind], { keysOnly: true }), ({ key }) =>
    key.toString("latin1"),
  ).filter((name) => name !== "");

export const readMetadata = (parts: ReadablePartsTable, kind: MetadataKind, name: string): Buffer | undefined =>
  new PartsReader(parts, SYSTEM_ID).get(KINDS[kind], Buffer.from(name, "latin1"));

/** The code of a function library, if the row holds one. */
export const libraryIn = ({ key, stored }: Row): Buffer | undefined =>
  isMetadataOfKind("libraries", key) && key.length > PREFIX_BYTES ? valueIn(stored) : undefined;

/** Whether the row with that key is a text of this kind, or its mark. */
export const isMetadataOfKind = (kind: MetadataKind, key: Buffer): boolean =>
  key.length >= PREFIX_BYTES && isSystemRow(key) && key[PREFIX_BYTES - 1] === KINDS[kind];

/** Whether a metadata row holds the version token of its kind, and not a text. */
export const isVersionRow = (key: Buffer): boolean => key.length === PREFIX_BYTES;

/** Whether the row is a CONFIG value or a stamp. These are no data: no restore brings them, and `maxmemory` ignores them. */
export function isBookkeepingKey(key: Uint8Array): boolean {
  const table = key[PREFIX_BYTES - 1] ?? 0;
  return table >= KINDS.config && table <= KINDS.libraryStamps && uint48At(key, 0) === SYSTEM_ID;
}

/** Whether the row belongs to the users, function libraries or loaded scripts. */
export const isMetadataKey = (key: Buffer): boolean =>
  !isBookkeepingKey(key) && METADATA_KINDS.some((kind) => isMetadataOfKind(kind, key));

/** A name and its new text; undefined removes it. Names have at least one byte. */
export type MetadataChange = readonly [name: string, text: Uint8Array | undefined];

/** The arguments of `note`, the logged command that changes metadata. `mark` must be a new version token. */
export const metadataArguments = (
  kind: MetadataKind,
  mark: Uint8Array,
  changes: readonly MetadataChange[],
): readonly Uint8Array[] => [
  Buffer.of(KINDS[kind]),
  mark,
  ...changes.flatMap(([name, text]) => [Buffer.from(name, "latin1"), text ?? EMPTY_BYTES]),
];

/**
 * Arguments: kind, mark, then names and texts in turn; an empty text removes the name.
 *
 * Names that are too long for LMDB are skipped. Earlier versions logged them but could never flush them, so no data
 * file has one and all members agree. The answer stays OK: an error would end a restore that was acknowledged.
 */
const note: Edit = (space, [kind, mark, ...changes]) => {
  const metadata = new CollectionParts(space.parts, SYSTEM_ID);
  const table = kind?.[0] ?? 0;
  chargeSteps(CHANGE_STEPS);
  // A frozen slot migration has already copied the metadata, so abort it. Clients resend a missing script anyway.
  // Release 0.1.0 does so for CONFIG values and stamps too, and may apply the same entry in a downgrade.
  if (table !== KINDS.scripts) space.ownership.endFreeze();
  for (let i = 0; i + 1 < changes.length; i += 2) {
    const [name, text] = [changes[i] as Buffer, changes[i + 1] as Buffer];
    if (name.length > MAX_METADATA_NAME_BYTES) warnOfLongName(space, table, name);
    else if (text.length > 0) metadata.put(table, name, text);
    else metadata.remove(table, name);
  }
  metadata.put(table, EMPTY_BYTES, mark);
  return OK;
};

function warnOfLongName(space: Keyspace, table: number, name: Buffer): void {
  const what = table === KINDS.users ? "user" : "library";
  space.warn?.(`left out a change to a ${what} whose name is too long to be stored; create it with a shorter name`, {
    nameStart: name.toString("latin1", 0, 64),
    nameBytes: name.length,
    maxBytes: MAX_METADATA_NAME_BYTES,
  });
}

/** FLUSHALL and FLUSHDB: removes the keys but keeps the metadata. */
function clearKeys(space: Keyspace, args: readonly Buffer[]): Reply {
  if (clearsOneDatabase(space, args)) {
    space.ownership.preserveSlotsDuring(() => space.flush());
    return OK;
  }
  const reader = new PartsReader(space.parts, SYSTEM_ID);
  const kept = Object.values(KINDS).flatMap((table) =>
    [...reader.range(table)].map(({ key, value }) => [table, Buffer.from(key), Buffer.from(value)] as const),
  );
  space.ownership.preserveSlotsDuring(() => clearExceptImport(space));
  const metadata = new CollectionParts(space.parts, SYSTEM_ID);
  for (const [table, key, value] of kept) metadata.put(table, key, value);
  return OK;
}

export const METADATA_EDITS = { note, "clear-keys": clearKeys } as const satisfies Record<string, Edit>;
