/** The sequencers' keys in their records, and the step from one to the next. */
import { type Address, addressOfKey, areEqual, type Bytes, fromInteger, toChecksumAddress } from "@coracle/evm";
import { recordNames } from "../records/names.ts";
import type { RecordChange, Records } from "../records/records.ts";
import { accountAt, decodeLineage, generationOf, type Lineage, MAX_SUCCESSIONS, withSuccession } from "./lineage.ts";
import type { Term } from "./task.ts";

/** Undefined if the key has never been rotated. */
export function lineageIn(records: Records): Lineage | undefined {
  const found = records.get(recordNames.lineage);
  return found && decodeLineage(found);
}

/** The key after this many rotations. A rollup that was rebuilt from Bitcoin may have only the newest. */
export function keyAt(records: Records, generation: number): Bytes | undefined {
  if (generation > 0) return records.get(recordNames.laterKey(BigInt(generation)));
  const [key, lineage] = [records.get(recordNames.key), lineageIn(records)];
  return key && (!lineage || areEqual(addressOfKey(key), lineage.first)) ? key : undefined;
}

/** Undefined until a sequencer has led. */
export const newestKey = (records: Records): Bytes | undefined => keyAt(records, generationOf(lineageIn(records)));

/** What the leader seals with now. It may change within a term. */
export function sealingOf({ records, key }: Pick<Term, "records" | "key">) {
  const lineage = lineageIn(records);
  return { lineage, key: lineage ? (keyAt(records, generationOf(lineage)) as Bytes) : key };
}

/** `key` is that of the lineage's newest account. */
export const lineageChanges = (lineage: Lineage, key: Bytes): readonly RecordChange[] => [
  [recordNames.lineage, lineage.encoded],
  [recordNames.laterKey(BigInt(generationOf(lineage))), key],
];

/** Why this account can't be the next. Undefined if it can. */
export function whyNotNext(records: Records, account: Address): string | undefined {
  const [key, lineage] = [records.get(recordNames.key), lineageIn(records)];
  const used = lineage
    ? [lineage.first, ...lineage.successions.map((each) => each.account)]
    : [key && addressOfKey(key)];
  if (used.some((each) => each && areEqual(each, account))) return "This rollup has had that key. Make a new one.";
  return generationOf(lineage) < MAX_SUCCESSIONS ? undefined : `The key can be rotated only ${MAX_SUCCESSIONS} times.`;
}

/**
 * Makes the key that an operator has given the newest, from the next block on. Only the block producer calls this,
 * between two blocks, so that no block of that height is under way.
 */
export async function adoptNextKey(term: Term): Promise<void> {
  const { records, record, chain, logger } = term;
  const next = records.get(recordNames.nextKey);
  if (!next) return;
  const [account, done] = [addressOfKey(next), [recordNames.nextKey, undefined] as const];
  if (whyNotNext(records, account)) return record([done]);
  const before = sealingOf(term);
  // A chain that was rebuilt from Bitcoin may end below the last succession's height.
  const [height, lowest] = [chain.head.number + 1n, before.lineage?.successions.at(-1)?.firstHeight ?? 0n];
  const firstHeight = height > lowest ? height : lowest;
  const lineage = withSuccession(before.lineage, { account, firstHeight }, chain.reader.chainId, before.key);
  // The succession gets to Bitcoin with the next commitment, which is not to wait for its time.
  await record([...lineageChanges(lineage, next), [recordNames.batchWanted, fromInteger(height)], done]);
  logger.info("the key is rotated", { account: toChecksumAddress(accountAt(lineage)), height: String(firstHeight) });
}
