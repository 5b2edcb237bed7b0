export type Method = (this: unknown, ...args: unknown[]) => unknown;

/** Monkey-patches a function of `owner`, if it has one of that name. */
export function wrap(owner: object, name: string, change: (original: Method) => Method): void {
  const original: unknown = Reflect.get(owner, name);
  if (typeof original !== "function") return;
  const changed = change(original as Method);
  // Keep the function's symbols: `promisify` uses them to return both results of fs.write.
  Object.defineProperties(changed, Object.getOwnPropertyDescriptors(original));
  Reflect.set(owner, name, changed);
}
