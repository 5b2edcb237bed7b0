/**
 * Builds and reads the `RewardIndex`. It is derived from the index of scripts, on request and long after the blocks. So
 * connecting a block costs nothing more, and only a node with a miner's wallet has these rows.
 */
import { bisect } from "../bisect.ts";
import { hashKey } from "../primitives/hash.ts";
import { wtxid } from "../primitives/transaction.ts";
import { isUnspendable } from "../script/programs.ts";
import type { DiskWatch } from "./disk-watch.ts";
import { findTransaction } from "./queries.ts";
import type { Reward, RewardIndex, RewardsEnd } from "./reward-types.ts";
import type { ChainStore } from "./store/chain-store.ts";
import type { Operation } from "./store/database.ts";
import {
  historyBetween,
  historyKey,
  historyPosition,
  rewardKey,
  rewardsEndKey,
  scriptIndexHash,
  summaryKey,
  TABLES,
  transactionKey,
} from "./store/keys.ts";
import {
  decodeReward,
  decodeRewardsEnd,
  decodeSummary,
  decodeTxPosition,
  encodeReward,
  encodeRewardsEnd,
} from "./store/records.ts";
import type { Entry } from "./tree/entry.ts";
import type { HeaderTree } from "./tree/tree.ts";
import type { HistoryItem } from "./types.ts";

/** New blocks wait for one step. */
const TRANSACTIONS_PER_STEP = 500;
const DISK_BYTES_PER_STEP = TRANSACTIONS_PER_STEP * 256;

export interface RewardIndexDependencies {
  readonly tree: HeaderTree;
  readonly store: ChainStore;
  readonly disk: Pick<DiskWatch, "state" | "hasRoom">;
  /** Runs work in the chain's queue of changes. */
  readonly change: <T>(work: () => Promise<T>) => Promise<T>;
  /** Scripts with fewer transactions are not indexed. */
  readonly minTransactions: number;
}

export class StoredRewards implements RewardIndex {
  readonly #deps: RewardIndexDependencies;

  constructor(deps: RewardIndexDependencies) {
    this.#deps = deps;
  }

  async extend(script: Buffer, height: number): Promise<void> {
    const { store, disk, change, minTransactions } = this.#deps;
    const { transactionCount } = decodeSummary(store.database.getSync(summaryKey(scriptIndexHash(script))));
    if (transactionCount < minTransactions) return;
    while (disk.state.kind === "running" && (await change(() => this.#step(script, height))));
  }

  endOf(script: Buffer): RewardsEnd | undefined {
    const end = this.#storedEnd(script);
    return end && this.#deps.tree.at(end.height)?.hash.equals(end.hash) ? end : undefined;
  }

  at(script: Buffer, number: number): Reward {
    const { database } = this.#deps.store;
    const bytes = database.getSync(rewardKey(scriptIndexHash(script), number));
    if (!bytes) throw database.reportDamage("a reward is missing from its index");
    return decodeReward(bytes);
  }

  heightOf(txid: Buffer): number | undefined {
    const bytes = this.#deps.store.database.getSync(transactionKey(txid));
    const found = bytes && decodeTxPosition(bytes);
    return found?.position === 0 ? found.height : undefined;
  }

  async *othersOf(script: Buffer, first: number, last: number): AsyncIterable<Buffer> {
    for await (const { txid } of this.#items(TABLES.nonRewards, script, first, last)) yield txid;
  }

  /** Returns whether there may be more to do. */
  async #step(script: Buffer, upTo: number): Promise<boolean> {
    const { tree, store, disk } = this.#deps;
    // After a snapshot, the history is incomplete until the earlier blocks are checked.
    if (tree.assumed || !(await disk.hasRoom(DISK_BYTES_PER_STEP))) return false;
    const end = this.#storedEnd(script) ? this.endOf(script) : { height: 0, count: 0 };
    const last = Math.min(upTo, tree.tip.height);
    if (end && end.height >= last) return false;
    const rows = end ? await this.#nextRows(script, end, last) : await this.#rewindRows(script);
    await store.database.write(rows, { durable: false });
    return true;
  }

  /** Takes whole blocks. */
  async #nextRows(script: Buffer, end: RewardsEnd, last: number): Promise<Operation[]> {
    const hash = scriptIndexHash(script);
    const rows: Operation[] = [];
    let { height, count } = end;
    let total = count > 0 ? this.at(script, count - 1).total : 0;
    for await (const item of this.#items(TABLES.history, script, height + 1, last)) {
      if (rows.length >= TRANSACTIONS_PER_STEP && item.height > height)
        return [...rows, this.#endRow(script, { height, count })];
      height = item.height;
      const reward = await this.#rewardOf(item, total);
      total = reward?.total ?? total;
      const key = reward ? rewardKey(hash, count++) : historyKey(hash, height, item.position, TABLES.nonRewards);
      rows.push({ type: "put", key, value: reward ? encodeReward(reward) : item.txid });
    }
    return [...rows, this.#endRow(script, { height: last, count })];
  }

  /** Goes back to the fork. Later rewards stay until they are overwritten. */
  async #rewindRows(script: Buffer): Promise<Operation[]> {
    const { tree } = this.#deps;
    const end = this.#storedEnd(script)!;
    const entry = tree.get(hashKey(end.hash));
    const height = entry ? tree.fork(entry).height : 0;
    const count = bisect(0, end.count, (number) => this.at(script, number).height > height);
    const rows = [this.#endRow(script, { height, count })];
    const hash = scriptIndexHash(script);
    for await (const item of this.#items(TABLES.nonRewards, script, height + 1, end.height))
      rows.push({ type: "del", key: historyKey(hash, item.height, item.position, TABLES.nonRewards) });
    return rows;
  }

  async #rewardOf({ txid, position }: HistoryItem, totalBefore: number): Promise<Reward | undefined> {
    const found = position === 0 ? await findTransaction(this.#deps.store, this.#deps.tree, txid) : undefined;
    if (!found) return undefined;
    const { tx, entry } = found;
    const [output, ...others] = tx.outputs.filter(({ script }) => !isUnspendable(script));
    if (!output || others.length > 0) return undefined;
    const block = { blockHash: entry.hash, blockTime: entry.time, height: entry.height };
    const { value } = output;
    return { txid, wtxid: wtxid(tx), ...block, vout: tx.outputs.indexOf(output), value, total: totalBefore + value };
  }

  async *#items(table: Buffer, script: Buffer, first: number, last: number): AsyncIterable<HistoryItem> {
    const range = historyBetween(scriptIndexHash(script), first, last + 1, table);
    for await (const batch of this.#deps.store.database.scan(range))
      for (const [key, txid] of batch) yield { txid, ...historyPosition(key) };
  }

  #storedEnd(script: Buffer): (RewardsEnd & { readonly hash: Buffer }) | undefined {
    const bytes = this.#deps.store.database.getSync(rewardsEndKey(scriptIndexHash(script)));
    return bytes && decodeRewardsEnd(bytes);
  }

  #endRow(script: Buffer, end: RewardsEnd): Operation {
    const { hash } = this.#deps.tree.at(end.height) as Entry;
    return { type: "put", key: rewardsEndKey(scriptIndexHash(script)), value: encodeRewardsEnd(end, hash) };
  }
}
