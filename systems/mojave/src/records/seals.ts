/** Deletes the sequencers' signatures (seals) of pruned blocks. */
import type { Chain } from "@coracle/evm";
import { firstHeight } from "./first-height.ts";
import { numberOf, recordNames } from "./names.ts";
import type { NameRange, RecordChange, Records } from "./records.ts";

/** More than the blocks that the chain prunes at once. */
const MAX_AT_ONCE = 64;

/** The records of the seals of these blocks. Undefined if there are no such blocks. */
export const sealNames = (first: number, last: number): NameRange | undefined =>
  first <= last ? { first: recordNames.seal(BigInt(first)), last: recordNames.seal(BigInt(last)) } : undefined;

/** The changes that remove seals of blocks which the chain has pruned. Each member makes them for itself. */
export function oldSeals(records: Records, chain: Pick<Chain, "reader">): readonly RecordChange[] {
  const first = firstHeight(chain);
  const old: RecordChange[] = [];
  for (const [name] of first > 1n ? records.list("seal/", { limit: MAX_AT_ONCE }) : []) {
    if (numberOf(name) >= first) break;
    old.push([name, undefined]);
  }
  return old;
}
