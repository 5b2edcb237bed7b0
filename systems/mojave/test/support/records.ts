import type { Bytes } from "@coracle/evm";
import type { ListOptions, NamedValue, RecordChange, RecordStore } from "../../src/records/records.ts";

/** Records that are only in memory. */
export function memoryRecords(): RecordStore {
  const rows = new Map<string, Bytes>();
  const names: string[] = [];
  /** The position of the first name that does not sort before this one. */
  const positionOf = (name: string): number => {
    let [low, high] = [0, names.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((names[middle] as string) < name) low = middle + 1;
      else high = middle;
    }
    return low;
  };
  const write = (changes: Iterable<RecordChange>) => {
    for (const [name, value] of changes) {
      if (value && !rows.has(name)) names.splice(positionOf(name), 0, name);
      if (value) rows.set(name, value);
      else if (rows.delete(name)) names.splice(positionOf(name), 1);
    }
  };
  const list = (prefix: string, { after, isReversed = false, limit }: ListOptions = {}): readonly NamedValue[] => {
    const first = positionOf(after === undefined || isReversed ? prefix : `${after}\0`);
    const found = names.slice(first, positionOf(after !== undefined && isReversed ? after : `${prefix}\uffff`));
    return (isReversed ? found.reverse() : found).slice(0, limit).map((name) => [name, rows.get(name) as Bytes]);
  };
  return {
    get: (name) => rows.get(name),
    list,
    write,
    replace: (values) => {
      rows.clear();
      names.length = 0;
      write(values);
    },
    copy: () => list(""),
    flush: async () => undefined,
    close: async () => undefined,
  };
}
