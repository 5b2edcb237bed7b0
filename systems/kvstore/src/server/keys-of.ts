/** The keys among a command's arguments. */
import { type Args, at, type CommandSpec, keyword } from "./command.ts";

export function keysOf({ keys, keysIn }: Pick<CommandSpec, "keys" | "keysIn">, args: Args): Args {
  if (keysIn) return keysIn(args);
  const [first, last, step] = keys ?? [0, 0, 1];
  if (first === 0) return [];
  if (first === last) return args.slice(first - 1, first);
  const end = last < 0 ? args.length + last : last - 1;
  return args.filter((_, i) => i >= first - 1 && i <= end && (i - first + 1) % step === 0);
}

/** SORT's options BY, GET and STORE, each with its pattern or key. */
export function sortOptionsIn(args: Args): readonly (readonly [option: string, value: Buffer])[] {
  const found: (readonly [string, Buffer])[] = [];
  for (let i = 1; i + 1 < args.length; i++) {
    const option = keyword(args[i]);
    if (option === "BY" || option === "GET" || option === "STORE") found.push([option, at(args, ++i)]);
  }
  return found;
}

/** If there are several STOREs, the last one counts. */
export function keysOfSort(args: Args): Args {
  const store = sortOptionsIn(args).findLast(([option]) => option === "STORE");
  return store ? [at(args, 0), store[1]] : args.slice(0, 1);
}
