import { chainSteps, eachSteps, inSlices } from "../../turns.ts";
import type { Operation } from "../store/database.ts";

/** Makes the rows of a block in slices, and puts them into one list. */
export async function collectRows(...sources: readonly Iterable<Operation>[]): Promise<Operation[]> {
  const rows: Operation[] = [];
  await inSlices(chainSteps(sources, (source) => eachSteps(source, (row) => rows.push(row))));
  return rows;
}
