/**
 * The database's record of the UTXO snapshot that the node started from, kept until all earlier blocks are validated.
 */
import type { ChainStore } from "../store/chain-store.ts";
import type { Database, Operation } from "../store/database.ts";
import { endOf, META_KEYS, TABLES } from "../store/keys.ts";

/**
 * - `loading`: its coins are being written. After a crash, they are removed.
 * - `checking`: the node serves, and checks the old blocks.
 * - `clearing`: all are checked, and what was only needed for that is being removed.
 */
export type SnapshotStep = "loading" | "checking" | "clearing";

export interface SnapshotRecord {
  readonly step: SnapshotStep;
  /** The last block before the snapshot, as text in internal byte order. */
  readonly block: string;
  /** The trusted hash of its coins (`hash_serialized_3`), likewise. */
  readonly coins: string;
}

export const snapshotRow = (record: SnapshotRecord): Operation => ({
  type: "put",
  key: META_KEYS.snapshot,
  value: Buffer.from(JSON.stringify(record)),
});

export async function readSnapshotRecord({ database }: ChainStore): Promise<SnapshotRecord | undefined> {
  const bytes = await database.get(META_KEYS.snapshot);
  return bytes && (JSON.parse(bytes.toString()) as SnapshotRecord);
}

/** Removes all rows of these tables, in batches. Ends early once the signal is aborted. */
export async function clearTables(database: Database, tables: readonly Buffer[], signal?: AbortSignal): Promise<void> {
  for (const table of tables) {
    const range = { gte: table, lt: endOf(table) };
    for await (const batch of database.scan(range)) {
      if (signal?.aborted) return;
      const rows = batch.map(([key]): Operation => ({ type: "del", key }));
      await database.write(rows, { durable: false });
    }
    await database.compact(range);
  }
}

/** The tables that loading a snapshot fills. They are empty before. */
const SNAPSHOT_TABLES = [TABLES.coins, TABLES.scriptCoins, TABLES.summaries, TABLES.assumedScripts];

/** Undoes the beginning of a load, so that the node is new again. */
export async function undoLoad(database: Database): Promise<void> {
  await clearTables(database, SNAPSHOT_TABLES);
  await database.write([{ type: "del", key: META_KEYS.snapshot }], { durable: true });
}
