type Defined<T> = { [K in keyof T]: Exclude<T[K], undefined> };

/** Returns `options` without its undefined entries, so that they don't hide defaults. */
export const defined = <T extends object>(options: T): Defined<T> =>
  Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined)) as Defined<T>;
