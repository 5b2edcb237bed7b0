import { TimeSlicer } from "../../time-slices.ts";
import type { Database } from "./database.ts";

/** Handing this many keys to the database's thread, or taking their values from it, takes a few milliseconds. */
const KEYS_PER_READ = 2_048;

/** As `getMany`, but in chunks, yielding to the event loop in between. Nothing may be written meanwhile. */
export async function getManyInSlices<T>(
  database: Pick<Database, "getMany">,
  items: readonly T[],
  keyOf: (item: T) => Buffer,
): Promise<readonly (Buffer | undefined)[]> {
  const values: (Buffer | undefined)[] = [];
  const slicer = new TimeSlicer();
  for (let from = 0; from < items.length; from += KEYS_PER_READ) {
    if (slicer.isOver) await slicer.next();
    values.push(...(await database.getMany(items.slice(from, from + KEYS_PER_READ).map(keyOf))));
  }
  return values;
}
