/** Stores the state's key-value rows in memory, for tests and for development chains that nobody needs afterwards. */
import { EMPTY } from "../bytes/bytes.ts";
import type { Bytes } from "../types.ts";
import type { Archive } from "./archive.ts";
import type { RowKey } from "./rows.ts";
import type { RowStorage, RowWriter, Version } from "./versions.ts";

export function openMemory(): RowStorage {
  let rows = new Map<RowKey, Bytes>();
  let undoData = new Map<number, Map<RowKey, Bytes>>();
  let versions: readonly Version[] = [];
  let archive: Archive | undefined;
  /** Sequence numbers in ascending order. Long histories belong on a disk, so plain lists are enough here. */
  let index = new Map<RowKey, readonly number[]>();
  /** Functions that roll back the current transaction. Undefined between transactions. */
  let rollbackSteps: (() => void)[] | undefined;

  const writer: RowWriter = {
    get: (key) => rows.get(key),
    put(key, row) {
      const old = rows.get(key);
      rollbackSteps?.push(() => void (old ? rows.set(key, old) : rows.delete(key)));
      row ? rows.set(key, row) : rows.delete(key);
    },
    putUndoData(sequence, rows) {
      rollbackSteps?.push(() => void undoData.delete(sequence));
      undoData.set(sequence, new Map(rows.map(([key, row]) => [key, row ?? EMPTY])));
    },
    getUndoData: (sequence) =>
      [...(undoData.get(sequence) ?? [])].map(([key, row]) => [key, row.length ? row : undefined]),
    deleteUndoData(sequence) {
      const old = undoData.get(sequence);
      rollbackSteps?.push(() => void (old && undoData.set(sequence, old)));
      undoData.delete(sequence);
    },
    takeAllUndoData(after) {
      const newestFirst = [...undoData.keys()].sort((a, b) => b - a);
      const oldest = new Map(newestFirst.filter((sequence) => sequence > after).flatMap(writer.getUndoData));
      for (const sequence of newestFirst) writer.deleteUndoData(sequence);
      return oldest;
    },
    setVersions(...next) {
      const old = { versions, archive };
      rollbackSteps?.push(() => {
        ({ versions, archive } = old);
      });
      [versions, archive] = next;
    },
    setIndexed(key, sequence, isIndexed) {
      const old = index.get(key) ?? [];
      rollbackSteps?.push(() => void index.set(key, old));
      const next = isIndexed ? [...old, sequence] : old.filter((other) => other !== sequence);
      next.length > 0 ? index.set(key, next) : index.delete(key);
    },
    clearIndex() {
      const old = index;
      rollbackSteps?.push(() => {
        index = old;
      });
      index = new Map();
    },
    clear() {
      const old = { rows, undoData };
      rollbackSteps?.push(() => {
        ({ rows, undoData } = old);
      });
      [rows, undoData] = [new Map(), new Map()];
      writer.setVersions([]);
      writer.clearIndex();
    },
  };

  const batch = <T>(change: () => T): T => {
    const outerSteps = rollbackSteps;
    const steps: (() => void)[] = [];
    rollbackSteps = steps;
    try {
      const result = change();
      if (outerSteps) for (const step of steps) outerSteps.push(step);
      return result;
    } catch (error) {
      for (const step of steps.reverse()) step();
      throw error;
    } finally {
      rollbackSteps = outerSteps;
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
    undoRow: (sequence, key) => undoData.get(sequence)?.get(key),
    transact: (change) => batch(() => change(writer)),
    batch,
    refresh: () => {},
    flush: async () => {},
    close: async () => {},
  };
}
