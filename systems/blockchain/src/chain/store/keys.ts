/**
 * The tables of the chain's database. The first byte of a key says which table it is in. Numbers in keys are
 * big-endian, so that LevelDB sorts them by value.
 *
 * Everything, even the blocks, is in one LevelDB. Bitcoin Core keeps blocks in flat files, which avoids copying them
 * during compactions. But then two kinds of fsync must happen in the right order, and every crash between them needs
 * its own recovery. With one log, the database after a crash is always what it was after some block, and all tables
 * agree.
 *
 * @format blockchain: `chain/`
 * A LevelDB, whose keys begin with the letter of their table. If a release refuses the folder, delete the folder. The
 * node then fetches the chain again.
 * @since preview 2: format 3, once a block is pruned. Table `h` stores the headers and sizes of pruned blocks. Table
 * `k` stores the pruned transactions that wallets need. Older releases refuse format 3.
 * @since preview 2: loading a UTXO snapshot also selects format 3, until all earlier blocks are checked. The database
 * then stores the snapshot's state, the coins of the checked blocks (`C`), and the scripts with coins in the snapshot
 * (`S`). Afterwards the format returns to 2, unless the chain is pruned.
 * @since 0.2.0: a CRC-32C after each value, the rows `\0checksums` and `!sums`, and the file `durable-end`. The first
 * start converts the folder, and older releases then refuse it.
 * @since 0.3.0: the row `!archived`, and five tables. `i` and `j` store the active chain's old headers, by height and
 * by hash. `l` stores other branches' headers at those heights. `w` stores a mining address's rewards, and `W` its
 * other transactions. All are derived from the other tables, at the first start and as blocks age. Older releases
 * ignore them. If a reorg outdates them during a downgrade, the newer release rebuilds them.
 */
import { sha256 } from "../../primitives/hash.ts";

const table = (letter: string): Buffer => Buffer.from(letter, "latin1");

export const TABLES = {
  /** From height and hash to header, flags and transaction count. Sorted by height, so parents are read first. */
  headers: table("h"),
  /** From height to hash, total work and the like, for the old part of the active chain. See `header-archive.ts`. */
  archived: table("i"),
  /** From hash to height, for the same headers. */
  heights: table("j"),
  /** Height and hash, without a value. Lists the headers of other branches at archived heights. */
  sideHeaders: table("l"),
  /** From hash to serialized block. */
  blocks: table("b"),
  /** From hash to the coins that the block spent. */
  undo: table("r"),
  /** From transaction id and output index to coin. */
  coins: table("c"),
  /** From transaction id to block height, position and first byte in the block. Active chain only. */
  transactions: table("t"),
  /** From script, height and position to transaction id. Active chain only. */
  history: table("s"),
  /** Script, transaction id and output index, without a value. Lists the coins of a script. */
  scriptCoins: table("o"),
  /** From script to the end of its `RewardIndex`, and from script and number to a reward. */
  rewards: table("w"),
  /** Like `history`, for the transactions of these scripts that are no rewards. */
  nonRewards: table("W"),
  /** From script to balance and counts. */
  summaries: table("a"),
  /** From transaction id to a transaction of a pruned block, with the coins that it spent. Wallets need these. */
  kept: table("k"),
  /** The second UTXO set, which `snapshot/background-validation.ts` builds from the blocks before a snapshot. */
  checkedCoins: table("C"),
  /** Scripts with coins in the snapshot (keys only). Their history is still incomplete. */
  assumedScripts: table("S"),
  /** Facts about the whole database. */
  facts: table("!"),
} as const;

export const META_KEYS = {
  tip: Buffer.from("!tip", "latin1"),
  format: Buffer.from("!format", "latin1"),
  /** The number of archived heights. */
  archived: Buffer.from("!archived", "latin1"),
  /** See `coins/sums.ts`. */
  coinSums: Buffer.from("!sums", "latin1"),
  /** The snapshot that the node started from, until all blocks before it are checked. */
  snapshot: Buffer.from("!snapshot", "latin1"),
  /** The last of these blocks that was checked. */
  checked: Buffer.from("!checked", "latin1"),
} as const;

const HASH_BYTES = 32;
const NUMBER_BYTES = 4;
const OUTPOINT_BYTES = HASH_BYTES + NUMBER_BYTES;

/**
 * Allocates a key once and fills it in place. A block has thousands of keys, and concatenating parts takes up to three
 * times as long.
 */
function keyOf(table: Buffer, hash: Buffer, moreBytes = 0): Buffer {
  const key = Buffer.allocUnsafe(1 + hash.length + moreBytes);
  key[0] = table[0]!;
  key.set(hash, 1);
  return key;
}

export function uint32(value: number): Buffer {
  const bytes = Buffer.allocUnsafe(NUMBER_BYTES);
  bytes.writeUInt32BE(value);
  return bytes;
}

