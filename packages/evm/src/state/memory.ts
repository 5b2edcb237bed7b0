/** Stores the state's key-value rows in memory, for tests and for development chains that nobody needs afterwards. */
import { EMPTY } from "../bytes/bytes.ts";
import type { Bytes } from "../types.ts";
import type { Archive } from "./archive.ts";
import type { RowKey } from "./rows.ts";
import type { RowStorage, RowWriter, Version } from "./versions.ts";

export function openMemory(): RowStorage {
  let rows = new Map<RowKey, Bytes>();
  let replaced = new Map<number, Map<RowKey, Bytes>>();
  let versions: readonly Version[] = [];
  let archive: Archive | undefined;
  /** Sequence numbers in ascending order. Long histories belong on a disk, so plain lists are enough here. */
  let index = new Map<RowKey, readonly number[]>();
  /** Functions that undo the changes of the current transaction. Undefined between transactions. */
  let undo: (() => void)[] | undefined;

  const writer: RowWriter = {
    get: (key) => rows.get(key),
    put(key, row) {
      const old = rows.get(key);
      undo?.push(() => void (old ? rows.set(key, old) : rows.delete(key)));
      row ? rows.set(key, row) : rows.delete(key);
    },
    putReplaced(sequence, rows) {
      undo?.push(() => void replaced.delete(sequence));
      replaced.set(sequence, new Map(rows.map(([key, row]) => [key, row ?? EMPTY])));
    },
    allReplaced: (sequence) =>
      [...(replaced.get(sequence) ?? [])].map(([key, row]) => [key, row.length ? row : undefined]),
    forgetReplaced(sequence) {
      const old = replaced.get(sequence);
      undo?.push(() => void (old && replaced.set(sequence, old)));
      replaced.delete(sequence);
    },
    setVersions(...next) {
      const old = { versions, archive };
      undo?.push(() => {
        ({ versions, archive } = old);
      });
      [versions, archive] = next;
    },
    setIndexed(key, sequence, isIndexed) {
      const old = index.get(key) ?? [];
      undo?.push(() => void index.set(key, old));
      const next = isIndexed ? [...old, sequence] : old.filter((other) => other !== sequence);
      next.length > 0 ? index.set(key, next) : index.delete(key);
    },
    clearIndex() {
      const old = index;
      undo?.push(() => {
        index = old;
      });
      index = new Map();
    },
    clear() {
      const old = { rows, replaced };
      undo?.push(() => {
        ({ rows, replaced } = old);
      });
      [rows, replaced] = [new Map(), new Map()];
      writer.setVersions([]);
      writer.clearIndex();
    },
  };

  const batch = <T>(change: () => T): T => {
    const outer = undo;
    const own: (() => void)[] = [];
    undo = own;
    try {
      const result = change();
      if (outer) for (const back of own) outer.push(back);
      return result;
    } catch (error) {
      for (const back of own.reverse()) back();
      throw error;
    } finally {
      undo = outer;
    }
  };

  return {
    get versions() {
      return versions;
    },
    get archive() {
      return archive;
    },
    nextIndexed: (key, from) => index.get(key)?.find((sequence) => sequence >= from),
    get: (key) => rows.get(key),
    replaced: (sequence, key) => replaced.get(sequence)?.get(key),
    transact: (change) => batch(() => change(writer)),
    batch,
    refresh: () => {},
    flush: async () => {},
    close: async () => {},
  };
}
