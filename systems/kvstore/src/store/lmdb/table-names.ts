/** The tables of the data file (lmdb-file.ts). The backup agent reads copies of it without loading LMDB. */
export const TABLE_NAMES = {
  meta: "facts",
  data: ["data", "data-2", "parts", "parts-2"],
  expiries: ["expiries", "expiries-2", "parts-expiries", "parts-expiries-2"],
} as const;

export const ALL_TABLES: readonly string[] = Object.values(TABLE_NAMES).flat();

/** One of the two table sets for the data, of which one is live. */
export type TableSet = 0 | 1;
export type TableIndex = 0 | 1 | 2 | 3;
export const partsOf = (tableSet: TableSet): TableIndex => (tableSet === 0 ? 2 : 3);

export const otherTableSet = (tableSet: TableSet): TableSet => (tableSet === 0 ? 1 : 0);
