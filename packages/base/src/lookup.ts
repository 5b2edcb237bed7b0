/**
 * The value of `key` in a table that is a plain object. Use it if the key comes from outside: `table[key]` would also
 * find what every object inherits, such as `constructor`.
 */
export const lookup = <T>(table: Readonly<Record<string, T>> | null | undefined, key: string): T | undefined =>
  table && Object.hasOwn(table, key) ? table[key] : undefined;
