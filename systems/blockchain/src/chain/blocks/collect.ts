import { eachSteps, inSlices, mapNestedSteps } from "../../time-slices.ts";
import type { Operation } from "../store/database.ts";

/** Collects a block's database operations into one list, yielding to the event loop in between. */
export async function collectRows(...sources: readonly Iterable<Operation>[]): Promise<Operation[]> {
  const rows: Operation[] = [];
  await inSlices(mapNestedSteps(sources, (source) => eachSteps(source, (row) => rows.push(row))));
  return rows;
}
