/** A range scan of the database that also sees the writes still buffered in memory. */
import type { Database, Operation, Range } from "./database.ts";

type Rows = ReturnType<Database["scan"]>;

/** `changes` has at most one operation for each key. */
export function mergedScan(
  database: Pick<Database, "scan">,
  { limit = Number.POSITIVE_INFINITY, ...range }: Range,
  changes: readonly Operation[],
): Rows {
  // Each buffered change may delete an entry, so read one more entry for each.
  const max = limit + changes.length;
  const rows = database.scan(Number.isFinite(max) ? { ...range, limit: max } : range);
  const order = range.reverse ? -1 : 1;
  const sorted = changes.toSorted((a, b) => order * Buffer.compare(a.key, b.key));
  return merge(rows, sorted, order, limit);
}

async function* merge(rows: Rows, changes: readonly Operation[], order: number, limit: number): Rows {
  let [changeIndex, remaining] = [0, limit];
  for await (const batch of rows) {
    const merged: [key: Buffer, value: Buffer][] = [];
    for (const [key, value] of batch) {
      let comparison = -1;
      for (; changeIndex < changes.length; changeIndex++) {
        const change = changes[changeIndex] as Operation;
        comparison = order * Buffer.compare(change.key, key);
        if (comparison > 0) break;
        if (change.type === "put") merged.push([change.key, change.value]);
        if (comparison === 0) break;
      }
      if (comparison === 0) changeIndex++;
      else merged.push([key, value]);
    }
    if (merged.length > 0) yield merged.slice(0, remaining);
    remaining -= merged.length;
    if (remaining <= 0) return;
  }
  const rest = changes
    .slice(changeIndex)
    .flatMap((change) => (change.type === "put" ? [[change.key, change.value] as const] : []));
  if (rest.length > 0) yield rest.slice(0, remaining);
}