export function headerKey(height: number, hash: Buffer, table = TABLES.headers): Buffer {
  const key = Buffer.allocUnsafe(1 + NUMBER_BYTES + hash.length);
  key[0] = table[0]!;
  key.set(hash, key.writeUInt32BE(height, 1));
  return key;
}
export const archivedKey = (height: number): Buffer => keyOf(TABLES.archived, uint32(height));
export const heightKey = (hash: Buffer): Buffer => keyOf(TABLES.heights, hash);
export const blockKey = (hash: Buffer): Buffer => keyOf(TABLES.blocks, hash);
export const undoKey = (hash: Buffer): Buffer => keyOf(TABLES.undo, hash);
export const transactionKey = (txid: Buffer): Buffer => keyOf(TABLES.transactions, txid);

export const assumedScriptKey = (hash: Buffer): Buffer => keyOf(TABLES.assumedScripts, hash);
export const keptTransactionKey = (txid: Buffer): Buffer => keyOf(TABLES.kept, txid);

/** The keys from the height `from` to below `to`. */
export const headersBetween = (from: number, to: number, table = TABLES.headers) => ({
  gte: keyOf(table, uint32(from)),
  lt: keyOf(table, uint32(to)),
});

export interface HeaderId {
  readonly height: number;
  readonly hash: Buffer;
}

export const idOfHeaderKey = (key: Buffer): HeaderId => ({
  height: key.readUInt32BE(1),
  hash: key.subarray(1 + NUMBER_BYTES),
});

/**
 * Writes an `outPointKey` into a key. It has 32 characters for the hash and four for the index. The index is
 * little-endian there, so its bytes are reversed.
 */
function putOutpoint(key: Buffer, outpoint: string, at: number): Buffer {
  key.write(outpoint, at, HASH_BYTES, "latin1");
  for (let i = 0; i < NUMBER_BYTES; i++) key[at + HASH_BYTES + i] = outpoint.charCodeAt(OUTPOINT_BYTES - 1 - i);
  return key;
}

export function coinKey(outpoint: string, table = TABLES.coins): Buffer {
  const key = Buffer.allocUnsafe(1 + OUTPOINT_BYTES);
  key[0] = table[0]!;
  return putOutpoint(key, outpoint, 1);
}

/** The transaction id and the index of a key that ends with both. */
export function outpointAtEnd(bytes: Buffer): { readonly hash: Buffer; readonly index: number } {
  const at = bytes.length - 36;
  return { hash: bytes.subarray(at, at + 32), index: bytes.readUInt32BE(at + 32) };
}

const SCRIPT_HASH_BYTES = 20;

/**
 * Identifies a script in the indexes: 160 bits of its SHA-256. Finding a collision takes 2^80 attempts, and would only
 * mix up the index entries of the two scripts.
 */
export const scriptIndexHash = (script: Buffer): Buffer => sha256(script).subarray(0, SCRIPT_HASH_BYTES);

export const summaryKey = (hash: Buffer): Buffer => keyOf(TABLES.summaries, hash);
export const rewardsEndKey = (hash: Buffer): Buffer => keyOf(TABLES.rewards, hash);
export const rewardKey = (hash: Buffer, number: number): Buffer => Buffer.concat([rewardsEndKey(hash), uint32(number)]);
export function historyKey(hash: Buffer, height: number, position: number, table = TABLES.history): Buffer {
  const key = keyOf(table, hash, 2 * NUMBER_BYTES);
  key.writeUInt32BE(position, key.writeUInt32BE(height, 1 + hash.length));
  return key;
}
/** The keys from the height `from` to below `to`. */
export const historyBetween = (hash: Buffer, from: number, to: number, table: Buffer) => ({
  gte: historyKey(hash, from, 0, table),
  lt: historyKey(hash, to, 0, table),
});
export const historyPosition = (bytes: Buffer): { readonly height: number; readonly position: number } => ({
  height: bytes.readUInt32BE(bytes.length - 8),
  position: bytes.readUInt32BE(bytes.length - 4),
});
/** `outpoint` is an `outPointKey`. */
export const scriptCoinKey = (hash: Buffer, outpoint: string): Buffer =>
  putOutpoint(keyOf(TABLES.scriptCoins, hash, OUTPOINT_BYTES), outpoint, 1 + hash.length);

/** The first key after all keys that start with `prefix`. */
export function endOf(prefix: Buffer): Buffer {
  const end = Buffer.from(prefix);
  for (let i = end.length - 1; i >= 0; i--) {
    end[i] = (end[i]! + 1) & 0xff;
    if (end[i] !== 0) return end.subarray(0, i + 1);
  }
  return Buffer.from([0xff, 0xff]);
}
