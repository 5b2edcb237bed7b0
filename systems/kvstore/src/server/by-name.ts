/** For tables in which many commands share a row: maps each of a row's names, separated by white space, to its value. */
export const byName = <T>(rows: readonly (readonly [value: T, names: string])[]): ReadonlyMap<string, T> =>
  new Map(rows.flatMap(([value, names]) => names.split(/\s+/).map((name) => [name, value] as const)));
