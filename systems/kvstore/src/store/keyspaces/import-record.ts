/**
 * What a shard stores about a live migration from Redis (an "import"). These are rows of the data, so the log,
 * snapshots, digests, dry runs and worker threads all have them as of the same entry as the keys.
 *
 * @format kvstore: The record of a live migration
 * Rows in `state/` and in snapshots, but not in backup files:
 *
 *     0 (48 bit) | 20                  the gate, only while importing: 0 for closed, 1 for open
 *     0 (48 bit) | 20 | "h"            the `ImportHeader`, as JSON
 *     0 (48 bit) | 20 | "p" | stream   a position: its time (48 bit) and text
 *     0 (48 bit) | 20 | "n" | name     a note, likewise
 *
 * @since 0.2.0: a migration switches `state/` to format 12 or 13, even with `SPLIT_STRINGS=false`. Older releases
 * refuse these formats. The format lasts until the first FLUSHALL or restore after the migration ends.
 */
import { EMPTY } from "../../buffers.ts";
import { CollectionParts, isSystemRow, PartsReader } from "../collections/parts.ts";
import { uint48At, uint48Bytes } from "../encoding/bytes.ts";
import { markSplitStrings } from "../format-mark.ts";
import type { ImportGate, Keyspace, PartsTable, ReadablePartsTable } from "../keyspace.ts";

const TABLE = 20;
const TIME_BYTES = 6;
const HEADER = Buffer.from("h");
export const GATE_KEY = Buffer.of(0, 0, 0, 0, 0, 0, TABLE);

export interface ImportHeader {
  /** Names one copy of the source. A copy that begins anew has another id. */
  readonly id: string;
  readonly phase: "importing" | "finished" | "aborted";
  /** For operators to read. */
  readonly source: string;
  readonly begunAtMs: number;
  readonly endedAtMs?: number;
}

/** A text that only the migration understands, and the store's time when it was written. */
export interface Stamped {
  readonly text: string;
  readonly atMs: number;
}

export interface ImportRecord extends ImportHeader {
  /** How far each of the source's replication streams is applied. */
  readonly positions: Readonly<Record<string, Stamped>>;
  readonly notes: Readonly<Record<string, Stamped>>;
}

export type TextKind = "positions" | "notes";
const PREFIXES = { positions: 0x70, notes: 0x6e } as const;

const keyOf = (kind: TextKind, name: Buffer): Buffer => Buffer.concat([Buffer.of(PREFIXES[kind]), name]);

/** Backups and restores leave these rows out: they are about one store, and not about its data. */
export const isImportRow = (key: Buffer): boolean => key[6] === TABLE && isSystemRow(key);

export function readGate(parts: ReadablePartsTable): ImportGate {
  const row = parts.isUnused ? undefined : parts.value(GATE_KEY);
  if (!row) return "none";
  return row[0] === 1 ? "open" : "closed";
}

/** Use `Keyspace.setImportGate`, which also updates what is derived from the gate. */
export function writeGate(parts: PartsTable, gate: ImportGate): void {
  if (gate === "none") parts.remove(GATE_KEY);
  else parts.allocate(GATE_KEY, 1)[0] = Number(gate === "open");
}

export function readHeader(parts: ReadablePartsTable): ImportHeader | undefined {
  const json = new PartsReader(parts, 0).get(TABLE, HEADER);
  return json && (JSON.parse(json.toString()) as ImportHeader);
}

export function writeHeader(parts: PartsTable, header: ImportHeader): void {
  new CollectionParts(parts, 0).put(TABLE, HEADER, Buffer.from(JSON.stringify(header)));
  // Versions without imports would serve half a copy, and let it expire. They all refuse this format.
  markSplitStrings(parts);
}

/** Empty if there is none. */
export const readText = (parts: ReadablePartsTable, kind: TextKind, name: Buffer): Buffer =>
  new PartsReader(parts, 0).get(TABLE, keyOf(kind, name))?.subarray(TIME_BYTES) ?? EMPTY;

/** An empty text removes the name. */
export function writeText({ parts, timeMs }: Keyspace, kind: TextKind, name: Buffer, text: Buffer): void {
  const rows = new CollectionParts(parts, 0);
  if (text.length === 0) rows.remove(TABLE, keyOf(kind, name));
  else rows.put(TABLE, keyOf(kind, name), Buffer.concat([uint48Bytes(timeMs), text]));
}

export function readTexts(parts: ReadablePartsTable, kind: TextKind): readonly (readonly [Buffer, Stamped])[] {
  const query = { start: Buffer.of(PREFIXES[kind]), end: Buffer.of(PREFIXES[kind] + 1), includeEnd: false };
  return Array.from(new PartsReader(parts, 0).range(TABLE, query), ({ key, value }) => [
    Buffer.from(key.subarray(1)),
    { text: value.toString("utf8", TIME_BYTES), atMs: uint48At(value, 0) },
  ]);
}

export function readImportRecord(parts: ReadablePartsTable): ImportRecord | undefined {
  const header = readHeader(parts);
  const byName = (kind: TextKind) =>
    Object.fromEntries(readTexts(parts, kind).map(([name, stamped]) => [String(name), stamped]));
  return header && { ...header, positions: byName("positions"), notes: byName("notes") };
}

/** Like `space.clear`, but an import that is under way keeps its rows: the FLUSHALL is then the source's. */
export function clearExceptImport(space: Keyspace): void {
  const rows = new CollectionParts(space.parts, 0);
  const gate = space.importGate;
  const kept = Array.from(
    gate === "none" ? [] : rows.range(TABLE),
    ({ key, value }) => [Buffer.from(key), Buffer.from(value)] as const,
  );
  space.clear();
  if (gate === "none") return;
  for (const [key, value] of kept) rows.put(TABLE, key, value);
  markSplitStrings(space.parts);
  space.setImportGate(gate);
}
