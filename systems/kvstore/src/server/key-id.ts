/** A key of one database as text, for maps. The ids of a database begin with the same letter. */
export const idOf = (database: number, key?: Uint8Array): string =>
  String.fromCharCode(database) + (key ? (key as Buffer).toString("latin1") : "");
