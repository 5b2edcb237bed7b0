/** Reads from LevelDB's manifest which files make up the database (db/version_edit.cc). */
import { join } from "node:path";
import type { Pace } from "@coracle/base/integrity";
import { damagedFileError } from "../../errors.ts";
import { readVarint } from "../varint.ts";
import { readRequired } from "./files.ts";
import { readLog } from "./log.ts";

export interface Manifest {
  /** What older logs had is in tables. */
  firstLog: number;
  /** From a table's number to its size in bytes. */
  readonly tables: Map<number, number>;
}

const TAGS = { comparator: 1, logNumber: 2, compactPointer: 5, deletedFile: 6, newFile: 7 } as const;
/** The fields that follow a tag. All other tags have one number. */
const FIELDS: Readonly<Record<number, readonly ("number" | "bytes")[]>> = {
  [TAGS.comparator]: ["bytes"],
  [TAGS.compactPointer]: ["number", "bytes"],
  [TAGS.deletedFile]: ["number", "number"],
  [TAGS.newFile]: ["number", "number", "number", "bytes", "bytes"],
};

/** Rejects with `damaged`. If the manifest has lost its end, it names files that no longer exist. */
export async function readManifest(dir: string, pace: Pace): Promise<Manifest> {
  const current = join(dir, "CURRENT");
  const [, name] = /^(MANIFEST-\d+)\n$/.exec((await readRequired(current)).toString()) ?? [];
  if (!name) throw damagedFileError(current, "it names no manifest");
  const path = join(dir, name);
  const manifest: Manifest = { firstLog: -1, tables: new Map() };
  const { isCorrupt, intactBytes } = await readLog(await readRequired(path), (edit) => apply(manifest, edit), pace);
  if (isCorrupt || manifest.firstLog < 0) throw damagedFileError(path, `it can't be read from byte ${intactBytes} on`);
  return manifest;
}

function apply(manifest: Manifest, edit: Buffer): void {
  for (const cursor = { offset: 0 }; cursor.offset < edit.length;) {
    const tag = readVarint(edit, cursor);
    const [first = 0, table = 0, sizeBytes = 0] = (FIELDS[tag] ?? ["number"]).map((kind) => {
      const number = readVarint(edit, cursor);
      if (kind === "bytes") cursor.offset += number;
      return number;
    });
    if (tag === TAGS.logNumber) manifest.firstLog = first;
    if (tag === TAGS.deletedFile) manifest.tables.delete(table);
    if (tag === TAGS.newFile) manifest.tables.set(table, sizeBytes);
  }
}
