/** Loads the header tree from the database at startup, and checks the last blocks before anything is built on them. */

import type { Network } from "../consensus/params.ts";
import { BlockchainError } from "../errors.ts";
import { type Block, type BlockHeader, blockHash } from "../primitives/block.ts";
import { hashKey } from "../primitives/hash.ts";
import { txMerkleRoot } from "../primitives/merkle.ts";
import type { IndexOptions } from "./blocks/index-rows.ts";
import { storeSumsIfAbsent } from "./coins/sums.ts";
import { damagedError } from "./errors.ts";
import { isPruned } from "./prune/mode.ts";
import { readSnapshotRecord, undoLoad } from "./snapshot/record.ts";
import { blockRows, type ChainStore, tipRow } from "./store/chain-store.ts";
import type { Operation } from "./store/database.ts";
import { archivedCountRow, HeaderArchive, storedArchivedCount } from "./store/header-archive.ts";
import { META_KEYS } from "./store/keys.ts";
import { Entry } from "./tree/entry.ts";
import { HeaderTree } from "./tree/tree.ts";

/** This many blocks below the tip are checked at the start, since an incomplete write could have damaged them. */
const CHECKED_BLOCKS = 6;
const FORMAT = 2;
/**
 * The format of a database that lacks blocks, after pruning or a start from a snapshot. Versions that know only format
 * 2 would take the missing blocks for damage.
 */
const PRUNED_FORMAT = 3;

const formatText = (network: Network, indexes: IndexOptions, format: number): string =>
  JSON.stringify({ format, network: network.name, genesis: network.genesisHash.toString("hex"), ...indexes });

/** Marks the database as one that lacks old blocks, or as one that has all. */
export const formatVersionRow = (network: Network, indexes: IndexOptions, lacksBlocks: boolean): Operation => ({
  type: "put",
  key: META_KEYS.format,
  value: Buffer.from(formatText(network, indexes, lacksBlocks ? PRUNED_FORMAT : FORMAT)),
});

/** Rejects with `damagedError`, or with `bad-config` if the database is of another network or other indexes. */
export async function loadTree(store: ChainStore, network: Network, indexes: IndexOptions): Promise<HeaderTree> {
  const { database } = store;
  await checkOrInitialize(store, network, indexes);
  const snapshot = await readSnapshotRecord(store);
  if (snapshot?.step === "loading") await undoLoad(database);
  const base = snapshot && snapshot.step !== "loading" ? hashKey(Buffer.from(snapshot.block, "hex")) : undefined;
  const archivedCount = base ? 0 : await storedArchivedCount(database);
  let tree = await readTree(store, network, archivedCount, base);
  // Version 0.2.0 ignores the archive, and may have reorganised below it. The archive is then made anew.
  if (typeof tree === "string" && archivedCount > 0) tree = await readTree(store, network, 0, base);
  if (typeof tree === "string") throw damagedError(tree);
  if (tree.archivedCount < (await storedArchivedCount(database)))
    await database.write([archivedCountRow(0)], { durable: true });
  await checkTail(store, tree);
  await storeSumsIfAbsent(database);
  return tree;
}

/** Returns the tree, or why the rows form none. `base` is the key of a snapshot's block. */
async function readTree(
  store: ChainStore,
  network: Network,
  archivedCount: number,
  base: string | undefined,
): Promise<HeaderTree | string> {
  const archive = new HeaderArchive(store.database, archivedCount);
  const tree = new HeaderTree(archive.at(0) ?? new Entry(network.genesis.header, undefined), archive);
  for await (const record of store.headers(archivedCount)) {
    const entry = entryOf(tree, record.header);
    if (!entry) return "a header has no parent";
    if (entry.height < archivedCount && archive.at(entry.height)?.key === entry.key) continue;
    entry.isFailed = record.isFailed;
    entry.isInvalid ||= record.isFailed;
    if (entry !== tree.genesis) tree.add(entry);
    if (record.transactionCount > 0) tree.blockStored(entry, record.transactionCount);
    // `blockStored` also ran for a pruned block, since it completes its branch. Restore the true flag.
    entry.hasBlock = record.hasBlock;
    if (entry.key === base) tree.assume(entry);
  }
  const hash = await store.tipHash();
  const tip = hash && tree.get(hashKey(hash));
  if (!tip || tip.chainTransactionCount === 0) return "the block at the tip is missing";
  if (tip.isArchived || tip.ancestor(archivedCount - 1) !== archive.at(archivedCount - 1))
    return "the tip does not follow the archived headers";
  tree.setActive(tip);
  return tree;
}

async function checkOrInitialize(store: ChainStore, network: Network, indexes: IndexOptions): Promise<void> {
  const expected = formatText(network, indexes, FORMAT);
  const found = (await store.database.get(META_KEYS.format))?.toString();
  if (found === expected || found === formatText(network, indexes, PRUNED_FORMAT)) return;
  if (found !== undefined) throw otherFormat(store.database.dir, found, expected);
  if (await store.tipHash()) throw damagedError("it has a tip but does not say of which network");
  const genesis = new Entry(network.genesis.header, undefined);
  const format = { type: "put", key: META_KEYS.format, value: Buffer.from(expected) } as const;
  await store.database.write([format, ...blockRows(genesis, network.genesis), tipRow(genesis)], { durable: true });
}

const otherFormat = (dir: string, found: string, expected: string): BlockchainError =>
  new BlockchainError(
    "bad-config",
    `The chain database ${dir} was made with ${found}, and ${expected} is asked for. It was left as it is. ` +
      "Start with the settings it was made with, or name another folder and let the node fetch the chain anew.",
  );

/** Undefined if the tree lacks its parent. */
function entryOf(tree: HeaderTree, header: BlockHeader): Entry | undefined {
  if (blockHash(header).equals(tree.genesis.hash)) return tree.genesis;
  const parent = tree.get(hashKey(header.previous));
  return parent && new Entry(header, parent);
}

async function checkTail(store: ChainStore, tree: HeaderTree): Promise<void> {
  const lowest = Math.max(1, tree.tip.height - CHECKED_BLOCKS + 1, (tree.assumed?.height ?? 0) + 1);
  for (let height = tree.tip.height; height >= lowest; height--) {
    const entry = tree.at(height) as Entry;
    // The tip can be near pruned blocks if the newer ones were invalidated.
    if (isPruned(entry)) return;
    checkBlock(await store.block(entry), height);
    if (!(await store.spent(entry))) throw damagedError(`what undoes the block at height ${height} is missing`);
  }
}

function checkBlock(block: Block | undefined, height: number): void {
  if (!block?.header.merkleRoot.equals(txMerkleRoot(block.transactions).root)) {
    throw damagedError(`the block at height ${height} has been altered`);
  }
}
