/**
 * A string that identifies a key, for maps: one character for the database, then the key. Without `key`, the prefix.
 */
export const idOf = (database: number, key?: Uint8Array): string =>
  String.fromCharCode(database) + (key ? (key as Buffer).toString("latin1") : "");
