/** A key as a string for maps: one character for the database, then the key. Without `key`, only that character. */
export const keyIdOf = (database: number, key?: Uint8Array): string =>
  String.fromCharCode(database) + (key ? (key as Buffer).toString("latin1") : "");
