/** Loads the coins of a UTXO snapshot into a new node's database. */

import { BlockchainError } from "../../errors.ts";
import { hashKey, hashText } from "../../primitives/hash.ts";
import { outPointKey } from "../../primitives/transaction.ts";
import type { IndexOptions } from "../blocks/index-rows.ts";
import { addToSums, emptySums } from "../coins/sums.ts";
import { encodeCoin } from "../store/coins.ts";
import type { Database, Operation } from "../store/database.ts";
import { assumedScriptKey, coinKey, scriptCoinKey, scriptIndexHash, summaryKey } from "../store/keys.ts";
import { decodeSummary, encodeSummary } from "../store/records.ts";
import type { CoinItem } from "../types.ts";
import { hashOfCoins, type SnapshotFile } from "./file.ts";

const NOTHING = Buffer.alloc(0);

/** Rejects with `bad-snapshot` unless the coins have the trusted hash, in internal byte order. */
export async function requireHash(file: SnapshotFile, trusted: Buffer): Promise<void> {
  const found = await hashOfCoins(file);
  if (found.equals(trusted)) return;
  throw new BlockchainError(
    "bad-snapshot",
    `The snapshot's coins have the hash ${hashText(found)}, but SNAPSHOT_HASH trusts ${hashText(trusted)}. Nothing was ` +
      "changed. Get the right file, or ask who made it for its txoutset_hash.",
  );
}

/** Resolves with the sums of the coins. */
export async function loadCoins(database: Database, file: SnapshotFile, indexes: IndexOptions): Promise<Buffer> {
  const sums = emptySums();
  for await (const items of file.coins()) {
    const rows = items.map(({ outpoint, coin }): Operation => {
      const [key, value] = [coinKey(outPointKey(outpoint)), encodeCoin(coin)];
      addToSums(sums, key, value);
      return { type: "put", key, value };
    });
    if (indexes.scripts) rows.push(...(await scriptRows(database, items)));
    await database.write(rows, { durable: false });
  }
  return sums;
}

async function scriptRows(database: Database, items: readonly CoinItem[]): Promise<Operation[]> {
  const totals = new Map<string, { readonly scriptHash: Buffer; balance: number; coinCount: number }>();
  const rows: Operation[] = [];
  for (const { outpoint, coin } of items) {
    const scriptHash = scriptIndexHash(coin.script);
    rows.push({ type: "put", key: scriptCoinKey(scriptHash, outPointKey(outpoint)), value: NOTHING });
    const total = totals.get(hashKey(scriptHash)) ?? { scriptHash, balance: 0, coinCount: 0 };
    total.balance += coin.value;
    total.coinCount++;
    totals.set(hashKey(scriptHash), total);
  }
  const scriptTotals = [...totals.values()];
  const stored = await database.getMany(scriptTotals.map(({ scriptHash }) => summaryKey(scriptHash)));
  for (const [i, { scriptHash, balance, coinCount }] of scriptTotals.entries()) {
    const before = decodeSummary(stored[i]);
    const summary = { ...before, balance: before.balance + balance, coinCount: before.coinCount + coinCount };
    rows.push({ type: "put", key: summaryKey(scriptHash), value: encodeSummary(summary) });
    rows.push({ type: "put", key: assumedScriptKey(scriptHash), value: NOTHING });
  }
  return rows;
}
