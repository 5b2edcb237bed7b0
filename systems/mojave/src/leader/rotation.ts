/** Reads the sequencers' private keys from the replicated database, and rotates to the next key. */
import { type Address, addressOfKey, areEqual, type Bytes, fromInteger, toChecksumAddress } from "@coracle/evm";
import { recordNames } from "../records/names.ts";
import type { RecordChange, Records } from "../records/records.ts";
import {
  accountAt,
  decodeKeyHistory,
  generationOf,
  type KeyHistory,
  MAX_ROTATIONS,
  withRotation,
} from "./key-history.ts";
import type { Term } from "./task.ts";

/** Undefined if the key has never been rotated. */
export function keyHistoryIn(records: Records): KeyHistory | undefined {
  const found = records.get(recordNames.keyHistory);
  return found && decodeKeyHistory(found);
}

/** The key after this many rotations. A rollup that was rebuilt from Bitcoin may have only the newest. */
export function keyAt(records: Records, generation: number): Bytes | undefined {
  if (generation > 0) return records.get(recordNames.laterKey(BigInt(generation)));
  const [key, keyHistory] = [records.get(recordNames.key), keyHistoryIn(records)];
  return key && (!keyHistory || areEqual(addressOfKey(key), keyHistory.first)) ? key : undefined;
}

/** Undefined until a sequencer has led. */
export const newestKey = (records: Records): Bytes | undefined => keyAt(records, generationOf(keyHistoryIn(records)));

/** The key and key history with which the leader signs (seals) now. They may change within a term. */
export function sealingOf({ records, key }: Pick<Term, "records" | "key">) {
  const keyHistory = keyHistoryIn(records);
  return { keyHistory, key: keyHistory ? (keyAt(records, generationOf(keyHistory)) as Bytes) : key };
}

/** `key` is that of the key history's newest account. */
export const keyHistoryChanges = (keyHistory: KeyHistory, key: Bytes): readonly RecordChange[] => [
  [recordNames.keyHistory, keyHistory.encoded],
  [recordNames.laterKey(BigInt(generationOf(keyHistory))), key],
];

/** Why this account can't be the next. Undefined if it can. */
export function whyNotNext(records: Records, account: Address): string | undefined {
  if (accountsIn(records).some((each) => areEqual(each, account)))
    return "This rollup has had that key. Make a new one.";
  return generationOf(keyHistoryIn(records)) < MAX_ROTATIONS
    ? undefined
    : `The key can be rotated only ${MAX_ROTATIONS} times.`;
}

/**
 * Rotates to the key that an operator has submitted, from the next block on. Only the block producer calls this,
 * between two blocks, so that no block of that height is under way.
 */
export async function adoptNextKey(term: Term): Promise<void> {
  const { records, record, chain, logger } = term;
  const next = records.get(recordNames.nextKey);
  if (!next) return;
  const [account, deleteNextKey] = [addressOfKey(next), [recordNames.nextKey, undefined] as const];
  if (whyNotNext(records, account)) return record([deleteNextKey]);
  const before = sealingOf(term);
  // A chain that was rebuilt from Bitcoin may end below the last rotation's height.
  const [height, lowest] = [chain.head.number + 1n, before.keyHistory?.rotations.at(-1)?.firstHeight ?? 0n];
  const firstHeight = height > lowest ? height : lowest;
  const keyHistory = withRotation(before.keyHistory, { account, firstHeight }, chain.reader.chainId, before.key);
  // End the batch now, so that the next commitment publishes the rotation on Bitcoin without delay.
  await record([...keyHistoryChanges(keyHistory, next), [recordNames.batchWanted, fromInteger(height)], deleteNextKey]);
  logger.info("the key is rotated", { account: toChecksumAddress(accountAt(keyHistory)), height: String(firstHeight) });
}

/** The accounts that the sequencers have had, oldest first. The first one names the rollup. */
export function accountsIn(records: Records): readonly Address[] {
  const keyHistory = keyHistoryIn(records);
  if (keyHistory) return [keyHistory.first, ...keyHistory.rotations.map(({ account }) => account)];
  const key = records.get(recordNames.key);
  return key ? [addressOfKey(key)] : [];
}

/** All private keys that the records have, oldest first. */
export function privateKeysIn(records: Records): readonly Bytes[] {
  const later = Array.from(records.list("later-key/"), ([, key]) => key);
  return [records.get(recordNames.key), ...later, records.get(recordNames.nextKey)].filter((key) => key !== undefined);
}
